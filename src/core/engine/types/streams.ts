/** Streams: a member's name is its ID. The last ID is in the metadata, so it outlives its entry. */

import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { GROUP_TAG } from "../../entries/collections/group-records.ts";
import { type CollectionMember, prefixOf } from "../../entries/collections/member-entry.ts";
import {
  compareIds,
  idOfName,
  joinFields,
  nameOfId,
  nextId,
  parseHistory,
  type StreamEntry,
  type StreamHistory,
  type StreamId,
  splitFields,
} from "../../entries/collections/stream-entry.ts";
import { AFTER_ALL } from "../../entries/store/collection-index.ts";
import type { View } from "../view.ts";
import { Collection, range } from "./collection.ts";

/** Which entries a trim keeps: the newest `maxLength`, or those from `minId` on. */
export type Retention = { readonly maxLength: number } | { readonly minId: StreamId };

/** A trim with `~` copies the remaining entries only if it removes more than this. */
const DROPPED_MAX = 10_000;

export class Stream extends Collection {
  #parsed: StreamHistory | undefined;

  constructor(view: View, key: string, type: CollectionType = "stream") {
    super(view, key, type);
  }

  get history(): StreamHistory {
    const { extra } = this;
    if (typeof extra !== "string") return extra;
    this.#parsed ??= parseHistory(extra, this.size);
    return this.#parsed;
  }

  get lastId(): StreamId {
    return this.history.lastId;
  }

  /** Changes the stream's last ID or counters, and creates the stream if it is absent. */
  update(change: Partial<StreamHistory>): void {
    this.extra = { ...this.history, ...change };
    this.touch();
  }

  get firstId(): StreamId | undefined {
    return this.length === 0 ? undefined : idOfName(this.at(0, false).name);
  }

  /** The ID of the newest entry. It is below the last ID after XDEL or XSETID. */
  get topId(): StreamId | undefined {
    const { length } = this;
    return length === 0 ? undefined : idOfName(this.at(length - 1, false).name);
  }

  /** The ID for an entry added now, even if the clock is behind. Undefined if none is left. */
  idAt(timeOfDayMs: number): StreamId | undefined {
    const { lastId } = this;
    const id = { ms: String(timeOfDayMs), sequence: "0" };
    return compareIds(id, lastId) > 0 ? id : nextId(lastId);
  }

  /** The entry's ID must be greater than the last one. */
  append({ id, fields }: StreamEntry): void {
    const { entriesAdded, maxDeletedId } = this.history;
    this.extra = { lastId: id, entriesAdded: entriesAdded + 1, maxDeletedId };
    this.addAt("last", nameOfId(id), joinFields(fields));
    this.touch();
  }

  /** Returns true if the entry existed. */
  deleteEntry(id: StreamId): boolean {
    const { maxDeletedId } = this.history;
    const existed = this.delete(nameOfId(id));
    if (existed && compareIds(id, maxDeletedId) > 0) this.update({ maxDeletedId: id });
    return existed;
  }

  entry(id: StreamId): StreamEntry | undefined {
    const value = this.get(nameOfId(id));
    return value === undefined ? undefined : { id, fields: splitFields(value) };
  }

  entriesAfter(id: StreamId, count: number): StreamEntry[] {
    if (compareIds(id, this.lastId) >= 0) return [];
    const start = this.countBelow(id, true);
    return this.entries(start, Math.min(this.length, start + count));
  }

  /**
   * Returns how many entries were ever added up to this ID, or undefined if that is unknown. It can
   * be known only for the stream's first and last IDs.
   */
  countAddedUpTo(id: StreamId): number | undefined {
    const { lastId, entriesAdded, maxDeletedId } = this.history;
    if (compareIds(id, maxDeletedId) < 0) return undefined;
    if (compareIds(id, lastId) === 0) return entriesAdded;
    const isFirst = compareIds(id, this.firstId ?? lastId) === 0;
    return isFirst && compareIds(id, maxDeletedId) > 0 ? entriesAdded - this.size + 1 : undefined;
  }

  /**
   * Like `rank`, among the records of consumer groups, consumers and pending entries. Those records
   * count toward neither `size` nor `length`.
   */
  recordRank(name: string): number {
    return this.#records?.rank(prefixOf(this.id) + name) ?? 0;
  }

  recordAt(rank: number): CollectionMember {
    return this.held(this.#records?.at(rank) as CollectionMember);
  }

  get #records() {
    return this.id === "" ? undefined : this.view.types.orderOf(prefixOf(this.id) + GROUP_TAG);
  }

  /** Replaces the entries, and keeps the consumer groups. */
  override replace(members: Iterable<CollectionMember>): void {
    const length = this.#records?.size ?? 0;
    this.view.work.expectReads(length);
    super.replace([...members, ...Array.from({ length }, (_, rank) => this.recordAt(rank))]);
  }

  /** How many group records have names that start like this. */
  countRecords(start: string): number {
    return this.recordRank(start + AFTER_ALL) - this.recordRank(start);
  }

  /**
   * Yields the group records whose names begin with the prefix `start`, and strips that prefix. It
   * begins `skip` records after the name `start + from`. A write invalidates the generator.
   */
  *records(start: string, from = "", skip = 0): Generator<CollectionMember> {
    const end = this.recordRank(start + AFTER_ALL);
    for (let rank = this.recordRank(start + from) + skip; rank < end; rank++) {
      const { name, value } = this.recordAt(rank);
      yield { name: name.slice(start.length), value };
    }
  }

  /** How many entries have a smaller ID, or with `orEqual`, no greater one. */
  countBelow(id: StreamId, orEqual: boolean): number {
    return this.rank(nameOfId(id) + (orEqual ? AFTER_ALL : ""));
  }

  /** Returns the entries from rank `start` to below `end`. */
  entries(start: number, end: number): StreamEntry[] {
    return this.slice(start, end).map(({ name, value }) => ({
      id: idOfName(name),
      fields: splitFields(value),
    }));
  }

  /** Removes the oldest entries, and returns how many. */
  trim(retention: Retention): number {
    const excess = this.#excess(retention);
    if (excess > 0) this.deleteSlice(0, excess, this.#records?.size);
    return excess;
  }

  /**
   * Like `trim`, but removes at most `limit` entries, and keeps a chunk that would lose only some
   * of its entries. It stops once it has used the fraction `share` of the request's limits.
   * Exceeding the limits would get the whole trim refused, and the stream would keep growing.
   */
  trimPartly(retention: Retention, limit: number, share = 1): number {
    const due =
      "maxLength" in retention ? this.size - retention.maxLength : this.#excess(retention);
    if (due <= 0) return 0;
    if (due <= limit && due > DROPPED_MAX) {
      const rest = { ranks: [[due, this.length] as const], records: this.#records?.size ?? 0 };
      if (this.copies(rest, false)) return this.trim(retention);
    }
    const count = this.dropFirst(Math.min(due, limit), share);
    if (count === 0 || due < limit || this.view.work.removalsLeft(share) <= 0) return count;
    // Remove the remainder, so that exactly `limit` entries are gone. Redis does the same if the
    // limit is a multiple of 100, the number of entries in one of its chunks.
    this.deleteAt(range(0, limit - count));
    return limit;
  }

  #excess(retention: Retention): number {
    if ("minId" in retention) return this.countBelow(retention.minId, false);
    // Check `size` first. Unlike `length`, it needs no index search, so short streams stay cheap.
    return this.size <= retention.maxLength ? 0 : Math.max(0, this.length - retention.maxLength);
  }
}
