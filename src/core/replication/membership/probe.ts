/** Checks that the node at an address can join a group, without changing anything there. */

import type { Clock } from "#base/clock.ts";
import { named } from "#base/terms.ts";
import { startWatchdog } from "#base/watchdog.ts";
import type { HelloMessage, StateMessage } from "../../contracts/protocol/messages.ts";
import { hasData } from "../../contracts/protocol/replica-state.ts";
import type { Builds } from "../../links/builds.ts";
import { dialLink } from "../../links/handshake.ts";
import type { Network } from "../../links/network.ts";
import { cannotJoin } from "./refusals.ts";

/** Asks a node for its state, and changes nothing there. */
export const PRE_VOTE = { type: "preVote", group: 0, copy: 0, generation: 0 } as const;

const TIMEOUT_MS = 2_500;
const startEmpty = () =>
  `restart it with an empty ${named("DATA_DIR")} and ${named("ROLE")}=follower`;

export interface ProbeParts {
  readonly network: Network;
  readonly clock: Clock;
  readonly hello: HelloMessage;
}

export interface Probed {
  readonly hello: HelloMessage;
  readonly state: StateMessage;
}

/** Asks the node for its state. Rejects with `cannot_join` if it does not report one. */
export function probe(address: string, parts: ProbeParts): Promise<Probed> {
  const { promise, resolve, reject } = Promise.withResolvers<Probed>();
  let hello: HelloMessage | undefined;
  const fail = (problem: string) => reject(cannotJoin(address, problem));
  const unreachable = (reason: string) =>
    fail(
      `can't be reached from the leader (${reason}); start it, or check the URL and ` +
        `${named("PEER_SECRET")}`,
    );
  const link = dialLink(address, parts, {
    advanced: () => timer.restart(),
    greeted(peer) {
      hello = peer;
      link.send(PRE_VOTE);
    },
    message(state) {
      if (state.type === "state" && hello !== undefined) resolve({ hello, state });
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

/** Returns why this node can't join the group of the leader of this epoch, if it can't. */
export function obstacleOf(
  { hello, state }: Probed,
  group: { readonly groupId: string; readonly epoch: number; readonly builds: Builds },
): string | undefined {
  const isOurs = state.identity?.groupId === group.groupId;
  if (!group.builds.accepts(hello.featureLevelMax)) {
    return "runs an earlier release; upgrade it first";
  }
  if (hasData(state.voteState)) {
    const whose = isOurs ? "old data of this group" : "the data of another group";
    return `holds ${whose}; check the URL, or ${startEmpty()}`;
  }
  const follows = state.leader !== "" && state.leader !== hello.address;
  if ((follows && !isOurs) || state.promised > group.epoch) {
    return `is a member of another group; check the URL, or ${startEmpty()}`;
  }
  if (follows) {
    // Data that is still on its way would bind the node to the slot that it was removed from.
    return `is still following ${state.leader} as a former member; try again in a few seconds`;
  }
  return undefined;
}
