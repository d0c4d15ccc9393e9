/**
 * Lets only a few large commands arrive at a time. The others stay in the buffers of the OS until
 * earlier ones are answered, so a burst of them is slow instead of being refused.
 */

import { systemClock } from "../../scheduling/system-clock.ts";

/** Reservations end when none is released for this long, so a stalled client blocks nobody. */
const STUCK_MS = 2_000;

export interface Receiver {
  /** Set by InputMemory. */
  reservedBytes: number;
  /** Called when the reservation that it has waited for is granted. */
  granted(): void;
}

export class InputMemory {
  readonly #budgetBytes: number;
  readonly #holders = new Set<Receiver>();
  /** The size that each one needs, in order of arrival. */
  readonly #waiting = new Map<Receiver, number>();
  #reservedBytes = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  /** A command larger than the budget gets all of it. */
  reserve(receiver: Receiver, bytes: number): void {
    this.#waiting.set(receiver, Math.min(bytes, this.#budgetBytes));
    this.#grant();
  }

  release(receiver: Receiver): void {
    this.#waiting.delete(receiver);
    this.#end(receiver);
    this.#grant();
  }

  #end(receiver: Receiver): void {
    this.#holders.delete(receiver);
    this.#reservedBytes -= receiver.reservedBytes;
    receiver.reservedBytes = 0;
  }

  #grant(): void {
    for (const [receiver, bytes] of this.#waiting) {
      if (this.#reservedBytes + bytes > this.#budgetBytes) break;
      this.#waiting.delete(receiver);
      this.#holders.add(receiver);
      this.#reservedBytes += bytes;
      receiver.reservedBytes = bytes;
      receiver.granted();
      this.#cancelTimer?.();
      this.#cancelTimer = undefined;
    }
    if (this.#waiting.size === 0) return;
    this.#cancelTimer ??= systemClock.longWork.sharedClock.after(STUCK_MS, this.#revoke);
  }

  /** What they have received still counts toward PENDING_BYTES. */
  readonly #revoke = (): void => {
    this.#cancelTimer = undefined;
    for (const receiver of this.#holders) this.#end(receiver);
    this.#grant();
  };
}
