/** Lets routing find out whether the client of a write is still there. */

import { afterInput, delay } from "#base/clock.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { Origin } from "#core/contracts/requests/origin.ts";

/** Stored on a request that had to wait for its turn. */
const READ_AT_MS = Symbol("read at");

type Waited = Request & { [READ_AT_MS]?: number };

/**
 * Waits for the scheduler. That can take seconds after an outage, and the request must still count
 * as input of that outage.
 */
export function awaitTurn(request: Waited): Promise<void> {
  request[READ_AT_MS] = systemClock.nowMs();
  return systemClock.scheduler.turn();
}

export class RequestOrigin implements Origin {
  readonly waitsSinceMs: number;
  readonly dueAtMs: number;
  /** The runtime does not tell when a connection was opened. */
  openAtMs = Number.NEGATIVE_INFINITY;
  isAbandoned = false;
  readonly #request: Request;

  constructor(request: Waited) {
    this.#request = request;
    this.waitsSinceMs = request[READ_AT_MS] ?? systemClock.nowMs();
    this.dueAtMs = this.waitsSinceMs;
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
