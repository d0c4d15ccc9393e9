/**
 * A replica's collections: all live members in order, and the IDs that keys refer to. Both are
 * derived from the entries, so they are neither stored nor replicated. Tombstones are left out, so
 * a queue does not slow down as jobs pass through it.
 */

import { madeProgress } from "#base/work/progress.ts";
import {
  type CollectionMember,
  expiring,
  idOfMember,
  isNamedByKey,
  isScored,
  KIND_AT,
  memberOf,
  PREFIX_LENGTH,
  prefixOf,
  SCORED_KIND,
} from "../collections/member-entry.ts";
import {
  CHUNKS_CODE,
  ID_LENGTH,
  MEMBER_BYTES,
  memoryOfMembers,
  PACKED_TAG,
} from "../collections/metadata.ts";
import { sortableAt } from "../collections/sortable.ts";
import { storedValueIn, valueStartAt } from "../formats/body.ts";
import type { Entry } from "../formats/entry.ts";
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";
import { hasMetadata } from "../formats/value.ts";
import { type BulkIndex, WORD_BYTES } from "./bulk-sort.ts";
import type { EntryStore } from "./entry-store.ts";
import type { ExpiryIndex } from "./expiry-index.ts";
import { type Gathering, LazyIndex } from "./lazy-index.ts";
import { Orphans } from "./orphans.ts";
import { difference, RankedIndex } from "./ranked-index.ts";
import type { Records } from "./records.ts";
import { ScoreProbe, scoredWord } from "./score-probe.ts";

/** A character that sorts after every byte of a byte string. */
export const AFTER_ALL = "\u0100";

const AFTER_CHUNKS = CHUNKS_CODE + AFTER_ALL;
/**
 * An *orphan* is a collection whose key is gone. If its metadata was never seen, its size is
 * estimated from this many members.
 */
const ORPHAN_SAMPLES = 16;

/** The search target for sorted sets. All indexes share it, because searches are synchronous. */
const scoreProbe = new ScoreProbe();

export class CollectionIndex implements ImagePart {
  /** Called with the ID of a collection whose key has been deleted or replaced. */
  onReleased: ((id: string) => void) | undefined;
  readonly orphans = new Orphans((id) => this.isOrphan(id));
  readonly #store: EntryStore;
  readonly #records: Records;
  readonly #fieldExpiries: ExpiryIndex;
  #members = new LazyIndex({
    compare: (number, from) => this.#compareMember(number, from),
    target: (number) => this.#target(number),
    wordOf: (number, depth) => this.#wordOf(number, depth),
    weigh: (number) => Math.max(0, this.#records.chunkSize(number) - 1),
  });
  /**
   * The *owners*: the records with a collection's metadata, ordered by collection ID. During a
   * rename, two have the same ID.
   */
  readonly #owners = new RankedIndex((number, from) => this.#compareOwner(number, from));
  /**
   * Whether a search of the members compares with `scoreProbe`. Otherwise it compares with the
   * store's key probe.
   */
  #isScored = false;
  /**
   * What a search of `#owners` looks for. Only the collection ID at the start of this string
   * counts.
   */
  #ownerTarget = "";
  /**
   * The number of packed collections. They have no separate member entries, so they are in neither
   * `#members` nor `#owners`.
   */
  #packed = 0;

  constructor(store: EntryStore, fieldExpiries: ExpiryIndex) {
    this.#fieldExpiries = fieldExpiries;
    this.#store = store;
    this.#records = store.records;
  }

  get memberIndex(): Gathering {
    return this.#members;
  }

  /** The number of members in all collections, including those that await cleanup. */
  get members(): number {
    return this.#members.size;
  }

  /** The number of keys that hold a collection. */
  get keys(): number {
    return this.#owners.size - this.#ownersAt(AFTER_CHUNKS).rank() + this.#packed;
  }

  /** How many of the members are chunks of large strings. */
  get chunks(): number {
    return this.rank(prefixOf(AFTER_CHUNKS));
  }

  save(to: ImageWriter): void {
    to.numbers(this.#packed);
    this.#members.ordered().save(to);
    this.#owners.save(to);
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#packed = from.integer();
    yield* this.#members.ordered().restore(from);
    yield* this.#owners.restore(from);
  }

  /** Returns how many members of all collections sort before this sort key (`sortKeyOf`). */
  rank(sortKey: string): number {
    return this.#membersAt(sortKey).rank();
  }

  /**
   * Returns the rank of the member with this sort key. If there is no such member, the result is
   * negative: the bitwise complement of the rank that the member would have.
   *
   * The member's collection has the ranks from `start` to below `end`. `likely` is the rank that
   * was just read. The two ends and `likely` are tried before a search, because queues and streams
   * mostly change there.
   */
  find(sortKey: string, start: number, end: number, likely: number): number {
    const members = this.#membersAt(sortKey);
    if (start === end) return ~start;
    const order = this.#compareMember(members.at(likely), 0);
    if (order === 0) return likely;
    if (order > 0 && this.#compareMember(members.at(start), 0) > 0) return ~start;
    if (order < 0 && this.#compareMember(members.at(end - 1), 0) < 0) return ~end;
    const rank = members.rank();
    return this.#compareMember(members.at(rank), 0) === 0 ? rank : ~rank;
  }

  /**
   * Returns the number of members minus the number of entries, for the `count` ranks from `rank`
   * on. The two differ because a chunk is one entry with several members.
   */
  surplus(rank: number, count: number): number {
    return this.#members.ordered().weight(rank, count);
  }

  isChunkAt(rank: number): boolean {
    return this.#records.chunkSize(this.#members.ordered().at(rank)) > 0;
  }

  keyAt(rank: number): string {
    return this.#records.key(this.#members.ordered().at(rank));
  }

  /** Returns the size of the key and value of the member at this rank. */
  bytesAt(rank: number): number {
    return this.#records.dataBytes(this.#members.ordered().at(rank));
  }

  /**
   * Yields the keys of all members except those of sorted sets, from `first` on. The iteration is
   * valid until the next write.
   */
  *unscoredKeysFrom(first: string): Generator<string> {
    for (let rank = this.rank(first); rank < this.members; rank++) {
      const key = this.keyAt(rank);
      if (isScored(key)) return;
      yield key;
    }
  }

  memberAt(rank: number, values = true): CollectionMember {
    const number = this.#members.ordered().at(rank);
    const key = this.#records.key(number);
    const stored = values || !isNamedByKey(key) ? storedValueIn(this.#records.body(number)) : "";
    return expiring(memberOf(key, stored as string), this.#records.expiresAtMs(number));
  }

  scoreAt(rank: number): number {
    const { bytes, bodyStart } = this.#records.body(this.#members.ordered().at(rank));
    return sortableAt(bytes, valueStartAt(bytes, bodyStart));
  }

  /**
   * Returns when the field at this rank expires. It reads the expiry index, which is much denser
   * than the records, so a pass over all fields is quicker.
   */
  expiryAt(rank: number): number | undefined {
    return this.#fieldExpiries.timeOf(this.#members.ordered().at(rank));
  }

  /**
   * Compares the stored value of the member at this rank with a byte string. Returns 0 if they are
   * equal, and otherwise how many bytes were compared.
   */
  mismatchAt(rank: number, value: string): number {
    const { bytes, bodyStart, bodyEnd } = this.#records.body(this.#members.ordered().at(rank));
    const start = valueStartAt(bytes, bodyStart);
    if (bodyEnd - start !== value.length) return 1;
    // Compare from both ends, because the jobs in a queue often differ only in an ID at their start
    // or at their end.
    for (let low = 0, high = value.length - 1; low <= high; low++, high--) {
      if (bytes[start + high] !== value.charCodeAt(high)) return 2 * low + 1;
      if (bytes[start + low] !== value.charCodeAt(low)) return 2 * low + 2;
    }
    return 0;
  }

  /** Returns the lowest collection ID, at or after `from`, that has members. */
  firstId(from: string): string | undefined {
    const number = this.#membersAt(prefixOf(from)).first();
    return number === undefined ? undefined : idOfMember(this.#records.key(number));
  }

  /** Whether a key refers to this collection, even one that has expired. */
  isOwned(id: string): boolean {
    const number = this.#ownersAt(id).first();
    return number !== undefined && this.#compareOwner(number, 0) === 0;
  }

  /** Whether this collection has members, but no key. */
  isOrphan(id: string): boolean {
    return this.firstId(id) === id && !this.isOwned(id);
  }

  /**
   * Records the estimated size of an orphan (a collection without a key), if this replica did not
   * see its key being deleted and so never counted it.
   */
  foundOrphan(id: string): void {
    if (this.orphans.has(id)) return;
    const start = this.rank(prefixOf(id));
    const count = this.rank(prefixOf(id) + AFTER_ALL) - start;
    const samples = Math.min(count, ORPHAN_SAMPLES);
    let sampledBytes = 0;
    for (let at = 0; at < samples; at++) {
      const number = this.#members.ordered().at(start + Math.floor((at * count) / samples));
      const { bodyStart, bodyEnd } = this.#records.body(number);
      sampledBytes += MEMBER_BYTES + bodyEnd - bodyStart;
    }
    this.orphans.add(id, Math.ceil((sampledBytes * count) / samples));
  }

  ownerOf(id: string): string | undefined {
    return this.isOwned(id) ? this.#records.key(this.#owners.first() as number) : undefined;
  }

  /**
   * Returns the keys whose metadata has each of these collection IDs. It scans all records, because
   * packed collections are in no index.
   */
  keysOf(ids: ReadonlyMap<string, unknown>): Map<string, string[]> {
    const keys = new Map<string, string[]>();
    for (const number of ids.size === 0 ? [] : this.#store.numbers()) {
      madeProgress();
      const id = this.#records.hasMetadata(number) ? this.#idIn(number) : "";
      if (ids.has(id)) keys.getOrInsert(id, []).push(this.#records.key(number));
    }
    return keys;
  }

  /**
   * Whether `entry`, which replaces the record, takes the same place in the collection indexes, so
   * that they need no update.
   */
  keepsPlace(number: number, entry: Entry): boolean {
    if (this.#records.hasMetadata(number)) {
      if (this.#records.isPacked(number) || !hasMetadata(entry.type)) return false;
      this.#ownerTarget = entry.value ?? "";
      const isPacked = this.#ownerTarget.charCodeAt(ID_LENGTH) === PACKED_TAG;
      return !isPacked && this.#compareOwner(number, 0) === 0;
    }
    const kind = this.#records.memberKind(number);
    return (
      kind !== 0 &&
      kind !== SCORED_KIND &&
      !this.#records.isTombstone(number) &&
      entry.type !== undefined
    );
  }

  /**
   * Indexes the record if it is a collection's metadata or member. Call it right after any entry is
   * stored.
   */
  add(number: number): void {
    if (!this.#records.hasMetadata(number)) {
      if (this.#isMember(number)) this.#addMember(number);
    } else if (this.#records.isPacked(number)) this.#packed += 1;
    else this.#ownersAt(this.#idIn(number)).add(number);
  }

  /** Undoes `add`. Call it after the entry was looked up, and before it is removed or replaced. */
  remove(number: number): void {
    if (!this.#records.hasMetadata(number)) {
      if (this.#isMember(number)) this.#members.remove(number);
    } else if (this.#records.isPacked(number)) this.#packed -= 1;
    else {
      const metadata = storedValueIn(this.#records.body(number)) as string;
      const id = metadata.slice(0, ID_LENGTH);
      this.#ownersAt(id).remove(number);
      this.orphans.add(id, memoryOfMembers(metadata));
      this.onReleased?.(id);
    }
  }

  /** Updates the indexes. Call it right after the store has given a record another number. */
  renumber(from: number, to: number): void {
    if (!this.#records.hasMetadata(to)) {
      if (this.#isMember(to)) this.#members.renumber(from, to);
    } else if (!this.#records.isPacked(to)) this.#ownersAt(this.#idIn(to)).renumber(from, to);
  }

  /**
   * Returns the bulk index for the members whose indexing a load has deferred. After a load in key
   * order, those are only the members of sorted sets, which sort last and so can be appended.
   */
  deferredIndex(): BulkIndex {
    const records = this.#records;
    if (this.#defersAll) this.#members = this.#members.emptied();
    const members = this.#members.ordered();
    return {
      includes: (number) =>
        this.#defers(records.memberKind(number)) &&
        !records.isTombstone(number) &&
        !records.hasMetadata(number),
      wordOf: (number, depth) => this.#wordOf(number, depth),
      append: (number) => members.append(number),
    };
  }

  #wordOf(number: number, depth: number): number {
    const records = this.#records;
    const from = KIND_AT + depth * WORD_BYTES;
    return from + WORD_BYTES > PREFIX_LENGTH && records.memberKind(number) === SCORED_KIND
      ? scoredWord(records.body(number), records.keyBytes(number), from)
      : records.keyWord(number, from);
  }

  #defers(kind: number): boolean {
    return this.#store.loadOrder === "key" ? kind === SCORED_KIND : this.#defersAll && kind !== 0;
  }

  get #defersAll(): boolean {
    const { loadOrder } = this.#store;
    return loadOrder === "version" || loadOrder === "none";
  }

  #ownersAt(id: string): RankedIndex {
    this.#ownerTarget = id;
    return this.#owners;
  }

  #membersAt(sortKey: string): RankedIndex {
    const members = this.#members.ordered();
    this.#isScored = isScored(sortKey);
    if (this.#isScored) scoreProbe.set(sortKey);
    else this.#store.setProbe(sortKey);
    return members;
  }

  #isMember(number: number): boolean {
    const kind = this.#records.memberKind(number);
    return kind !== 0 && !this.#defers(kind) && !this.#records.isTombstone(number);
  }

  #addMember(number: number): void {
    this.#members.add(number);
    // In a load in key order, index each member at once. That is a cheap append, but only while no
    // earlier member is waiting to be indexed.
    if (this.#store.loadOrder === "key") this.#members.ordered();
  }

  #target(number: number): void {
    const records = this.#records;
    this.#isScored = records.memberKind(number) === SCORED_KIND;
    if (this.#isScored) scoreProbe.setOf(records.body(number), records.keyBytes(number));
    else this.#store.setProbeOf(number);
  }

  #idIn(number: number): string {
    return (storedValueIn(this.#records.body(number)) as string).slice(0, ID_LENGTH);
  }

  #compareOwner(number: number, from: number): number {
    const { bytes, bodyStart } = this.#records.body(number);
    const start = valueStartAt(bytes, bodyStart);
    for (let at = from; at < ID_LENGTH; at++) {
      const order = (bytes[start + at] as number) - this.#ownerTarget.charCodeAt(at);
      if (order !== 0) return difference(order, at);
    }
    return 0;
  }

  #compareMember(number: number, from: number): number {
    if (!this.#isScored) return this.#store.compareKey(number, from);
    return scoreProbe.compare(this.#records.body(number), this.#records.keyBytes(number), from);
  }
}
