/**
 * Controls when a simulated process runs. Every message, timer and client request passes through
 * its gate as one step. A step runs immediately if the process is running, is queued while it is
 * paused or waiting for its disk, and is dropped once it is dead.
 */
import { drainMicrotasks } from "bun:jsc";
import type { Clock } from "#base/clock.ts";

/** Thrown to unwind a node's code when its process dies. It does not indicate a bug. */
export class ProcessKilled extends Error {
  constructor() {
    super("this process was killed");
    this.name = "ProcessKilled";
  }
}

export interface GateEvents {
  /** Called when a step and all its microtasks have finished. */
  stepped(): void;
  /** Called when the node's code throws. */
  threw(error: unknown): void;
}

export class ProcessGate {
  readonly #clock: Clock;
  readonly #events: GateEvents;
  #held: (() => void)[] = [];
  #stops = 0;
  /** How many of the pauses in `#stops` are the process's own blocking work (see `spend`). */
  #spends = 0;
  #alive = true;
  #draining = false;
  #busyUntilMs = 0;

  constructor(clock: Clock, events: GateEvents) {
    this.#clock = clock;
    this.#events = events;
  }

  get alive(): boolean {
    return this.#alive;
  }

  /** Alive and not paused. */
  get running(): boolean {
    return this.#alive && this.#stops === 0;
  }

  /**
   * Whether the process is paused from outside, as by SIGSTOP. Unlike being busy in `spend`, such a
   * pause would also stop the other threads of a real process.
   */
  get frozen(): boolean {
    return this.#stops > this.#spends;
  }

  /** The shared-clock time that this process has reached, including time spent on its disk. */
  get nowMs(): number {
    return Math.max(this.#clock.nowMs(), this.#busyUntilMs);
  }

  /** Runs `work` as one step: now, when the process resumes, or never if it dies first. */
  run(work: () => void): void {
    if (!this.#alive) {
      return;
    }
    if (this.#stops > 0 || this.#draining) {
      this.#held.push(work);
    } else {
      this.#step(work);
    }
  }

  /** Pauses the process until `resume` is called. Pauses nest. */
  stop(): void {
    this.#stops += 1;
  }

  resume(): void {
    this.#stops -= 1;
    if (this.#stops === 0 && this.#held.length > 0 && !this.#draining) {
      this.#draining = true;
      this.#clock.endOfTurn(() => this.#drain());
    }
  }

  /**
   * Blocks the process for `ms`. Call it within a step. The rest of that step still runs at once,
   * but sees a time that is `ms` later.
   */
  spend(ms: number): void {
    this.#busyUntilMs = this.nowMs + ms;
    this.#spends += 1;
    this.stop();
    this.#clock.at(this.#busyUntilMs, () => {
      this.#spends -= 1;
      this.resume();
    });
  }

  /** Stops the process permanently. */
  kill(): void {
    this.#alive = false;
    this.#held = [];
  }

  /** Runs the queued work in order, one step each. New work is queued after it. */
  #drain(): void {
    if (this.#stops > 0) {
      this.#draining = false;
      return;
    }
    const work = this.#held.shift();
    if (work === undefined || !this.#alive) {
      this.#draining = false;
      return;
    }
    this.#step(work);
    this.#clock.endOfTurn(() => this.#drain());
  }

  #step(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof ProcessKilled)) {
        this.#events.threw(error);
      }
    }
    drainMicrotasks();
    if (this.#alive) {
      this.#events.stepped();
    }
  }
}
