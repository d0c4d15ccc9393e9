/**
 * What a replica holds: for each key the newest entry it has heard of, merged by version.
 *
 * Merging by version is what makes the order of arrival unimportant: whatever order copies come in,
 * and however often, every replica that has heard the same entries holds the same. (Two of the lab
 * reports apply copies as they come, and two writes to one key then differ for ever.)
 *
 * A removed key leaves a tombstone, an entry without a value: without it an older copy that comes
 * late would bring the key back. It may go once every member of the group holds it.
 */

import type { Digest } from "./digest.ts";
import { DigestWalk } from "./digest-walk.ts";
import type { Entry } from "./entry.ts";
import { ExpiryIndex } from "./expiry-index.ts";
import type { ExpiryStats } from "./expiry-totals.ts";
import { isInternal } from "./internal-keys.ts";
import { compareKeys } from "./key-order.ts";
import { unpacked, type ValueBytes } from "./packed-entry.ts";
import type { Recent } from "./recent.ts";
import { Removals } from "./removals.ts";
import { unseal } from "./sealed-value.ts";
import { EntryStore } from "./store/entry-store.ts";
import { NO_RECORD } from "./store/places.ts";
import { VersionIndex } from "./version-index.ts";
import { WriteBuffer } from "./write-buffer.ts";

export interface ListOptions {
  readonly prefix: string;
  /** Only keys behind this one; null from the start. */
  readonly after: string | null;
  /** At most this many entries, ≥ 1. */
  readonly limit: number;
}

export class Replica {
  readonly #store = new EntryStore();
  /** The entries of the group by sequence: none that were made by hand. */
  readonly #byVersion = new VersionIndex();
  /** Tombstones by sequence, to be dropped once every member holds them. */
  readonly #tombstones = new VersionIndex();
  /** The keys that have a TTL. */
  readonly #expiries = new ExpiryIndex();
  /** The same for internal keys. */
  readonly #internalExpiries = new ExpiryIndex();
  /** How many keys of the group's own have a value. */
  #internal = 0;
  /** Digests that are being made. */
  readonly #walks = new Set<DigestWalk>();
  #newest = 0;
  /** The highest epoch of a leader that was ever put in; -1 where none was. */
  #newestEpoch = -1;
  /** Whatever looks at the store or an index calls `flush` first. */
  readonly #buffer = new WriteBuffer();
  readonly #removals = new Removals();
  /** Set while somebody wants to know the past. */
  #recent: Recent | undefined;

  /** How many keys have a value. */
  get keys(): number {
    this.flush();
    return this.#store.size - this.#tombstones.size - this.#internal;
  }

  /** The highest sequence that was ever put in; 0 where none was. */
  get newest(): number {
    return this.#newest;
  }

  /** Removals up to this sequence may be forgotten; all later ones are remembered. */
  get forgotten(): number {
    return this.#removals.floor;
  }

  /** Its entries come from elsewhere, where removals up to here may have been forgotten. */
  mayLack(sequence: number): void {
    this.#removals.raise(sequence);
  }

  /** The removals with after < sequence ≤ upTo whose tombstones are gone, oldest first. */
  removed(after: number, upTo: number): Entry[] {
    return this.#removals.between(after, upTo);
  }

  /** Remembers from now on what is replaced, until `record` is called anew or with undefined. */
  record(recent: Recent | undefined): void {
    this.flush();
    this.#recent = recent;
  }

  /** How many removed keys are still remembered. */
  get tombstones(): number {
    this.flush();
    return this.#tombstones.size;
  }

  /** Some key has a time to live. */
  get hasExpiringKeys(): boolean {
    this.flush();
    return this.#expiries.size + this.#internalExpiries.size > 0;
  }

  /** Of the clients' keys; `nowMs` reads the group's clock. */
  expiryStats(nowMs: () => number): ExpiryStats {
    this.flush();
    return this.#expiries.stats(nowMs);
  }

  /** How many keys the group keeps for itself. */
  get internalKeys(): number {
    this.flush();
    return this.#internal;
  }

  /** At most so many keys that have ended at this time, by the group's clock in ms. */
  ended(nowMs: number, limit: number): string[] {
    return this.#expiredKeys(this.#expiries, nowMs, limit);
  }

  /** As `ended`, of the keys that the group keeps for itself. */
  expiredInternalKeys(nowMs: number, limit: number): string[] {
    return this.#expiredKeys(this.#internalExpiries, nowMs, limit);
  }

  #expiredKeys(index: ExpiryIndex, nowMs: number, limit: number): string[] {
    this.flush();
    return index.expired(nowMs, limit).map((number) => this.#store.entry(number).key);
  }

  /** The entry that stands at the key, a tombstone too. */
  get(key: string): Entry | undefined {
    this.flush();
    const number = this.#store.find(key);
    return number === NO_RECORD ? undefined : this.#store.entry(number, key);
  }

  /** A quicker `get` for most values; undefined says nothing, and `get` has to be asked. */
  peek(key: string): ValueBytes | undefined {
    this.flush();
    return this.#store.peek(key);
  }

  /** Merges one entry: true if it was newer than what stood there, and stands there now. */
  apply(entry: Entry): boolean {
    const isNewest = entry.sequence > this.#newest && entry.epoch === this.#newestEpoch;
    if (!isNewest || this.#recent !== undefined || this.#walks.size > 0) {
      this.flush();
      return this.#merge(entry);
    }
    this.#newest = entry.sequence;
    if (this.#buffer.add(entry)) {
      this.flush();
    }
    return true;
  }

  /** Puts the buffered entries into the store, which no reader can tell. */
  flush(): void {
    if (!this.#buffer.empty) {
      this.#putAll(this.#buffer.take());
    }
  }

  #putAll(entries: readonly Entry[]): void {
    if (entries.length > 1) {
      this.#store.prefetch(entries);
    }
    for (const entry of entries) {
      this.#put(entry, this.#store.findFor(entry));
    }
  }

  #merge(entry: Entry): boolean {
    const standing = this.#store.findFor(entry);
    if (standing !== NO_RECORD) {
      const epoch = this.#store.epoch(standing);
      const isNewer =
        entry.epoch > epoch ||
        (entry.epoch === epoch && entry.sequence > this.#store.sequence(standing));
      if (!isNewer) {
        if (entry.epoch > 0) {
          this.#recent?.putOvertaken(unpacked(entry));
        }
        return false;
      }
    }
    this.#put(entry, standing);
    return true;
  }

  /** Puts an entry in whatever stands there: another leader's state replaces this one. */
  replace(entry: Entry): void {
    this.flush();
    this.#put(entry, this.#store.findFor(entry));
  }

  /** As if the key had never been there. */
  forget(key: string): void {
    this.flush();
    const standing = this.#store.find(key);
    if (standing !== NO_RECORD) {
      this.#takeOut(standing);
      this.#store.remove(standing);
    }
  }

  /** Every entry, tombstones and the group's own too, in no order. */
  *all(): Generator<Entry> {
    this.flush();
    for (const number of this.#store.numbers()) {
      yield this.#store.entry(number);
    }
  }

  /** Live entries in key order, see key-order.ts. */
  list({ limit, ...range }: ListOptions): Entry[] {
    const page: Entry[] = [];
    for (const entry of this.ordered(range)) {
      page.push(entry);
      if (page.length === limit) {
        break;
      }
    }
    return page;
  }

  /**
   * As `list`, one by one and without an end; what is written meanwhile may or may not be among
   * them.
   */
  *ordered({ prefix, after }: Omit<ListOptions, "limit">): Generator<Entry> {
    this.flush();
    const from = after !== null && compareKeys(after, prefix) >= 0 ? after : prefix;
    for (const entry of this.#store.from(from)) {
      const { key, value } = entry;
      if (!key.startsWith(prefix)) {
        break;
      }
      if (key !== after && value !== undefined && !isInternal(key)) {
        yield entry;
      }
    }
  }

  /**
   * Entries of the group (none made by hand), tombstones too, with sequence < s ≤ upTo, oldest
   * first, until their text passes `budget` UTF-16 units: a page of catch-up. The entry that passes
   * it is the last, with those of the same sequence: a batch is never cut in two.
   */
  above(sequence: number, upTo: number, budget: number): Entry[] {
    this.flush();
    const page: Entry[] = [];
    let spent = 0;
    let last = 0;
    for (const number of this.#byVersion.above(sequence)) {
      const at = this.#store.sequence(number);
      if ((spent >= budget && at !== last) || at > upTo) {
        break;
      }
      last = at;
      const entry = this.#store.entry(number);
      page.push(entry);
      spent += sizeOf(entry);
    }
    return page;
  }

  /** Every live entry, in no order; what is written meanwhile may or may not be among them. */
  *live(): Generator<Entry> {
    for (const entry of this.all()) {
      if (entry.value !== undefined && !isInternal(entry.key)) {
        yield entry;
      }
    }
  }

  /**
   * Forgets tombstones of this sequence and below, oldest first: every member holds them (see the
   * top). Returns their keys. Where a great many may go at once, as when somebody has come back who
   * was away for long, a part of them is left for the next call.
   */
  dropTombstones(upTo: number): string[] {
    this.flush();
    const { size } = this.#tombstones;
    if (size === 0) {
      return [];
    }
    const most = Math.max(DROPPED_AT_ONCE, Math.ceil(size * DROPPED_SHARE));
    const dropped: string[] = [];
    for (const number of this.#tombstones.above(0)) {
      if (dropped.length === most || this.#store.sequence(number) > upTo) {
        break;
      }
      const tombstone = this.#store.entry(number);
      dropped.push(tombstone.key);
      this.#removals.add(unpacked(tombstone));
    }
    for (const key of dropped) {
      this.forget(key);
    }
    return dropped;
  }

  /** A digest of all live entries; costs a walk over all of them. */
  digest(): Digest {
    const steps = this.digesting();
    for (;;) {
      const step = steps.next();
      if (step.done) {
        return step.value;
      }
    }
  }

  /** As `digest`, in steps of a millisecond or so: of what stands when the last of them ends. */
  *digesting(): Generator<undefined, Digest> {
    this.flush();
    const walk = new DigestWalk();
    this.#walks.add(walk);
    try {
      let left = DIGEST_STEP;
      for (const number of this.#store.numbers()) {
        const entry = this.#store.entry(number);
        walk.take(number, entry);
        left -= sizeOf(entry);
        if (left <= 0) {
          yield;
          left = DIGEST_STEP;
        }
      }
      return walk.digest;
    } finally {
      this.#walks.delete(walk);
    }
  }

  #put(entry: Entry, standing: number): void {
    if (this.#recent !== undefined && entry.epoch > 0) {
      const replaced = standing === NO_RECORD ? undefined : this.#store.entry(standing);
      this.#recent.put(unpacked(entry), replaced);
    }
    if (standing !== NO_RECORD) {
      this.#takeOut(standing);
    }
    const number = this.#store.put(entry, standing);
    if (this.#walks.size > 0) {
      for (const walk of this.#walks) {
        walk.came(number, entry);
      }
    }
    if (!this.#store.isPlain(number)) {
      this.#note(number, "add");
    }
    if (entry.epoch > 0) {
      this.#byVersion.add(entry.sequence, number);
      this.#newest = Math.max(this.#newest, entry.sequence);
      if (entry.epoch > this.#newestEpoch) {
        this.#newestEpoch = entry.epoch;
      }
    }
  }

  /** Counts an entry in or out that is of a kind that few are. */
  #note(number: number, change: "add" | "remove"): void {
    const store = this.#store;
    if (store.isTombstone(number)) {
      this.#tombstones[change](store.sequence(number), number);
      return;
    }
    const entry = store.entry(number);
    const internal = isInternal(entry.key);
    if (internal) {
      this.#internal += change === "add" ? 1 : -1;
    }
    const expiries = internal ? this.#internalExpiries : this.#expiries;
    if (change === "remove") {
      expiries.remove(number);
      return;
    }
    const { expiresAtMs } = unseal(entry);
    if (expiresAtMs !== undefined) {
      expiries.add(number, expiresAtMs);
    }
  }

  /** Takes the entry of this number out of all but the store, before it goes. */
  #takeOut(number: number): void {
    const store = this.#store;
    if (this.#walks.size > 0) {
      const entry = store.entry(number);
      for (const walk of this.#walks) {
        walk.gone(number, entry);
      }
    }
    if (!store.isPlain(number)) {
      this.#note(number, "remove");
    }
    if (store.epoch(number) > 0) {
      this.#byVersion.remove(store.sequence(number), number);
    }
  }
}

/** What an entry costs beside its text, so that a page of tiny entries is bounded too. */
const ENTRY_OVERHEAD = 24;
/**
 * How many tombstones one call may remove, in some 25 ms; a call comes twice a second or oftener.
 */
const DROPPED_AT_ONCE = 16_384;
/** Of very many it may remove this share, so that they can't come faster than they go. */
const DROPPED_SHARE = 1 / 16;
/** How much, as `sizeOf` measures it, is hashed at once. */
const DIGEST_STEP = 262_144;

/** In UTF-16 units, nearly. */
function sizeOf({ key, value }: Entry): number {
  return key.length + (value?.length ?? 0) + ENTRY_OVERHEAD;
}
