/**
 * Throttles background work, which runs in short *steps*. While the node has clients, each step is
 * followed by a pause of four times its length, so most requests never wait for a step. Otherwise
 * the steps follow each other directly. See DESIGN.md.
 */

import type { Clock, StopSignal } from "../clock.ts";
import type { LaneName, Step, Task, TaskRunner } from "../work/tasks.ts";
import { SharedSteps, stepUntil } from "./shared-steps.ts";
import { TimeSlice } from "./time-slice.ts";

type PacerClock = Pick<Clock, "nowMs" | "endOfTurn" | "after">;

/** The length of a step of background work, while the node has clients and while it has none. */
export const STEP_MS = { besideClients: 1, alone: 2 };
/** The pause after a step, as a multiple of its length. */
const PAUSE = 4;
/** The same after `shortenPauses`. */
const SHORT_PAUSE = 1;
/**
 * The node counts as having clients for this long after a request. The time is short, so that a
 * monitor's occasional polls hardly slow background work.
 */
export const CLIENTS_STAY_MS = 25;
/** How long `skipPauses` and `shortenPauses` last. A caller that still waits calls them again. */
const MOMENT_MS = 50;
/**
 * If long turns of the event loop keep delaying the steps, each step is lengthened to this share of
 * the delay, up to `stepMsMax`, so that background work still finishes.
 */
const DELAYED = { share: 1 / 3, stepMsMax: 50 };
/**
 * The most time that one step counts against its task. A longer step has probably met a stall of
 * the machine, which is not the task's fault.
 */
const COUNTED_MS_MAX = 500;

/** The time account of one task, by which a lane chooses the task to run next. */
interface Account {
  /**
   * The time that the task has used. When an idle task wakes, this is raised to the level of the
   * other tasks, so that a task can't save up time.
   */
  usedMs: number;
}

export interface PacedTask extends Task {
  /**
   * Records time that this task has spent outside its step. As with `Pacer.charge`, the lane (the
   * task's queue) then pauses for longer. The lane's other tasks also get the same amount of time
   * before this task's next step.
   */
  charge(spentMs: number): void;
}

export class Pacer implements TaskRunner {
  readonly shared: SharedSteps;
  readonly #clock: PacerClock;
  /**
   * Two independent lanes, so that `adaptive` work, which must outpace the clients' writes, never
   * waits behind `bulk` work.
   */
  readonly #lanes: Record<LaneName, Lane>;
  #servedAtMs = Number.NEGATIVE_INFINITY;
  #servedBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(clock: PacerClock) {
    this.#clock = clock;
    const aloneAtMs = () => this.#servedAtMs + CLIENTS_STAY_MS;
    this.#lanes = {
      bulk: new Lane(clock, aloneAtMs, false),
      adaptive: new Lane(clock, aloneAtMs, true),
    };
    this.shared = new SharedSteps(clock, (lane, work) => this.#taskIn(lane, work, true));
  }

  /**
   * Records that the node has just worked for a client, whichever port or node the request came
   * through.
   */
  served(nowMs: number): void {
    this.#servedBeforeMs = this.#servedAtMs;
    this.#servedAtMs = nowMs;
  }

  /**
   * The time since the node last served a client. Background work that must choose its size in
   * advance uses this to decide how much to do.
   */
  get aloneForMs(): number {
    return this.#clock.nowMs() - this.#servedAtMs;
  }

  charge(lane: LaneName, spentMs: number): void {
    this.#lanes[lane].charge(spentMs);
  }

  skipPauses(lane: LaneName): void {
    this.#lanes[lane].noPausesUntilMs = this.#clock.nowMs() + MOMENT_MS;
  }

  shortenPauses(lane: LaneName): void {
    this.#lanes[lane].shortPausesUntilMs = this.#clock.nowMs() + MOMENT_MS;
  }

  /**
   * Stops counting the current request as client activity, because it asks for background work.
   * Otherwise the request for each page of an export would throttle the export itself.
   */
  discountRequest(): void {
    this.#servedAtMs = this.#servedBeforeMs;
  }

  /**
   * Starts the first step of background work that a request has asked for. The work ends when the
   * request's `signal` aborts.
   */
  slice(signal: StopSignal): TimeSlice {
    this.discountRequest();
    const account = { usedMs: 0 };
    const source = {
      nowMs: () => this.#clock.nowMs(),
      inOwnTurn: (run: (endsAtMs: number) => void) => this.#lanes.bulk.enqueue(account, run),
    };
    return new TimeSlice(source, signal, STEP_MS.besideClients);
  }

  task(
    owner: { readonly hasEnded: boolean },
    lane: LaneName,
    work: (step: Step) => boolean,
  ): PacedTask {
    return this.#taskIn(lane, (step) => !owner.hasEnded && work(step), false);
  }

  #taskIn(lane: LaneName, work: (step: Step) => boolean, isAsync: boolean): PacedTask {
    const account = { usedMs: 0 };
    let isWaiting = false;
    const run = (endsAtMs: number) => {
      isWaiting = false;
      if (work(stepUntil(this.#clock, endsAtMs))) wake();
      if (isAsync) this.#lanes[lane].leaveRestOfStep();
    };
    const wake = () => {
      if (isWaiting) return;
      isWaiting = true;
      this.#lanes[lane].enqueue(account, run);
    };
    const charge = (spentMs: number) => {
      account.usedMs += Math.min(spentMs, COUNTED_MS_MAX);
      this.charge(lane, spentMs);
    };
    return { wake, charge };
  }
}

/**
 * Tasks that share one sequence of steps and pauses. The task that has used the least time goes
 * first.
 */
class Lane {
  noPausesUntilMs = Number.NEGATIVE_INFINITY;
  shortPausesUntilMs = Number.NEGATIVE_INFINITY;
  readonly #clock: PacerClock;
  readonly #aloneAtMs: () => number;
  readonly #isAdaptive: boolean;
  readonly #waiting: { readonly account: Account; run(endsAtMs: number): void }[] = [];
  /**
   * The account of the task that ran last. `#usedMs` is the time that this task had used before its
   * step began. `#usedMs` never decreases.
   */
  #account: Account = { usedMs: 0 };
  #usedMs = 0;
  #isScheduled = false;
  #pausesUntilMs = Number.NEGATIVE_INFINITY;
  /** When the next step could have begun. `#lastDelayMs` is how late the previous step began. */
  #dueAtMs = 0;
  #lastDelayMs = 0;
  /** When the current step began, or undefined between steps. */
  #beganAtMs: number | undefined;
  #lengthMs = 0;
  /** How many more tasks may run in the current step. */
  #tasksLeft = 0;

  constructor(clock: PacerClock, aloneAtMs: () => number, isAdaptive: boolean) {
    this.#clock = clock;
    this.#aloneAtMs = aloneAtMs;
    this.#isAdaptive = isAdaptive;
  }

  enqueue(account: Account, run: (endsAtMs: number) => void): void {
    // Treat a new or idle task as if it had used one step more than the task that ran last.
    // Otherwise a stream of new tasks would starve the older ones.
    account.usedMs = Math.max(account.usedMs, this.#usedMs + STEP_MS.besideClients);
    this.#waiting.push({ account, run });
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#dueAtMs = this.#clock.nowMs();
    this.#schedule();
  }

  /**
   * Reserves the rest of this step for the current task. That task continues in a microtask, and
   * other tasks would otherwise use up the step's time before it resumes.
   */
  leaveRestOfStep(): void {
    this.#tasksLeft = 0;
  }

  charge(spentMs: number): void {
    const nowMs = this.#clock.nowMs();
    const pause = nowMs < this.shortPausesUntilMs ? SHORT_PAUSE : PAUSE;
    this.#pausesUntilMs = Math.max(this.#pausesUntilMs, nowMs) + pause * spentMs;
  }

  get #pauseEndsAtMs(): number {
    const endsAtMs = Math.min(this.#pausesUntilMs, this.#aloneAtMs());
    return endsAtMs < this.noPausesUntilMs ? Number.NEGATIVE_INFINITY : endsAtMs;
  }

  readonly #schedule = (): void => {
    const clock = this.#clock;
    const pauseMs = this.#pauseEndsAtMs - clock.nowMs();
    if (pauseMs > 0) {
      this.#dueAtMs = this.#pauseEndsAtMs;
      clock.after(Math.ceil(pauseMs), this.#schedule);
      return;
    }
    // A step's work may continue in microtasks. Those run between `#begin` and `#end`, so their
    // time is counted.
    clock.endOfTurn(this.#begin);
    clock.endOfTurn(this.#end);
  };

  readonly #begin = (): void => {
    const nowMs = this.#clock.nowMs();
    // Check the pause again, because a client may have arrived in this turn.
    if (nowMs < this.#pauseEndsAtMs) return;
    this.#beganAtMs = this.#pausesUntilMs = nowMs;
    this.#lengthMs = this.#lengthAt(nowMs);
    const endsAtMs = nowMs + this.#lengthMs;
    // The adaptive lane runs several tasks in one step, because each partition has its own tasks,
    // and most of them have little to do.
    this.#tasksLeft = this.#isAdaptive ? this.#waiting.length : 1;
    do this.#runNext(endsAtMs);
    while (--this.#tasksLeft > 0 && this.#clock.nowMs() < endsAtMs);
  };

  #runNext(endsAtMs: number): void {
    const waiting = this.#waiting;
    const next = waiting.reduce((best, one) =>
      one.account.usedMs < best.account.usedMs ? one : best,
    );
    waiting.splice(waiting.indexOf(next), 1);
    this.#account = next.account;
    this.#usedMs = next.account.usedMs;
    next.run(endsAtMs);
  }

  #lengthAt(nowMs: number): number {
    const delayMs = nowMs - this.#dueAtMs;
    // A delayed step may run longer to make up for the delay. Use the shorter of the last two
    // delays: a single delay may be a stall of the machine, and a long step would make that worse.
    const earnedMs = DELAYED.share * Math.min(delayMs, this.#lastDelayMs);
    this.#lastDelayMs = delayMs;
    const usualMs = nowMs < this.#aloneAtMs() ? STEP_MS.besideClients : STEP_MS.alone;
    return Math.max(usualMs, Math.min(earnedMs, DELAYED.stepMsMax));
  }

  readonly #end = (): void => {
    const nowMs = this.#clock.nowMs();
    if (this.#beganAtMs !== undefined) {
      const spentMs = nowMs - this.#beganAtMs;
      // An adaptive step overruns in order to keep up with the clients' writes. The overrun adds
      // nothing to the pause, because a longer pause would leave even more work for the next step.
      const chargedMs = this.#isAdaptive ? Math.min(spentMs, this.#lengthMs) : spentMs;
      this.charge(chargedMs);
      const countedMs = this.#isAdaptive ? 0 : Math.min(spentMs, COUNTED_MS_MAX);
      this.#account.usedMs = Math.max(this.#account.usedMs, this.#usedMs + countedMs);
      this.#dueAtMs = nowMs;
      this.#beganAtMs = undefined;
    }
    this.#isScheduled = this.#waiting.length > 0;
    if (this.#isScheduled) this.#schedule();
  };
}
