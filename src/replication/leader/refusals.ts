/** Why a leader refuses what a client asks, in sentences that say what to do. */
import { KvError, refusal } from "../../base/errors.ts";
import { anyOf, list } from "../../base/words.ts";
import type { Builds } from "../links/builds.ts";
import type { PeerLink } from "../links/peer-link.ts";
import type { PeerLinks } from "../links/peer-links.ts";
import type { Leader } from "./leader.ts";

interface MissingPeer {
  readonly peer: Pick<PeerLink, "address" | "connected" | "rejection">;
  /** It catches up. A peer that is connected and does not may have to wait for the others. */
  readonly joined: boolean;
}

/** Fewer followers can confirm than have to. */
export interface Shortage {
  /** How many followers are connected and synced, and how many must be. */
  readonly connected: number;
  readonly required: number;
  readonly missing: readonly MissingPeer[];
  /** A controller replaces members that stay away. */
  readonly replaced: boolean;
}

/** Ends the refusal of a lower quorum. */
export const FORCED_QUORUM_RISK =
  ', or PATCH /config with "force": true and risk writes if this node dies';

/** The refusal of a write. While a lower quorum is on its way, writes still need the one before. */
export function tooFewForWrites(parts: Parameters<typeof tooFewCanConfirm>[0]): KvError {
  const { target, writes } = parts.leader.quorum;
  if (target >= writes || parts.leader.assigned) return tooFewCanConfirm(parts, writes);
  const why = ` (a quorum of ${target} holds when ${writes} have confirmed it)`;
  return tooFewCanConfirm(parts, writes, FORCED_QUORUM_RISK + why);
}

/**
 * The refusal where fewer than `required` followers can confirm: they are not there, or too much is
 * under way to them. `risk` ends the sentence with what else can be done, and what that costs.
 */
export function tooFewCanConfirm(
  { leader, links }: { readonly leader: Leader<unknown>; readonly links: PeerLinks },
  required: number,
  risk = "",
): KvError {
  const { presentCount: connected, followers, assigned: replaced } = leader;
  if (connected >= required) {
    return overloaded("Too much is under way to the followers", "LINK_QUEUE_BYTES");
  }
  const missing = links.peers.flatMap((peer, index) => {
    const { learner, connected: joined = false, synced } = followers[index] ?? {};
    return learner || (joined && synced) ? [] : [{ peer, joined }];
  });
  return notEnoughReplicas({ connected, required, missing, replaced }, risk);
}

/** The refusal where too many replicas are missing, for a write or for a takeover. */
export function notEnoughReplicas(shortage: Shortage, risk = ""): KvError {
  const { connected, required, missing } = shortage;
  return new KvError({
    code: "not_enough_replicas",
    message:
      `${connected} of ${required} required followers are connected and synced; ` +
      `${whatToDo(shortage)}${risk}.`,
    outcome: "refused",
    details: { connected, required, missing: missing.map(({ peer }) => peer.address) },
  });
}

function whatToDo({ connected, required, missing, replaced }: Shortage): string {
  const [rejected, useful] = [true, false].map((is) =>
    missing.filter(({ peer }) => (peer.rejection !== "") === is),
  ) as [MissingPeer[], MissingPeer[]];
  const joined = useful.filter((each) => each.joined);
  const absent = useful.filter(({ peer }) => !peer.connected);
  const toStart = required - connected - joined.length;
  if (toStart <= 0 || (absent.length === 0 && useful.length > 0)) {
    return `wait for ${list(urlsOf(useful.filter(({ peer }) => peer.connected)))} to catch up`;
  }
  // Nodes that hold nothing may be let in only when every node has answered.
  const needed = useful.length > joined.length + absent.length ? absent.length : toStart;
  const start = absent.length === 0 ? [] : [`start ${anyOf(urlsOf(absent), needed)}`];
  const again = replaced ? ["try again, as others may take their place"] : [];
  const advice = [...again, ...start].join(", or ");
  // Rejected nodes are there: to start them would change nothing.
  const fixes = rejected.map(({ peer }) => `${peer.address} does not count: ${peer.rejection}`);
  return [advice, ...(absent.length < toStart ? fixes : [])]
    .filter((text) => text !== "")
    .join("; ");
}

function urlsOf(missing: readonly { readonly peer: { readonly address: string } }[]): string[] {
  return missing.map(({ peer }) => peer.address);
}

/**
 * The refusal where a leader has taken in as much as it may. `why` begins the sentence, `setting`
 * is the name of the bound.
 */
export function overloaded(why: string, setting: string): KvError {
  const message = `${why}; write again in a moment, or raise ${setting}.`;
  return new KvError({ code: "overloaded", message, outcome: "refused" });
}

export function storageFailed(failure: Error): KvError {
  return new KvError({
    code: "storage_failed",
    message: `${failure.message} This node goes on by itself when that is mended.`,
    outcome: "refused",
  });
}

export function handingOver(): KvError {
  return new KvError({
    code: "recovering",
    message: "Another node takes over the lead at this moment; write again.",
    outcome: "refused",
  });
}

/** The refusal of what is new while some members can't keep it. */
export function upgradeFirst(peers: readonly Pick<PeerLink, "address">[], builds: Builds): KvError {
  const [old, unanswered] = [true, false].map((is) =>
    urlsOf(peers.map((peer) => ({ peer })).filter(({ peer }) => builds.isOld(peer.address) === is)),
  ) as [string[], string[]];
  const those = old.length > 1 ? "them" : "it";
  const upgrade = `${list(old)} can't keep this yet: upgrade ${those} first`;
  const start = `${list(unanswered)} may be too old to keep this: start ${
    unanswered.length > 1 ? "them" : "it"
  } once, so that this leader knows`;
  const message = [...(old.length > 0 ? [upgrade] : []), ...(unanswered.length > 0 ? [start] : [])];
  return refusal("upgrade_first", `${message.join("; ")}.`, { nodes: [...old, ...unanswered] });
}

/** To those who wait for a read. */
export function stopping(): KvError {
  return new KvError({
    code: "stopping",
    message: "This node stops; ask it again when it is back.",
  });
}

/** To those who wait for a read. */
export function leaderChanged(): KvError {
  return new KvError({
    code: "leader_changed",
    message: "This node leads no more; ask the new leader.",
  });
}
