/** A clock for tests of time slices: work spends its time, and the test runs its turns. */
import { Scheduler } from "#base/scheduling/scheduler.ts";

export class TurnClock {
  readonly scheduler: Scheduler = new Scheduler(this);
  #nowMs = 0;
  #due: (() => void)[] = [];

  nowMs(): number {
    return this.#nowMs;
  }

  endOfTurn(run: () => void): void {
    this.#due.push(run);
  }

  /** The time passes at the end of the turn, once nothing else is due. */
  after(delayMs: number, run: () => void): () => void {
    const atMs = this.#nowMs + delayMs;
    const check = () => {
      if (this.#nowMs < atMs && this.#due.length > 0) return this.endOfTurn(check);
      this.#nowMs = Math.max(this.#nowMs, atMs);
      run();
    };
    this.endOfTurn(check);
    return () => {};
  }

  spend(durationMs: number): void {
    this.#nowMs += durationMs;
  }

  /** Runs turns until no work is waiting, and returns how long each took. */
  async runTurns(): Promise<number[]> {
    const durationsMs: number[] = [];
    while (this.#due.length > 0) {
      const beganAtMs = this.#nowMs;
      for (const run of this.#due.splice(0)) {
        run();
        // As in the runtime, the promises that a callback has resolved settle before the next one.
        await new Promise(setImmediate);
      }
      durationsMs.push(this.#nowMs - beganAtMs);
    }
    return durationsMs;
  }
}
