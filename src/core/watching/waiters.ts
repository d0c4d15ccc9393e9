/**
 * Requests that wait for a condition on this replica. They are checked after each relevant turn.
 */
import type { Clock } from "#base/clock.ts";

interface Wait {
  isOver(): boolean;
  end(holds: boolean): void;
}

export class Waiters {
  readonly #clock: Pick<Clock, "after">;
  #waits: Wait[] = [];

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  /** Resolves to true as soon as the condition holds, or to false after the timeout. */
  until(holds: () => boolean, timeoutMs: number): Promise<boolean> {
    if (holds()) {
      return Promise.resolve(true);
    }
    return new Promise((resolve) => {
      const cancel = this.#clock.after(timeoutMs, () => wait.end(false));
      const wait: Wait = {
        isOver: holds,
        end: (held) => {
          cancel();
          this.#waits = this.#waits.filter((other) => other !== wait);
          resolve(held);
        },
      };
      this.#waits.push(wait);
    });
  }

  /** Checks all waiting conditions after a change. */
  turn(): void {
    if (this.#waits.length > 0) {
      for (const wait of this.#waits.filter(({ isOver }) => isOver())) {
        wait.end(true);
      }
    }
  }
}
