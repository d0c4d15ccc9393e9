/**
 * Keeps scripts from occupying the event loop. The budget limits one script, but fifty clients can
 * send fifty slow ones at once. So after scripts have used their share of a turn, none starts until
 * the node has had time for heartbeats and other requests.
 */
import type { Clock } from "../../base/clock.ts";

/** How long the scripts of one turn may run before the next one waits. */
const TURN_MS = 20;
/** After a turn with a script this slow, the pause is half as long as that turn. */
const SLOW_MS = 100;

export class Pacer {
  readonly #clock: Clock;
  #waiting = new Set<() => void>();
  /** The time that scripts have taken in this turn, or in the one before the pause. */
  #spentMs = 0;
  #isTurnOpen = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a script may start now. If not, `retry` is called once when it may. */
  admits(retry: () => void): boolean {
    if (this.#spentMs < TURN_MS) return true;
    this.#waiting.add(retry);
    return false;
  }

  /** Resolves when a script may start. */
  async turn(): Promise<void> {
    for (;;) {
      const { promise, resolve } = Promise.withResolvers<void>();
      if (this.admits(resolve)) return;
      await promise;
    }
  }

  spent(ms: number): void {
    this.#spentMs += ms;
    if (this.#isTurnOpen) return;
    this.#isTurnOpen = true;
    this.#clock.endOfTurn(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    const spentMs = this.#spentMs;
    if (spentMs < TURN_MS) this.#resume();
    // Unlike the end of a turn, a timer lets the heartbeats that are due go first.
    else this.#clock.after(spentMs < SLOW_MS ? 1 : spentMs / 2, this.#resume);
  };

  readonly #resume = (): void => {
    this.#spentMs = 0;
    this.#isTurnOpen = false;
    if (this.#waiting.size === 0) return;
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const retry of waiting) retry();
  };
}
