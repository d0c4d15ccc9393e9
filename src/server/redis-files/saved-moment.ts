/**
 * Reads a moment of a replica as RedisRecords, for an RDB file. It walks the replica by record
 * number, which needs no index, and so copies only the entries that change ahead of that walk.
 */
import {
  type CollectionMember,
  idOfMember,
  sortKeyOf,
} from "#core/entries/collections/member-entry.ts";
import { parseMetadata, TTL_TAG } from "#core/entries/collections/metadata.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { isTombstone } from "#core/entries/formats/packed-entry.ts";
import { hasMetadata } from "#core/entries/formats/value.ts";
import { isInternal, isLibraryKey } from "#core/entries/keys/internal-keys.ts";
import { Moment } from "#core/entries/moments/moment.ts";
import type { Replica } from "#core/entries/replica.ts";
import { CollectionIndex } from "#core/entries/store/collection-index.ts";
import { ExpiryIndex } from "#core/entries/store/expiry-index.ts";
import type { CollectionShape } from "./rdb/write-collection.ts";
import type { RedisRecord, UnsupportedRecord } from "./records.ts";
import { storedRecords } from "./stored-records.ts";

const PAGE = { members: 256, bytes: 128 * 1024 };

/** A record, or undefined where the consumer may pause. */
type Step = Exclude<RedisRecord, UnsupportedRecord> | undefined;

export class SavedMoment extends Moment {
  /** The size and other totals of the collection whose parts are being yielded. */
  shape: CollectionShape | undefined;
  /**
   * Whether any hash field has a TTL. A hash's own TTL flag is not enough: it stays after the last
   * TTL has gone, and would raise the RDB version needlessly.
   */
  readonly #hasFieldTtls: boolean;
  readonly #originMs: number;
  readonly #keptCollections = new CollectionIndex(this.kept, new ExpiryIndex());
  /** Ends the ban on renumbering records, which would make the walk miss some. */
  #releaseNumbers: (() => void) | undefined = this.live.keepNumbers();
  #room: Replica["saveBudget"];
  /** The number of the store's record that the walk has reached. */
  #number = 0;
  /**
   * The ID of the collection being yielded. `#doneIds` has the IDs of the unpacked collections that
   * have been yielded in full.
   */
  #id = "";
  readonly #doneIds = new Set<string>();

  constructor(replica: Replica, originMs: number) {
    super(replica);
    this.#hasFieldTtls = replica.hasExpiringFields;
    this.#originMs = originMs;
  }

  /**
   * Pauses the background deletion of flushed keys and orphaned members whenever `keptBytes`
   * exceeds `bytes`. This applies until all records are read. Only one moment at a time may call
   * it, and only if no client controls how fast the moment is read.
   */
  holdReclaimingAbove(bytes: number): void {
    this.replica.saveBudget = this.#room = () => bytes - this.keptBytes;
  }

  override [Symbol.dispose](): void {
    super[Symbol.dispose]();
    this.#releaseReclaiming();
    this.#releaseNumbers?.();
    this.#releaseNumbers = undefined;
  }

  /** Yields every key and library once. */
  *records(): Generator<Step> {
    const { live, kept } = this;
    const { records, highest } = live;
    while (++this.#number <= highest) {
      const isKey = live.has(this.#number) && records.memberKind(this.#number) === 0;
      const entry = isKey ? records.entry(this.#number) : undefined;
      if (entry !== undefined && this.shows(entry)) yield* this.#recordsOf(entry);
      else yield;
    }
    this.#number = Number.POSITIVE_INFINITY;
    for (let number = 1, last = kept.highest; number <= last; number++) {
      if (kept.records.memberKind(number) === 0) yield* this.#recordsOf(kept.records.entry(number));
      yield;
    }
    this.#releaseReclaiming();
  }

  #releaseReclaiming(): void {
    if (this.replica.saveBudget === this.#room) this.replica.saveBudget = undefined;
  }

  #recordsOf(entry: Entry): Iterable<Step> {
    const { key, type, value } = entry;
    if (value === undefined) return PAUSE;
    if (isInternal(key)) return isLibraryKey(key) ? [{ kind: "library", source: value }] : PAUSE;
    const records = storedRecords(this, entry, this.#originMs);
    return hasMetadata(type) ? this.#withMembers(value, records) : records;
  }

  *#withMembers(metadata: string, records: Iterable<Step>): Generator<Step> {
    const { id, size, bytes, extra, isPacked } = parseMetadata(metadata);
    this.#id = id;
    this.shape = { size, bytes, hasFieldTtls: this.#hasFieldTtls && extra === TTL_TAG };
    yield* records;
    if (!isPacked) this.#doneIds.add(id);
  }

  /**
   * Yields the members whose sort key is at least `from` and less than `to`, merged from the
   * replica and the copies.
   */
  *membersBetween(from: string, to: string): Generator<CollectionMember | undefined> {
    const isShown = (key: string) => this.shows(this.live.records.packed(this.live.find(key)));
    for (let start = from; start < to;) {
      const live = pageOf(this.replica.collections, start, to, isShown);
      const kept = pageOf(this.#keptCollections, start, live.end, () => true);
      const members = live.members.filter(({ sortKey }) => sortKey < kept.end).concat(kept.members);
      if (kept.members.length > 0) members.sort((a, b) => (a.sortKey < b.sortKey ? -1 : 1));
      for (const { member } of members) yield member;
      if (members.length === 0 && kept.end < to) yield;
      start = kept.end;
    }
  }

  /**
   * The walk needs the keys ahead of it. It needs no members of collections that it has yielded
   * already, or that were deleted before the moment.
   */
  protected override copyOf(entry: Entry, number: number): Entry | undefined {
    if (isTombstone(entry)) return undefined;
    if (this.live.records.memberKind(number) === 0)
      return number > this.#number ? entry : undefined;
    const id = idOfMember(entry.key);
    if (this.#doneIds.has(id)) return undefined;
    const isOwned = this.replica.collections.isOwned(id) || this.#keptCollections.isOwned(id);
    return isOwned || id === this.#id ? entry : undefined;
  }

  protected override keep(copy: Entry): number | undefined {
    const number = super.keep(copy);
    if (number !== undefined) this.#keptCollections.add(number);
    return number;
  }
}

/** Reads a page of members. Returns those that `isShown` accepts, and the sort key of its end. */
function pageOf(
  index: CollectionIndex,
  from: string,
  to: string,
  isShown: (key: string) => boolean,
) {
  const [first, last] = [index.rank(from), index.rank(to)];
  const members: { sortKey: string; member: CollectionMember }[] = [];
  for (let rank = first, bytes = 0; rank < last; rank++) {
    const key = index.keyAt(rank);
    const member = index.memberAt(rank);
    const sortKey = sortKeyOf(key, member);
    if (rank - first === PAGE.members || bytes > PAGE.bytes) return { members, end: sortKey };
    bytes += member.name.length + member.value.length;
    if (isShown(key)) members.push({ sortKey, member });
  }
  return { members, end: to };
}

const PAUSE = [undefined];
