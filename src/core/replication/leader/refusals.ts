/** The errors with which a leader rejects client requests. */
import { type KvError, refusal } from "#base/errors.ts";
import { named } from "#base/text/terms.ts";
import { anyOf, list } from "#base/text/words.ts";
import { FilesLost } from "../../contracts/interfaces/storage.ts";
import type { PeerLink } from "../../links/peer-link.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import type { Leader } from "./leader.ts";

interface MissingPeer {
  readonly peer: Pick<PeerLink, "address" | "connected" | "rejection">;
  /** Whether the peer is catching up. If it is only connected, it may be waiting for admission. */
  readonly joined: boolean;
}

/** Describes a shortage of followers that can acknowledge writes. */
export interface Shortage {
  /** How many followers are connected and synced, and how many must be. */
  readonly connected: number;
  readonly required: number;
  readonly missing: readonly MissingPeer[];
  /** Whether a controller replaces members that stay down. */
  readonly replaced: boolean;
}

/** The suffix of the error for a quorum that cannot be lowered safely. */
export const FORCED_QUORUM_RISK =
  ', or PATCH /config with "force": true and risk losing writes if this node fails';

/**
 * The error for a write that too few followers can acknowledge. While the quorum is being lowered,
 * writes still need the old quorum, and the error explains that.
 */
export function tooFewForWrites(parts: Parameters<typeof tooFewCanConfirm>[0]): KvError {
  const { target, writes } = parts.leader.quorum;
  if (target >= writes || parts.leader.assigned) return tooFewCanConfirm(parts, writes);
  const why = ` (a quorum of ${target} takes effect once ${writes} followers have confirmed it)`;
  return tooFewCanConfirm(parts, writes, FORCED_QUORUM_RISK + why);
}

/**
 * The error when fewer than `required` followers can acknowledge, because they are missing or their
 * queues are full. `risk` ends the sentence with an alternative and its cost.
 */
export function tooFewCanConfirm(
  { leader, links }: { readonly leader: Readonly<Leader<unknown>>; readonly links: PeerLinks },
  required: number,
  risk = "",
): KvError {
  const { presentCount: connected, followers, assigned: replaced } = leader;
  if (connected >= required) {
    return overloaded("Too much data is queued for the followers", named("LINK_QUEUE_BYTES"));
  }
  const missing = links.peers.flatMap((peer, index) => {
    const { learner, connected: joined = false, synced } = followers[index] ?? {};
    return learner || (joined && synced) ? [] : [{ peer, joined }];
  });
  return notEnoughReplicas({ connected, required, missing, replaced }, risk);
}

/** The error when too many replicas are missing for a write or an election. */
export function notEnoughReplicas(shortage: Shortage, risk = ""): KvError {
  const { connected, required, missing } = shortage;
  return refusal(
    "not_enough_replicas",
    `${connected} of ${required} required followers are connected and synced; ` +
      `${whatToDo(shortage)}${risk}.`,
    { connected, required, missing: missing.map(({ peer }) => peer.address) },
  );
}

function whatToDo({ connected, required, missing, replaced }: Shortage): string {
  const { rejected = [], useful = [] } = Object.groupBy(missing, ({ peer }) =>
    peer.rejection === "" ? "useful" : "rejected",
  );
  const joined = useful.filter((each) => each.joined);
  const absent = useful.filter(({ peer }) => !peer.connected);
  const toStart = required - connected - joined.length;
  if (toStart <= 0 || (absent.length === 0 && useful.length > 0)) {
    return `wait for ${list(urlsOf(useful.filter(({ peer }) => peer.connected)))} to catch up`;
  }
  // If a connected node is still waiting for admission, ask for all absent nodes to be started.
  // Admitting an empty node may require a reply from every node.
  const needed = useful.length > joined.length + absent.length ? absent.length : toStart;
  const start = absent.length === 0 ? [] : [`start ${anyOf(urlsOf(absent), needed)}`];
  const again = replaced ? ["try again after the controller has replaced them"] : [];
  const advice = [...again, ...start].join(", or ");
  // For rejected nodes, give the reason for the rejection. They are already running, so advice to
  // start them would not help.
  const fixes = rejected.map(({ peer }) => `${peer.address} does not count: ${peer.rejection}`);
  return [advice, ...(absent.length < toStart ? fixes : [])]
    .filter((text) => text !== "")
    .join("; ");
}

function urlsOf(missing: readonly { readonly peer: { readonly address: string } }[]): string[] {
  return missing.map(({ peer }) => peer.address);
}

/**
 * The error when a leader has reached a limit. `why` starts the sentence, and `setting` names the
 * limit.
 */
export function overloaded(why: string, setting: string): KvError {
  return refusal("overloaded", `${why}; try again in a moment, or raise ${setting}.`);
}

export function storageFailed(failure: Error): KvError {
  if (failure instanceof FilesLost) return refusal("storage_failed", failure.message);
  return refusal(
    "storage_failed",
    `${failure.message} This node recovers automatically once that is fixed.`,
  );
}

export function handingOver(): KvError {
  return refusal("recovering", "Leadership is being handed over to another node; try again.");
}
