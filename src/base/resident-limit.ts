/**
 * Collects garbage and returns free memory to the system when resident memory exceeds its limit.
 *
 * Requests that are in progress during a young collection move to the old generation. The runtime
 * collects that only when the heap has about doubled, and stored data counts as heap. The allocator
 * then keeps what was freed. Under load, a full node would exceed its limit by half or more.
 *
 * A collection blocks the event loop for some tens of milliseconds, so it is the last resort.
 */
import type { Clock } from "./clock.ts";

/** Memory is collected at this multiple of the limit, which leaves room for a burst below 1.25. */
const CEILING = 1.1;
/** Above this multiple, the data itself does not fit, and collecting again would only cost time. */
const HOPELESS = 1.25;
/** A burst of requests can explain a few collections in a row that end above that. */
const ATTEMPTS = 10;
/** The pause after a collection that did not get below the ceiling, as a multiple of its length. */
const REST = { near: 4, hopeless: 99 };

export interface ResidentLimitParts {
  readonly limitBytes: number;
  readonly clock: Pick<Clock, "nowMs">;
  readonly residentBytes?: () => number;
  readonly collect?: () => void;
}

export class ResidentLimit {
  readonly #parts: ResidentLimitParts;
  #restUntilMs = Number.NEGATIVE_INFINITY;
  #failedAttempts = 0;

  constructor(parts: ResidentLimitParts) {
    this.#parts = parts;
  }

  /** Call this every few megabytes of garbage. */
  check(): void {
    const { limitBytes, clock, residentBytes = process.memoryUsage.rss } = this.#parts;
    const ceilingBytes = CEILING * limitBytes;
    const startedAtMs = clock.nowMs();
    if (startedAtMs < this.#restUntilMs || residentBytes() <= ceilingBytes) return;
    (this.#parts.collect ?? collect)();
    const leftBytes = residentBytes();
    this.#failedAttempts = leftBytes > HOPELESS * limitBytes ? this.#failedAttempts + 1 : 0;
    if (leftBytes > ceilingBytes) {
      const rest = this.#failedAttempts >= ATTEMPTS ? REST.hopeless : REST.near;
      const endedAtMs = clock.nowMs();
      this.#restUntilMs = endedAtMs + (endedAtMs - startedAtMs) * rest;
    }
  }
}

/** Unlike `fullGC`, this also makes the allocator return its free pages at once. */
function collect(): void {
  Bun.gc(true);
}
