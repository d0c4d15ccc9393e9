/**
 * Makes a walk of many pages return the keys that existed when it began. Without this, a key that
 * is renamed during the walk could appear under both names, or under neither.
 */

import type { Entry } from "./formats/entry.ts";
import { clientKey } from "./keys/databases.ts";
import { covers } from "./keys/internal-keys.ts";
import { compareKeys } from "./keys/key-order.ts";
import type { Replica } from "./replica.ts";

export class KeysAtStart implements Disposable {
  /** Whether a key existed at the start, for the keys that have changed ahead of the walk. */
  readonly #existed = new Map<string, boolean>();
  readonly #listening: { end(): void };
  /** The last key that the walk has passed. */
  #after: string | null = null;

  /** Covers the keys that have all of these stored prefixes. Pages have the clients' names. */
  constructor(replica: Replica, clockMs: number, prefixes: readonly string[]) {
    const { flushMarks } = replica;
    const isLive = (entry: Entry) =>
      entry.value !== undefined &&
      (entry.expiresAtMs ?? Infinity) > clockMs &&
      !flushMarks?.hides(entry);
    this.#listening = replica.listen({
      changed: (_, entry, how) => {
        if (!prefixes.every((prefix) => covers(prefix, entry.key)) || !isLive(entry)) return;
        const key = clientKey(entry.key);
        if (this.#after !== null && compareKeys(key, this.#after) <= 0) return;
        // A write first removes the key's old entry, if there is one.
        if (!this.#existed.has(key)) this.#existed.set(key, how === "remove");
      },
    });
  }

  /** Returns the next page without the keys that are new. `next` is as in `ListPage`. */
  corrected(page: readonly string[], next: string | null): readonly string[] {
    this.#after = next;
    if (next === null) this.#listening.end();
    if (this.#existed.size === 0) return page;
    const old = page.filter((key) => this.#existed.get(key) !== false);
    for (const key of page) this.#existed.delete(key);
    return old;
  }

  /** After the last page, returns the keys that were deleted before the walk reached them. */
  deleted(): string[] {
    const keys: string[] = [];
    for (const [key, existed] of this.#existed) if (existed) keys.push(key);
    return keys;
  }

  [Symbol.dispose](): void {
    this.#listening.end();
  }
}
