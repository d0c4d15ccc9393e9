/**
 * How much a step of background work must do to gain on the clients. With steps of a fixed size it
 * falls behind for good once they write more than that between two steps.
 */
import type { Replica } from "./replica.ts";

/** A stored value causes up to two entries of work: itself and its tombstone. */
const GAIN = 3;
/** A step of this many entries takes about as long as the largest request. */
const ENTRIES_MAX = 32_768;

export class Quota {
  #stored = Number.POSITIVE_INFINITY;

  /** The number of entries that this step owes for the writes since the previous one. */
  take({ stored }: Pick<Replica, "stored">): number {
    const since = Math.max(0, stored - this.#stored);
    this.#stored = stored;
    return Math.min(ENTRIES_MAX, GAIN * since);
  }
}
