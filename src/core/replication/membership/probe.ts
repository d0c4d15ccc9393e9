/** Checks that the node at an address can join a group, without changing anything there. */

import type { Clock } from "#base/clock.ts";
import { kvnode, named } from "#base/text/terms.ts";
import { startWatchdog } from "#base/work/watchdog.ts";
import type { GroupRecord } from "../../contracts/protocol/group-record.ts";
import type { HelloMessage, StateMessage } from "../../contracts/protocol/messages.ts";
import { hasData, type VoteState } from "../../contracts/protocol/replica-state.ts";
import { isRemoved, type Membership } from "../../entries/group/membership.ts";
import type { Builds } from "../../links/builds.ts";
import { dialLink } from "../../links/handshake.ts";
import type { Network } from "../../links/network.ts";
import { type Explanation, toEmpty } from "./advice.ts";
import { cannotJoin } from "./refusals.ts";
import { hasOutlivedRemoval, historyOf } from "./removal-reports.ts";
import { hasMoved } from "./roster.ts";

/** Asks a node for its state, and changes nothing there. */
export const PRE_VOTE = { type: "preVote", group: 0, copy: 0, generation: 0 } as const;

const TIMEOUT_MS = 2_500;

export interface ProbeParts {
  readonly network: Network;
  readonly clock: Clock;
  readonly hello: HelloMessage;
  readonly builds: Builds;
}

export interface Probed {
  readonly address: string;
  readonly hello: HelloMessage;
  readonly state: StateMessage;
}

/** Asks the node for its state. Rejects with `cannot_join` if it does not report one. */
export function probe(address: string, parts: ProbeParts): Promise<Probed> {
  const { promise, resolve, reject } = Promise.withResolvers<Probed>();
  const { builds, ...dialParts } = parts;
  let hello: HelloMessage | undefined;
  const fail = (problem: string) => reject(cannotJoin(address, problem));
  const unreachable = (reason: string) =>
    fail(
      `can't be reached from the leader (${reason}); start it, or check the URL and ` +
        `${named("PEER_SECRET")}`,
    );
  const link = dialLink(address, dialParts, {
    advanced: () => timer.restart(),
    greeted(peer) {
      hello = peer;
      const rejection = builds.rejectionOf(peer);
      if (rejection === undefined) link.send(PRE_VOTE);
      else fail(`can't be added: ${rejection}`);
    },
    message(state) {
      if (state.type === "state" && hello !== undefined) resolve({ address, hello, state });
    },
    closed(reason, refusal) {
      if (refusal === undefined) unreachable(reason);
      else fail(`refuses the leader (${refusal}); check the URL and its settings`);
    },
  });
  const timer = startWatchdog(parts.clock, TIMEOUT_MS, () => {
    if (hello === undefined) unreachable("no reply");
    else fail("belongs to a partitioned cluster; check the URL");
  });
  return promise.finally(() => {
    timer.cancel();
    link.close("the check of a new member has finished");
  });
}

/** The state of the leader that checks a node. */
export interface Host {
  readonly settings: { readonly address: string };
  readonly group: {
    readonly record: GroupRecord;
    readonly voteState: VoteState;
    readonly roster: { readonly recorded: Membership | undefined };
  };
}

/** Returns why this node can't join the leader's group, if it can't. */
export function obstacleOf(probed: Probed, { group }: Host): Explanation | undefined {
  const { address, hello, state } = probed;
  const { identity, promised: epoch } = group.record;
  const isOurs = state.identity?.groupId === identity?.groupId;
  const that = (problem: string) => ({ reason: `The node at ${address} ${problem}.` });
  const follows = state.leader !== "" && state.leader !== hello.address;
  if (hasData(state.voteState)) {
    const slot = state.voteState.provenance?.slot ?? -1;
    if (!isOurs || !isRemoved(group.roster.recorded, slot)) {
      const whose = isOurs ? "old data of this group" : "the data of another group";
      return startEmpty(probed, `holds ${whose}; check the URL`);
    }
    if (isRemoved(state.voteState.quorum.membership, group.record.slot)) {
      return startEmpty(
        probed,
        "belongs to a part of the group that has removed this leader; stop it",
      );
    }
    const old = "holds old data of this group,";
    if (!hello.hasDisk) return that(`${old} in memory; restart it first`);
    if (hasMoved(address, hello.address)) {
      return that(
        `${old} and its ${named("ADDRESS")} is ${hello.address}; add it under that address`,
      );
    }
  } else if ((follows && !isOurs) || state.promised > epoch) {
    return startEmpty(probed, "is a member of another group; check the URL");
  }
  // Data that is still in flight from that leader would bind the node to its old slot.
  const former = `is still following ${state.leader} as a former member`;
  return follows ? that(`${former}; try again in a few seconds`) : undefined;
}

/**
 * Returns why only a person may add this node, if so. The node checks that too before it asks, but
 * perhaps against another member's history.
 */
export function obstacleToAutoJoin(
  { address, state }: Probed,
  { group, settings }: Host,
): Explanation | undefined {
  if (!hasOutlivedRemoval(state.voteState, historyOf(group.voteState))) return undefined;
  const add = kvnode(`member add ${address} --node ${settings.address}`);
  const reason =
    `The node at ${address} has led or confirmed writes since its removal, so you must choose a ` +
    `side. To keep this group's data, run ${add}. To keep that node's data, switch off this ` +
    "group's nodes, and restart that node.";
  return { reason, mustChoose: true };
}

function startEmpty({ address, hello, state }: Probed, problem: string): Explanation {
  const unlessListed = `unless its ${named("MEMBERS")} lists this group`;
  const settings = ` and, ${unlessListed}, ${named("ROLE")}=follower.`;
  const lead = `The node at ${address} ${problem}, or`;
  if (hasData(state.voteState)) return toEmpty(lead, { ...hello, address }, settings);
  const reason =
    `${lead} keep any lost-writes files from its directory, which holds nothing else, and ` +
    `restart it with an empty ${named("DATA_DIR")}${settings}`;
  return { reason, backUp: address, empty: address };
}
