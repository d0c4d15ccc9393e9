/** The keys of one database or collection in key order, as a request sees them. */

import type { KeyRanks } from "../../entries/key-ranks.ts";
import { compareKeys } from "../../entries/keys/key-order.ts";
import { PendingOrder } from "./pending-order.ts";

export class OrderedKeys extends PendingOrder<string> {
  readonly #ranks: KeyRanks;

  constructor(ranks: KeyRanks) {
    super(ranks.size);
    this.#ranks = ranks;
  }

  /**
   * Yields the keys from rank `start` to below `end`, until the next change. Keys that a flush
   * hides have a rank too, but are left out.
   */
  *slice(start: number, end = this.size): Generator<string> {
    for (let rank = start; rank < end;) {
      const found = this.find(rank);
      const hidden = typeof found === "number" ? this.#ranks.hiddenFrom(found) : 0;
      rank = hidden > 0 ? Math.min(rank + hidden, this.unchangedEnd) : rank + 1;
      if (hidden === 0) yield typeof found === "number" ? this.#ranks.keyAt(found) : found;
    }
  }

  /** The key with this rank, even if it is hidden. */
  keyAt(rank: number): string {
    const found = this.find(rank);
    return typeof found === "number" ? this.#ranks.keyAt(found) : found;
  }

  protected storedRank(key: string): number {
    return this.#ranks.rank(key);
  }

  protected findStored(key: string): number {
    const rank = this.#ranks.rank(key);
    return rank < this.stored && this.#ranks.keyAt(rank) === key ? rank : ~rank;
  }

  protected override isBefore(key: string, other: string): boolean {
    return compareKeys(key, other) < 0;
  }
}
