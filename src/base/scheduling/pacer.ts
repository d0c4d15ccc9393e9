/**
 * Gives background work its time. The work runs in short *steps*. While the node has clients, a
 * rest of four times its length follows each step, so most requests meet none. Otherwise the steps
 * follow each other directly. See DESIGN.md.
 */
import type { Clock, StopSignal } from "../clock.ts";
import { type SliceSource, TimeSlice } from "./time-slice.ts";

type PacerClock = Pick<Clock, "nowMs" | "endOfTurn" | "after">;

/** The length of a step. Sending and storing what it has changed takes up to as long again. */
export const STEP_MS = { besideClients: 1, alone: 2 };
/** The rest after a step, as a multiple of its length. */
const REST = 4;
/** The node has clients for this long after a request. So a monitor's polls cost little time. */
export const CLIENTS_STAY_MS = 25;
/** If long turns keep delaying the steps, these take a share of that delay, so that work ends. */
const DELAYED = { share: 1 / 3, stepMsMax: 50 };

/** The time that background work may use now. */
export interface Step {
  readonly over: boolean;
}

/** Background work that a component starts again and again. */
export interface Chore {
  /** Asks for a step, unless one is already requested. */
  wake(): void;
}

export class Pacer {
  readonly #clock: PacerClock;
  /** For work that may take as long as it needs, such as a backup. */
  readonly #bulk: Lane;
  /** For work that must gain on the clients' writes. It never waits behind the other kind. */
  readonly #gaining: Lane;
  #servedAtMs = Number.NEGATIVE_INFINITY;
  #servedBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(clock: PacerClock) {
    this.#clock = clock;
    const aloneAtMs = () => this.#servedAtMs + CLIENTS_STAY_MS;
    this.#bulk = new Lane(clock, aloneAtMs, false);
    this.#gaining = new Lane(clock, aloneAtMs, true);
  }

  /** Records work for a client, whichever port or node it came through. */
  served(nowMs: number): void {
    this.#servedBeforeMs = this.#servedAtMs;
    this.#servedAtMs = nowMs;
  }

  /**
   * Starts the first step of background work that a request has asked for, and that ends with it.
   * That request no longer counts as a client, or the pages of an export would yield to each other.
   */
  slice(signal: StopSignal, kind: "bulk" | "gaining" = "bulk"): TimeSlice {
    this.#servedAtMs = this.#servedBeforeMs;
    return new TimeSlice(this.#laneOf(kind), signal, STEP_MS.besideClients);
  }

  /** `work` returns whether it needs another step. It is not called once `owner` has ended. */
  chore(
    owner: { readonly hasEnded: boolean },
    kind: "bulk" | "gaining",
    work: (step: Step) => boolean,
  ): Chore {
    const [clock, lane] = [this.#clock, this.#laneOf(kind)];
    let isWaiting = false;
    const run = (endsAtMs: number) => {
      isWaiting = false;
      const step = {
        get over() {
          return clock.nowMs() >= endsAtMs;
        },
      };
      if (!owner.hasEnded && work(step)) wake();
    };
    const wake = () => {
      if (isWaiting) return;
      isWaiting = true;
      lane.inOwnTurn(run);
    };
    return { wake };
  }

  #laneOf(kind: "bulk" | "gaining"): Lane {
    return kind === "bulk" ? this.#bulk : this.#gaining;
  }
}

/** A queue of work that shares one sequence of steps and rests, oldest first. */
class Lane implements SliceSource {
  readonly #clock: PacerClock;
  readonly #aloneAtMs: () => number;
  readonly #mustGain: boolean;
  readonly #waiting: ((endsAtMs: number) => void)[] = [];
  #isScheduled = false;
  #restsUntilMs = Number.NEGATIVE_INFINITY;
  /** When the next step could have begun, and how much later the previous one did. */
  #dueAtMs = 0;
  #lastDelayMs = 0;
  /** The current step. */
  #beganAtMs: number | undefined;
  #lengthMs = 0;

  constructor(clock: PacerClock, aloneAtMs: () => number, mustGain: boolean) {
    this.#clock = clock;
    this.#aloneAtMs = aloneAtMs;
    this.#mustGain = mustGain;
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  inOwnTurn(run: (endsAtMs: number) => void): void {
    this.#waiting.push(run);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#dueAtMs = this.#clock.nowMs();
    this.#schedule();
  }

  get #restEndsAtMs(): number {
    return Math.min(this.#restsUntilMs, this.#aloneAtMs());
  }

  readonly #schedule = (): void => {
    const clock = this.#clock;
    const restMs = this.#restEndsAtMs - clock.nowMs();
    if (restMs > 0) {
      this.#dueAtMs = this.#restEndsAtMs;
      clock.after(Math.ceil(restMs), this.#schedule);
      return;
    }
    // Work may continue in microtasks, which run between these two.
    clock.endOfTurn(this.#begin);
    clock.endOfTurn(this.#end);
  };

  readonly #begin = (): void => {
    const nowMs = this.#clock.nowMs();
    // A client may have arrived in this turn.
    if (nowMs < this.#restEndsAtMs) return;
    this.#beganAtMs = nowMs;
    this.#lengthMs = this.#lengthAt(nowMs);
    const endsAtMs = nowMs + this.#lengthMs;
    // Each partition has its own chores, and most of them have little to do.
    let left = this.#mustGain ? this.#waiting.length : 1;
    do this.#waiting.shift()?.(endsAtMs);
    while (--left > 0 && this.#clock.nowMs() < endsAtMs);
  };

  #lengthAt(nowMs: number): number {
    const delayMs = nowMs - this.#dueAtMs;
    // A single delay may be a stall of the machine, which a long step would only add to.
    const earnedMs = DELAYED.share * Math.min(delayMs, this.#lastDelayMs);
    this.#lastDelayMs = delayMs;
    const usualMs = nowMs < this.#aloneAtMs() ? STEP_MS.besideClients : STEP_MS.alone;
    return Math.max(usualMs, Math.min(earnedMs, DELAYED.stepMsMax));
  }

  readonly #end = (): void => {
    const nowMs = this.#clock.nowMs();
    if (this.#beganAtMs !== undefined) {
      const spentMs = nowMs - this.#beganAtMs;
      // What a step owes for the clients' writes makes it longer. A longer rest would add to that.
      const chargedMs = this.#mustGain ? Math.min(spentMs, this.#lengthMs) : spentMs;
      this.#restsUntilMs = nowMs + REST * chargedMs;
      this.#dueAtMs = nowMs;
      this.#beganAtMs = undefined;
    }
    this.#isScheduled = this.#waiting.length > 0;
    if (this.#isScheduled) this.#schedule();
  };
}
