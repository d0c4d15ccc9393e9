/** The blocking commands of this node's clients. They move to each new leader. */

import type { Cancel } from "#base/clock.ts";
import type { Wait, Waiting } from "../../contracts/requests/wait.ts";
import { RetryIds } from "../retry-ids.ts";
import type { NextHop, Router } from "../router.ts";
import { RoutedWait, type WaitOwner } from "./routed-wait.ts";

/** The pause between attempts starts here, and doubles while they keep failing. */
const FIRST_PAUSE_MS = 4;
const PAUSE_MS_MAX = 100;
/**
 * The pause between attempts grows by this much for each paused wait, so that thousands of them
 * cause little load.
 */
const PAUSE_MS_PER_WAIT = 0.2;

export class RoutedWaits {
  readonly #router: Router;
  readonly #byPartition = new Map<number, PartitionWaits>();

  constructor(router: Router) {
    this.#router = router;
    router.onWake = (partition) => this.#byPartition.get(partition)?.wake();
  }

  start(partition: number, wait: Wait): Waiting {
    const router = this.#router;
    const waits = this.#byPartition.getOrInsertComputed(
      partition,
      () => new PartitionWaits(router, partition),
    );
    return waits.start(new RoutedWait(wait, waits.retryIds.take(), waits));
  }
}

/** The blocking commands of one partition. Commands that are between attempts share one timer. */
class PartitionWaits implements WaitOwner {
  readonly router: Router;
  readonly partition: number;
  readonly retryIds: RetryIds;
  /** In order of arrival, which is also the order in which they are sent again. */
  readonly #waits = new Set<RoutedWait>();
  readonly #paused = new Set<RoutedWait>();
  /** The leader that `wake` saw last. */
  #target: NextHop | undefined;
  #pauseMs = FIRST_PAUSE_MS;
  #retriedAtMs = Number.NEGATIVE_INFINITY;
  #cancelTimer: Cancel | undefined;

  constructor(router: Router, partition: number) {
    this.router = router;
    this.partition = partition;
    this.retryIds = new RetryIds(router, partition, "waits");
  }

  start(wait: RoutedWait): Waiting {
    this.#waits.add(wait);
    // A new wait must not overtake the paused ones, which are waiting for a leader.
    if (this.#paused.size > 0) this.pause(wait);
    else wait.proceed(this.router.target(this.partition));
    return wait;
  }

  /** Called when the partition's leader may have changed. */
  wake(): void {
    const target = this.router.target(this.partition);
    if (target === this.#target) return;
    this.#target = target;
    if (target === undefined) return;
    for (const wait of this.#waits) wait.leaveUnless(target);
    this.retryIds.confirmAgain();
    this.#pauseMs = FIRST_PAUSE_MS;
    if (this.#paused.size > 0) this.#retryAfter(0);
  }

  pause(wait: RoutedWait): void {
    this.#paused.add(wait);
    if (this.#cancelTimer !== undefined) return;
    const { clock, topology } = this.router.parts;
    topology.outdated();
    const isRepeated = clock.nowMs() - this.#retriedAtMs < 10 * PAUSE_MS_MAX;
    if (!isRepeated) this.#pauseMs = FIRST_PAUSE_MS;
    this.#retryAfter(this.#pauseMs);
  }

  ended(wait: RoutedWait, mayBeRecorded: boolean): void {
    this.#paused.delete(wait);
    if (this.#waits.delete(wait)) this.retryIds.giveBack(wait.use, mayBeRecorded);
  }

  #retryAfter(pauseMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.router.parts.clock.after(pauseMs, () => this.#retry());
  }

  #retry(): void {
    const due = [...this.#waits].filter((wait) => this.#paused.has(wait));
    const target = this.router.target(this.partition);
    const longestMs = PAUSE_MS_MAX + (target === undefined ? 0 : PAUSE_MS_PER_WAIT * due.length);
    this.#paused.clear();
    this.#cancelTimer = undefined;
    this.#retriedAtMs = this.router.parts.clock.nowMs();
    this.#pauseMs = Math.min(2 * this.#pauseMs, Math.ceil(longestMs));
    for (const wait of due) wait.proceed(target);
  }
}
