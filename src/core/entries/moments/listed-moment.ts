/**
 * A moment that can be listed in key order, any number of times. A listing merges the replica's
 * current keys with the keys that were deleted since.
 */
import { masked } from "../flush-entry.ts";
import type { Entry } from "../formats/entry.ts";
import { isTombstone } from "../formats/packed-entry.ts";
import { compareVersions } from "../formats/version.ts";
import { type KeyRange, walkRange } from "../key-walk.ts";
import { isInternal } from "../keys/internal-keys.ts";
import { compareKeys } from "../keys/key-order.ts";
import { EntryStore } from "../store/entry-store.ts";
import { NO_RECORD } from "../store/places.ts";
import { Moment, memoryOf, nameOnly } from "./moment.ts";

export class ListedMoment extends Moment {
  /** In key order, the keys of `kept` that a listing of the replica may lack. */
  readonly #deleted = new EntryStore();

  override get keptBytes(): number {
    return super.keptBytes + memoryOf(this.#deleted);
  }

  /** Like `Replica.walk`. Keys that are new or hidden are yielded without a value. */
  *walk(range: KeyRange): Generator<Entry> {
    let { after } = range;
    for (const entry of this.replica.walkStored(range)) {
      // Seek in `#deleted` again for each key, because more keys may be deleted between two yields.
      if (this.#deleted.size > 0) yield* this.#deletedIn({ ...range, after }, entry.key);
      yield this.#listed(entry, range);
      after = entry.key;
    }
    yield* this.#deletedIn({ ...range, after });
  }

  /** Shows a manually inserted entry at once. Call it before the replica gets the entry. */
  putManually(entry: Entry): void {
    const shown = this.stored(entry.key);
    if (shown !== undefined && compareVersions(entry, shown) <= 0) return;
    this.kept.put(entry, this.kept.findFor(entry));
    this.#keepListed(entry);
  }

  protected override changing(number: number, next: Entry | undefined): void {
    super.changing(number, next);
    const { records } = this.live;
    if (number === NO_RECORD || records.isTombstone(number)) return;
    if (next !== undefined && !isTombstone(next)) return;
    const deleted = records.packed(number);
    if (this.kept.findFor(deleted) !== NO_RECORD) this.#keepListed(deleted);
  }

  #keepListed({ key }: Entry): void {
    if (isInternal(key)) return;
    this.#deleted.put(nameOnly(key), this.#deleted.find(key));
  }

  *#deletedIn(range: KeyRange, end?: string): Generator<Entry> {
    for (const entry of walkRange(this.#deleted, range)) {
      if (end !== undefined && compareKeys(entry.key, end) >= 0) return;
      yield this.#listed(entry, range);
    }
  }

  #listed(current: Entry, { values }: KeyRange): Entry {
    const entry = this.earlier(current, values);
    return this.flushes?.hides(entry) ? masked(entry) : entry;
  }
}
