/** Decides which indexes a group's replica may do without; see entries/DESIGN.md. */

import type { GroupState } from "./group-state.ts";

/**
 * The most keys that a member leaves out of the key order. Requests in a group have deadlines, and
 * sorting this many keys takes under a second.
 */
const MEMBER_UNORDERED_MAX = 500_000;
/** After a build, an index is kept until nothing has read it for at least this long. */
const KEPT_MS = 60_000;

export class IndexPolicy {
  readonly #state: GroupState;
  #reviewedMs = Number.NEGATIVE_INFINITY;

  constructor(state: GroupState) {
    this.#state = state;
  }

  turnEnded(): void {
    const { leader, replica, options } = this.#state;
    const hasPeers = this.#hasPeers;
    const { newest, removals } = replica;
    // A listing finds the uncommitted entries by version, and a local backup those since its start.
    const isUnread = !hasPeers && leader && removals.listeners.size === 0;
    const versionsUpTo = isUnread ? Math.min(newest, leader.commitWatermark) : undefined;
    const unorderedMax = hasPeers ? MEMBER_UNORDERED_MAX : Number.POSITIVE_INFINITY;
    // One listing reads all partitions of a worker, within one deadline.
    replica.indexes.spare(options.copy === 0 ? unorderedMax : 0, versionsUpTo);
  }

  tick(): void {
    const { replica, options } = this.#state;
    const nowMs = options.clock.nowMs();
    this.turnEnded();
    replica.indexes.complete(options.clock.scheduler.pacer, this.#hasPeers);
    if (nowMs - this.#reviewedMs < KEPT_MS) return;
    this.#reviewedMs = nowMs;
    replica.indexes.review();
  }

  get #hasPeers(): boolean {
    const { leader, follower, roster } = this.#state;
    if (leader !== undefined) return !leader.proposer.isSingle;
    return follower.leadership !== undefined || roster.members.length > 1;
  }
}
