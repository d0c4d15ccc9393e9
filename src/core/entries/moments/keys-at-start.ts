/**
 * Makes a listing of many pages return the keys that existed when it began. Without this, a key
 * that is renamed meanwhile could appear under both names, or under neither.
 */

import type { Entry } from "../formats/entry.ts";
import { isTombstone } from "../formats/packed-entry.ts";
import type { ReadEntry } from "../formats/reading.ts";
import { clientKey, databaseOf, storedKey } from "../keys/databases.ts";
import { covers } from "../keys/internal-keys.ts";
import { compareKeys } from "../keys/key-order.ts";
import type { Replica } from "../replica.ts";
import { NO_RECORD } from "../store/places.ts";
import { Moment, nameOnly } from "./moment.ts";

export class KeysAtStart extends Moment {
  readonly #clockMs: number;
  readonly #prefixes: readonly string[];
  readonly #database: number;
  /** The last key that the listing has passed. */
  #after: string | null = null;

  /** Covers the keys that have all of these stored prefixes. Pages have the clients' names. */
  constructor(replica: Replica, clockMs: number, prefixes: readonly string[]) {
    super(replica);
    this.#clockMs = clockMs;
    this.#prefixes = prefixes;
    this.#database = databaseOf(prefixes[0] ?? "");
  }

  /** Returns the next page's keys, without the new ones. `next` is as in `ListPage`. */
  corrected(page: readonly ReadEntry[], next: string | null): string[] {
    const old = page.filter((item) => this.#pass(item)).map(({ key }) => key);
    this.#after = next;
    if (next === null) this[Symbol.dispose]();
    return old;
  }

  /** After the last page, yields pages of the keys that were deleted before they were listed. */
  *deleted(limit: number): Generator<string[]> {
    const { records } = this.kept;
    const keys: string[] = [];
    for (const number of this.kept.numbers()) {
      if (!records.isTombstone(number)) keys.push(clientKey(records.key(number)));
      if (keys.length === limit) yield keys.splice(0);
    }
    yield keys;
  }

  protected override copyOf(entry: Entry): Entry | undefined {
    const { key, expiresAtMs = Infinity } = entry;
    const isAhead = this.#after === null || compareKeys(clientKey(key), this.#after) > 0;
    const isLive = !isTombstone(entry) && expiresAtMs > this.#clockMs;
    const isNeeded = isAhead && isLive && this.#prefixes.every((prefix) => covers(prefix, key));
    return isNeeded ? nameOnly(key) : undefined;
  }

  /** Returns whether a listed key existed at the start, and drops its copy. */
  #pass(item: ReadEntry): boolean {
    const key = storedKey(this.#database, item.key);
    const copy = this.kept.size === 0 ? NO_RECORD : this.kept.find(key);
    // The item has the version that clients see, which is never older than the key's creation.
    if (copy === NO_RECORD) return !this.isNew(item);
    const existed = !this.kept.records.isTombstone(copy);
    this.kept.remove(copy);
    return existed;
  }
}
