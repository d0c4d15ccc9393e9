/** Lets routing find out whether the client of a write is still there. */

import { afterInput, delay } from "#base/clock.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { Origin } from "#core/contracts/requests/origin.ts";

export class RequestOrigin implements Origin {
  readonly waitsSinceMs = systemClock.nowMs();
  readonly dueAtMs = this.waitsSinceMs;
  /** The runtime does not tell when a connection was opened. */
  openAtMs = Number.NEGATIVE_INFINITY;
  isAbandoned = false;
  readonly #request: Request;

  constructor(request: Request) {
    this.#request = request;
  }

  /** The runtime creates the signal on first use, which a healthy node avoids. */
  get hasEnded(): boolean {
    return this.#request.signal.aborted;
  }

  abandon(): void {
    this.isAbandoned = true;
  }

  /** The body has been read, so only the end of the connection can be waiting. */
  async readWaiting(quietMs: number): Promise<boolean> {
    await delay(systemClock, quietMs);
    await afterInput(systemClock);
    return true;
  }
}
