/**
 * Decides when a replica is too far out of touch to serve watchers. A watcher cannot tell a quiet
 * store from a node that no longer receives writes, so the node has to end the watch.
 */
import { KvError } from "#base/errors.ts";
import type { GroupView } from "../election/hosts.ts";
import type { GroupLeader } from "../leader/group-leader.ts";

/**
 * The shortest time without contact before watches end. The grace period is also at least two
 * failover timeouts, so that it outlasts an ordinary failover.
 */
const GRACE_MS_MIN = 5_000;

export class Contact {
  readonly #state: GroupView;
  /** When the replica lost contact; undefined while it receives the group's writes. */
  #lostAtMs: number | undefined;

  constructor(state: GroupView) {
    this.#state = state;
  }

  /** Whether the replica has not been receiving the group's writes for the whole grace period. */
  get cutOff(): boolean {
    if (this.#lostAtMs === undefined || this.#isCurrent()) {
      return false;
    }
    const { clock, failoverMs = 0 } = this.#state.options;
    return clock.longWork.silentMs(this.#lostAtMs) >= Math.max(GRACE_MS_MIN, 2 * failoverMs);
  }

  /** Returns whether the replica is receiving the group's writes. */
  check(): boolean {
    const { clock } = this.#state.options;
    this.#lostAtMs = this.#isCurrent()
      ? undefined
      : (this.#lostAtMs ?? clock.longWork.ownClock.nowMs());
    return this.#lostAtMs === undefined;
  }

  #isCurrent(): boolean {
    const { leader, follower } = this.#state;
    if (leader !== undefined) {
      return !mayBeReplaced(leader);
    }
    return follower.leadership !== undefined && !follower.core.catchingUp;
  }
}

/**
 * Whether another leader may have replaced this one. That is ruled out if this leader reaches a
 * write quorum. It is also ruled out if this leader reaches some followers, and the others are too
 * few to commit writes on their own.
 */
function mayBeReplaced(leader: GroupLeader): boolean {
  if (leader.reachesQuorum) {
    return false;
  }
  const followers = leader.followerSlots;
  const missing = followers.filter(({ index }) => !leader.followerView(index).connected).length;
  return missing === followers.length || missing > leader.quorum.writes;
}

/** The error for a watch or a waiting read at a node that is cut off. */
export function cutOffError(): KvError {
  return new KvError({
    code: "recovering",
    message:
      "This node is cut off from the other nodes or still catching up, so it cannot report " +
      "changes; use another node, or retry when its /ready succeeds.",
  });
}
