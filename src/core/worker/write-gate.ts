/** Pauses writes while a backup holds the gate. Every hold expires after a short time. */

import type { Cancel, Clock } from "#base/clock.ts";
import { HOLD_MS_MAX } from "../contracts/api/hold.ts";

export class WriteGate {
  readonly #clock: Clock;
  readonly #holders = new Map<string, Cancel>();
  #closed: PromiseWithResolvers<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A promise that resolves when writes resume, or undefined if they are not paused. */
  get closed(): Promise<void> | undefined {
    return this.#closed?.promise;
  }

  hold(id: string): void {
    this.#holders.get(id)?.();
    this.#holders.set(
      id,
      this.#clock.after(HOLD_MS_MAX, () => this.release(id)),
    );
    this.#closed ??= Promise.withResolvers();
  }

  /** Returns false if the hold had already expired or been released. */
  release(id: string): boolean {
    const cancel = this.#holders.get(id);
    cancel?.();
    this.#holders.delete(id);
    if (this.#holders.size === 0) {
      this.#closed?.resolve();
      this.#closed = undefined;
    }
    return cancel !== undefined;
  }
}
