/**
 * A point-in-time view of a replica, which is read while clients keep writing. It has the entries
 * up to the sequence number at its creation. An entry that is overwritten or deleted before the
 * walk reaches it is copied to a second replica, `#kept`.
 */
import {
  type CollectionMember,
  idOfMember,
  isMemberKey,
  sortKeyOf,
} from "#core/entries/collections/member-entry.ts";
import { parseMetadata, TTL_TAG } from "#core/entries/collections/metadata.ts";
import type { FlushMarks } from "#core/entries/flush-marks.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { hasMetadata } from "#core/entries/formats/value.ts";
import { isInternal, isLibraryKey } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import type { CollectionShape } from "./rdb/write-collection.ts";
import type { RedisRecord, UnsupportedRecord } from "./records.ts";
import { storedRecords } from "./stored-records.ts";

const PAGE = { members: 256, bytes: 128 * 1024 };

/** A record, or undefined where the consumer may pause. */
type Step = Exclude<RedisRecord, UnsupportedRecord> | undefined;

export class Snapshot implements Disposable {
  /** The size and other totals of the collection whose parts are being yielded. */
  shape: CollectionShape | undefined;
  /**
   * Whether any hash field has a TTL. A hash's own TTL flag is not enough: it stays after the last
   * TTL has gone, and would raise the RDB version needlessly.
   */
  readonly #hasFieldTtls: boolean;
  readonly #live: Replica;
  readonly #kept = new Replica();
  readonly #listening: ReturnType<Replica["listen"]>;
  readonly #sequence: number;
  readonly #flushMarks: FlushMarks | undefined;
  readonly #originMs: number;
  /**
   * Replaced entries that wait to be copied to `#kept`. They can't be copied at once, because no
   * entry store may be used while another is in the middle of a write.
   */
  #replaced: Entry[] = [];
  #room: Replica["snapshotBudget"];
  /** The number of the store's record that the walk has reached. */
  #number = 0;
  /**
   * The ID of the collection being yielded. `#doneIds` has the IDs of the unpacked collections that
   * have been yielded in full.
   */
  #id = "";
  readonly #doneIds = new Set<string>();

  constructor(replica: Replica, originMs: number) {
    this.#hasFieldTtls = replica.hasExpiringFields;
    this.#live = replica;
    this.#sequence = replica.newest;
    this.#flushMarks = replica.flushMarks;
    this.#originMs = originMs;
    this.#listening = replica.listen({
      changed: (number, entry, how) => {
        if (how === "add" || !this.#belongs(entry)) return;
        if (!isMemberKey(entry.key) && number <= this.#number) return;
        this.#replaced.push(entry);
      },
    });
  }

  /** The memory of the replaced entries that the snapshot keeps. Do not read it during a write. */
  get keptBytes(): number {
    // Process the queue first, which drops the deleted members that the snapshot does not need.
    this.#keepReplaced();
    return this.#kept.bytes;
  }

  /**
   * Pauses the background deletion of flushed keys and orphaned members whenever `keptBytes`
   * exceeds `bytes`. This applies until all records are read. Only one snapshot at a time may call
   * it, and only if no client controls how fast the snapshot is read.
   */
  holdReclaimingAbove(bytes: number): void {
    this.#live.snapshotBudget = this.#room = () => bytes - this.keptBytes;
  }

  [Symbol.dispose](): void {
    this.#releaseReclaiming();
    this.#listening.end();
  }

  /** Yields every key and library once. */
  *records(): Generator<Step> {
    const { store } = this.#listening;
    const { records, highest } = store;
    while (++this.#number <= highest) {
      this.#keepReplaced();
      const isKey = store.has(this.#number) && records.memberKind(this.#number) === 0;
      if (isKey) yield* this.#recordsOf(records.entry(this.#number));
      else yield;
    }
    this.#number = Number.POSITIVE_INFINITY;
    this.#keepReplaced();
    for (const entry of this.#kept.all()) {
      yield* this.#recordsOf(entry);
      yield;
    }
    this.#releaseReclaiming();
  }

  #releaseReclaiming(): void {
    if (this.#live.snapshotBudget === this.#room) this.#live.snapshotBudget = undefined;
  }

  #belongs(entry: Entry): boolean {
    const { value, sequence } = entry;
    return value !== undefined && sequence <= this.#sequence && !this.#flushMarks?.hides(entry);
  }

  #recordsOf(entry: Entry): Iterable<Step> {
    if (!this.#belongs(entry)) return PAUSE;
    const { key, type, value = "" } = entry;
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

  /** Looks up a chunk of a large string, as it was when the snapshot began. */
  get(key: string): Entry | undefined {
    this.#keepReplaced();
    return this.#kept.get(key) ?? this.#live.get(key);
  }

  /**
   * Yields the members whose sort key is at least `from` and less than `to`, merged from the live
   * replica and `#kept`.
   */
  *membersBetween(from: string, to: string): Generator<CollectionMember | undefined> {
    for (let start = from; start < to;) {
      this.#keepReplaced();
      const live = this.#page(this.#live, start, to);
      const kept = this.#page(this.#kept, start, live.end);
      const members = live.members.filter(({ sortKey }) => sortKey < kept.end).concat(kept.members);
      if (kept.members.length > 0) members.sort((a, b) => (a.sortKey < b.sortKey ? -1 : 1));
      for (const { member } of members) yield member;
      if (members.length === 0 && kept.end < to) yield;
      start = kept.end;
    }
  }

  /**
   * Reads a page of entries. Returns those of its members that belong to the snapshot, and the sort
   * key at which the page ends.
   */
  #page(replica: Replica, start: string, to: string) {
    const { collections } = replica;
    const [first, last] = [collections.rank(start), collections.rank(to)];
    const members: { sortKey: string; member: CollectionMember }[] = [];
    for (let rank = first, bytes = 0; rank < last; rank++) {
      const key = collections.keyAt(rank);
      const member = collections.memberAt(rank);
      const sortKey = sortKeyOf(key, member);
      if (rank - first === PAGE.members || bytes > PAGE.bytes) return { members, end: sortKey };
      bytes += member.name.length + member.value.length;
      if (replica.sequenceOf(key) <= this.#sequence) members.push({ sortKey, member });
    }
    return { members, end: to };
  }

  /**
   * Moves the replaced entries to `#kept`. It drops the members of collections that have been
   * yielded already, or were deleted before the snapshot began.
   */
  #keepReplaced(): void {
    const replaced = this.#replaced;
    if (replaced.length === 0) return;
    this.#replaced = [];
    for (const entry of replaced) if (!isMemberKey(entry.key)) this.#kept.replace(entry);
    const isNeeded = (id: string) =>
      !this.#doneIds.has(id) &&
      (id === this.#id || this.#live.collections.isOwned(id) || this.#kept.collections.isOwned(id));
    for (const entry of replaced) {
      if (isMemberKey(entry.key) && isNeeded(idOfMember(entry.key))) this.#kept.replace(entry);
    }
  }
}

const PAUSE = [undefined];
