/**
 * Makes a listing of many pages return the keys that existed when it began. Without this, a key
 * that is renamed meanwhile could appear under both names, or under neither.
 */

import type { Entry } from "../formats/entry.ts";
import { isTombstone } from "../formats/packed-entry.ts";
import { clientKey, databaseOf, storedKey } from "../keys/databases.ts";
import { covers } from "../keys/internal-keys.ts";
import { compareKeys } from "../keys/key-order.ts";
import type { Replica } from "../replica.ts";
import { NO_RECORD } from "../store/places.ts";
import { Moment, nameOnly } from "./moment.ts";

export class KeysAtStart extends Moment {
  readonly #clockMs: number;
  readonly #prefixes: readonly string[];
  /** The last key that the listing has passed. */
  #after: string | null = null;

  /** Covers the keys that have all of these stored prefixes. Pages have the clients' names. */
  constructor(replica: Replica, clockMs: number, prefixes: readonly string[]) {
    super(replica);
    this.#clockMs = clockMs;
    this.#prefixes = prefixes;
  }

  /** Returns the next page without the keys that are new. `next` is as in `ListPage`. */
  corrected(page: readonly string[], next: string | null): readonly string[] {
    const database = databaseOf(this.#prefixes[0] ?? "");
    const old = this.hasChanged ? page.filter((key) => this.#pass(storedKey(database, key))) : page;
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
  #pass(key: string): boolean {
    const copy = this.kept.find(key);
    if (copy === NO_RECORD) {
      const number = this.live.find(key);
      return number !== NO_RECORD && this.shows(this.live.records.packed(number));
    }
    const existed = !this.kept.records.isTombstone(copy);
    this.kept.remove(copy);
    return existed;
  }
}
