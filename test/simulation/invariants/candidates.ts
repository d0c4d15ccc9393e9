/**
 * Checks that a node which lags far behind does not start an automatic election without first
 * deferring to a better one. It looks only at the reply that completes a pre-vote, because that is
 * the one reply that the candidate certainly took into account.
 */

import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { memberAt } from "#core/entries/group/membership.ts";
import { electionInProgress } from "#core/replication/election/refusals.ts";
import type { Node } from "#core/replication/node/node.ts";
import type { Rule } from "./violation.ts";

/** A lag that is large by any measure that the nodes may use. */
const FAR_BEHIND = 30;

const VOTING = electionInProgress().message;

interface Watched {
  readonly name: string;
  readonly slot: number;
  readonly node: Node;
}

export class Candidates {
  readonly #broken: (rule: Rule, message: string) => void;
  /** The slots of the nodes that have deferred since they last were not candidates. */
  readonly #deferred = new Set<number>();
  /** Set during a step in which a lagging candidate handles the reply of a member that is ahead. */
  #lagging: Watched | undefined;

  constructor(broken: (rule: Rule, message: string) => void) {
    this.#broken = broken;
  }

  sent(message: PeerMessage, from: number): void {
    if (message.type === "preVote" && message.defers === true) {
      this.#deferred.add(from);
    }
  }

  /** Called right before the process handles the message. */
  received(process: Watched, message: PeerMessage): void {
    if (message.type !== "state" || process.node.settings.failoverMs === undefined) {
      return;
    }
    const { record, waitsFor, follower } = process.node.group;
    // A manual campaign reports an election in progress from its start.
    const isInPreVote = waitsFor !== undefined && waitsFor.message !== VOTING;
    const { epoch, replica, watermark } = follower.core.contents;
    const other = message.voteState;
    const lag = other.watermark - Math.max(watermark, replica.newest);
    const isAhead = other.syncedEpoch > epoch || (other.syncedEpoch === epoch && lag > FAR_BEHIND);
    // A member that is being added or removed would not campaign.
    const { membership } = other.quorum;
    const mayLead =
      !membership || memberAt(membership, other.provenance?.slot ?? -1)?.role === "voter";
    if (
      isInPreVote &&
      isAhead &&
      mayLead &&
      message.identity?.groupId === record.identity?.groupId
    ) {
      this.#lagging = process;
    }
  }

  stepped(process: Watched): void {
    const { slot, name, node } = process;
    const lags = this.#lagging === process;
    this.#lagging = undefined;
    if (lags && node.group.waitsFor?.message === VOTING && !this.#deferred.has(slot)) {
      this.#broken("prefers", `${name} requested votes although another member is far ahead`);
    }
    if (node.group.role !== "candidate") {
      this.#deferred.delete(slot);
    }
  }
}
