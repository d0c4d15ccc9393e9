/**
 * A replica as it was at one moment, while clients go on writing. An entry belongs to that moment
 * if its sequence number is no higher than the newest one then. Each such entry is either still in
 * the replica, or was copied to a second one when it was replaced before its turn.
 */
import {
  type CollectionMember,
  idOfMember,
  isMemberKey,
  sortKeyOf,
} from "#core/entries/collections/member-entry.ts";
import { parseMetadata, TTL_MARK } from "#core/entries/collections/metadata.ts";
import type { FlushMarks } from "#core/entries/flush-marks.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { hasMetadata } from "#core/entries/formats/value.ts";
import { isInternal, isLibraryKey } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import type { CollectionShape } from "./rdb/write-collection.ts";
import type { RedisRecord, UnsupportedRecord } from "./records.ts";
import { storedRecords } from "./stored-records.ts";

const PAGE = { members: 256, bytes: 128 * 1024 };

/** Undefined is a chance to pause. */
type Step = Exclude<RedisRecord, UnsupportedRecord> | undefined;

export class Snapshot implements Disposable {
  /** That of the collection whose parts are being yielded. */
  shape: CollectionShape | undefined;
  /** A hash keeps its mark after its last TTL has gone, which must not raise the RDB version. */
  readonly #hasFieldTtls: boolean;
  readonly #live: Replica;
  readonly #kept = new Replica();
  readonly #listening: ReturnType<Replica["listen"]>;
  readonly #sequence: number;
  readonly #flushMarks: FlushMarks | undefined;
  readonly #originMs: number;
  /** They wait here, because no store may be used while another is in the middle of a write. */
  #replaced: Entry[] = [];
  #room: Replica["saveRoom"];
  /** The record that the walk has reached. */
  #number = 0;
  /** The ID of the collection that is being yielded, and of the large ones that are done. */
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

  /** Don't read this during a write. */
  get keptBytes(): number {
    // The members that the cleanup deletes are often not needed.
    this.#keepReplaced();
    return this.#kept.bytes;
  }

  /**
   * Makes the sweep and the cleanup wait while more than this is kept, until all records are read.
   * Only one snapshot may do so, and only if no client decides how fast it is read.
   */
  holdReclaimingAbove(bytes: number): void {
    this.#live.saveRoom = this.#room = () => bytes - this.keptBytes;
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
    if (this.#live.saveRoom === this.#room) this.#live.saveRoom = undefined;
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
    this.shape = { size, bytes, hasFieldTtls: this.#hasFieldTtls && extra === TTL_MARK };
    yield* records;
    if (!isPacked) this.#doneIds.add(id);
  }

  /** For the chunks of a string. */
  get(key: string): Entry | undefined {
    this.#keepReplaced();
    return this.#kept.get(key) ?? this.#live.get(key);
  }

  /** The members with sort keys from `from` to below `to`, merged from both replicas. */
  *membersBetween(from: string, to: string): Generator<CollectionMember | undefined> {
    for (let start = from; start < to; ) {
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

  /** Those that belong among the next entries, and the sort key at which the next page starts. */
  #page(replica: Replica, start: string, to: string) {
    const { collections } = replica;
    const [first, last] = [collections.rank(start), collections.rank(to)];
    const members: { sortKey: string; member: CollectionMember }[] = [];
    for (let rank = first, bytes = 0; rank < last; rank++) {
      const [key, member] = [collections.keyAt(rank), collections.memberAt(rank)];
      const sortKey = sortKeyOf(key, member);
      if (rank - first === PAGE.members || bytes > PAGE.bytes) return { members, end: sortKey };
      bytes += member.name.length + member.value.length;
      if (replica.sequenceOf(key) <= this.#sequence) members.push({ sortKey, member });
    }
    return { members, end: to };
  }

  /** Members are dropped if their collection is done, or was deleted before the snapshot. */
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
