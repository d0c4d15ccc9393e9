/** What a component needs to do background work. `scheduling/pacer.ts` implements it. */

/** One step of background work. The work should stop once `over` is true. */
export interface Step {
  readonly over: boolean;
}

/**
 * The two queues of background work. `bulk` work, such as a backup, may take as long as it needs.
 * `adaptive` work, such as expiry, must outpace the clients' writes.
 */
export type LaneName = "bulk" | "adaptive";

/** Background work that a component starts again and again. */
export interface Task {
  /** Asks for a step, unless one is already requested. */
  wake(): void;
}

export interface TaskRunner {
  /**
   * Records the time of background work that ran outside its step, at the end of the event loop's
   * turn. The queue `lane` then waits longer before its next step.
   */
  charge(lane: LaneName, spentMs: number): void;
  /** For a moment, runs this queue's steps without pauses, because a client waits for them. */
  skipPauses(lane: LaneName): void;
  /** For a moment, gives this queue half of the time. It suits awaited work that takes seconds. */
  shortenPauses(lane: LaneName): void;
  /**
   * Creates a task that calls `work` in each of its steps. `work` returns whether it needs another
   * step, and is not called once `owner` has ended.
   */
  task(owner: { readonly hasEnded: boolean }, lane: LaneName, work: (step: Step) => boolean): Task;
}
