/**
 * Indexes watches by prefix. The cost of a write depends on the number of distinct prefix lengths
 * and on the watchers of its own keys, but not on the watchers of other keys.
 */

import { madeProgress } from "#base/work/progress.ts";
import type { WatchEvent } from "../contracts/requests/watch.ts";
import type { Entry } from "../entries/formats/entry.ts";
import { EVERY_DATABASE } from "../entries/keys/internal-keys.ts";
import { type GroupWatch, sizeOfEntries } from "./group-watch.ts";

/** The length under which the prefix EVERY_DATABASE is indexed, because it matches any key. */
const ANY_LENGTH = -1;

export class Watches {
  /** The backups that follow. The feed makes their events itself, so `notify` skips them. */
  readonly following = new Set<GroupWatch>();
  readonly #byPrefix = new Map<string, Set<GroupWatch>>();
  /** How many of the watched prefixes have each length. */
  readonly #lengths = new Map<number, number>();

  get size(): number {
    return this.#byPrefix.size + this.following.size;
  }

  eachBackup(call: (watch: GroupWatch) => void): void {
    this.#byPrefix.get(EVERY_DATABASE)?.forEach(call);
    this.following.forEach(call);
  }

  add(watch: GroupWatch): void {
    if (watch.follows) {
      this.following.add(watch);
      return;
    }
    const { prefix } = watch;
    if (!this.#byPrefix.has(prefix)) this.#count(prefix, 1);
    this.#byPrefix.getOrInsert(prefix, new Set()).add(watch);
  }

  delete(watch: GroupWatch): void {
    this.following.delete(watch);
    const watches = this.#byPrefix.get(watch.prefix);
    watches?.delete(watch);
    if (watches?.size === 0) {
      this.#byPrefix.delete(watch.prefix);
      this.#count(watch.prefix, -1);
    }
  }

  /** Sends a write's entries to the watchers of their keys. `make` builds the event. */
  notify(
    write: readonly Entry[],
    isShown: (prefix: string, key: string) => boolean,
    make: (entries: readonly Entry[]) => WatchEvent,
  ): void {
    if (this.#byPrefix.size === 0) return;
    // Most writes have no watcher, so allocate nothing for them.
    let wanted: Map<string, Entry[]> | undefined;
    for (const entry of write) {
      madeProgress();
      const { key } = entry;
      for (const length of this.#lengths.keys()) {
        const prefix = length === ANY_LENGTH ? EVERY_DATABASE : key.slice(0, length);
        if (length <= key.length && this.#byPrefix.has(prefix) && isShown(prefix, key)) {
          wanted ??= new Map();
          wanted.getOrInsertComputed(prefix, () => []).push(entry);
        }
      }
    }
    for (const [prefix, entries] of wanted ?? []) {
      // Build the event lazily: joining a large string is wasted on watchers that have fallen
      // behind.
      let event: WatchEvent | undefined;
      const eventOf = () => (event ??= make(entries));
      const size = sizeOfEntries(entries);
      for (const watch of this.#byPrefix.get(prefix) ?? []) {
        watch.notify(entries, size, eventOf);
      }
    }
  }

  each(call: (watch: GroupWatch) => void): void {
    for (const watches of this.#byPrefix.values()) {
      for (const watch of watches) {
        call(watch);
      }
    }
    this.following.forEach(call);
  }

  #count(prefix: string, change: 1 | -1): void {
    const length = prefix === EVERY_DATABASE ? ANY_LENGTH : prefix.length;
    const prefixes = (this.#lengths.get(length) ?? 0) + change;
    if (prefixes === 0) {
      this.#lengths.delete(length);
    } else {
      this.#lengths.set(length, prefixes);
    }
  }
}
