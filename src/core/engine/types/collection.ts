/**
 * What all types have in common: named members with values, in an order. A command opens a
 * collection, uses it, and does not keep it. An absent key opens as an empty collection, which its
 * first member creates.
 *
 * Every change also writes the collection's key. So a request that has waited for that key sees
 * only committed members, and WATCH and watchers notice the change.
 */

import { invariant } from "#base/invariant.ts";
import {
  COLLECTION_TYPES,
  type CollectionType,
  hasIds,
  hasPositions,
  hasScores,
} from "#base/keyspace/collection-types.ts";
import {
  type CollectionMember,
  type End,
  type MemberHeader,
  NAME_HASH_LENGTH,
  PREFIX_LENGTH,
  prefixOf,
  valueLengthOf,
} from "../../entries/collections/member-entry.ts";
import {
  type Extra,
  fromDigits,
  type Metadata,
  TTL_TAG,
  toDigits,
} from "../../entries/collections/metadata.ts";
import {
  PackedMembers,
  type PackedOrder,
  TIME_BYTES,
} from "../../entries/collections/packed-members.ts";
import { fromSortable } from "../../entries/collections/sortable.ts";
import { DecodedMetadata } from "../collections/decoded-metadata.ts";
import { type View, wrongType } from "../view.ts";
import { LOOKUP_COST } from "../work.ts";
import { ChunkedMembers } from "./chunked-members.ts";
import { COPIED_ABOVE, copiesRest, type Rest } from "./copy-rest.ts";
import { packedFrom } from "./packed-scans.ts";
import { type Search, SeparateMembers } from "./separate-members.ts";

/** A page of a scan. `cursor` is 0 on the last one. */
export interface MemberPage {
  readonly members: readonly CollectionMember[];
  readonly cursor: number;
}

type Form = PackedMembers | SeparateMembers | ChunkedMembers;

/** What follows from a type's descriptor. A command looks it up once. */
interface Traits {
  readonly order: PackedOrder;
  /** Whether the large form has chunks. */
  readonly isChunked: boolean;
  readonly isStream: boolean;
}

const TRAITS = new Map<CollectionType, Traits>(
  COLLECTION_TYPES.map((type) => {
    const isStream = hasIds(type);
    const isChunked = isStream || hasPositions(type);
    return [type, { order: packedOrderOf(type), isChunked, isStream }];
  }),
);

export class Collection {
  readonly key: string;
  readonly type: CollectionType;
  readonly view: View;
  readonly #traits: Traits;
  /** The collection's ID. Empty until the collection is created. */
  #id = "";
  /**
   * The members. A collection that has outgrown the packed form is not packed again until it is
   * replaced.
   */
  #members: Form = ABSENT;
  #extra: Extra = "";
  /** No packed field expires before this time. Undefined if none has a TTL. */
  #earliestMs: number | undefined;
  #exists = false;
  readonly #expiresAtMs: number | undefined;

  /**
   * Throws `wrong_type` if the key holds anything else. A command must not open a key twice if it
   * writes to it.
   */
  constructor(view: View, key: string, type: CollectionType) {
    this.key = key;
    this.type = type;
    this.view = view;
    this.#traits = TRAITS.get(type) as Traits;
    const item = view.live(view.header(key));
    if (item === undefined) return;
    if (item.type !== type) throw wrongType(key);
    const metadata = DecodedMetadata.of(item);
    const { id, size, bytes, extra, isPacked, earliestMs } = metadata;
    this.#id = id;
    this.#exists = true;
    this.#members = isPacked
      ? new PackedMembers(extra as string, size, bytes, this.#traits.order)
      : this.#largeForm(metadata);
    if (!isPacked) this.#extra = extra;
    else if (earliestMs !== undefined) this.#extra = TTL_TAG;
    this.#earliestMs = earliestMs;
    this.#expiresAtMs = item.expiresAtMs;
  }

  get id(): string {
    return this.#id;
  }

  /** Whether the key exists. Only a stream can exist without members. */
  get exists(): boolean {
    return this.#exists;
  }

  /** The number of members according to the metadata, which is quicker than `length`. */
  get size(): number {
    return this.#members.size;
  }

  /**
   * The actual number of members, and so the bound on the ranks for `at`. It differs from `size`
   * only after a failover that lost writes, which can happen with a write quorum of 0. In that
   * case, the command corrects `size`.
   */
  get length(): number {
    const members = this.#members;
    return members instanceof PackedMembers ? members.size : members.count();
  }

  get isPacked(): boolean {
    return this.#members instanceof PackedMembers;
  }

  protected get packed(): PackedMembers | undefined {
    return this.#members instanceof PackedMembers ? this.#members : undefined;
  }

  protected get chunks(): ChunkedMembers | undefined {
    return this.#members instanceof ChunkedMembers ? this.#members : undefined;
  }

  /** The type's own data in the metadata, such as a stream's last ID. The next write stores it. */
  protected get extra(): Extra {
    return this.#extra;
  }

  protected set extra(extra: Extra) {
    this.#extra = extra;
  }

  /** Writes the key, whether or not a member has changed. That creates an absent stream. */
  touch(): void {
    this.#save();
  }

  get(name: string): string | undefined {
    const value = this.#members.get(name);
    if (this.#members instanceof PackedMembers && this.#exists) {
      this.view.types.countRead(this.#id, value === undefined ? undefined : { name, value });
    }
    return value;
  }

  /** Like `get`, but a value that has its own entry is not copied. */
  header(name: string): MemberHeader | undefined {
    const member = this.#members.header(name);
    if (this.#members instanceof PackedMembers && this.#exists)
      this.view.types.countRead(this.#id, member);
    return member;
  }

  lengthOf(name: string): number | undefined {
    const member = this.header(name);
    return member && valueLengthOf(member);
  }

  /** Returns true if the member is new. Only a hash's field can have an expiry time. */
  set(name: string, value: string, expiresAtMs?: number): boolean {
    if (expiresAtMs !== undefined) this.#noteExpiry(expiresAtMs);
    if (this.#id === "") this.#create();
    const isNew =
      this.#members.set(name, value, expiresAtMs) ?? this.#unpack().set(name, value, expiresAtMs);
    this.#changed(name, value);
    return isNew;
  }

  #noteExpiry(expiresAtMs: number): void {
    this.#extra = TTL_TAG;
    this.#earliestMs = Math.min(expiresAtMs, this.#earliestMs ?? Infinity);
    this.view.work.writtenBytes += TIME_BYTES;
  }

  /**
   * Like `set`, for a member of a list or stream that sorts before or after all others. The caller
   * must `touch` the key after its last member.
   */
  protected addAt(end: End, name: string, value: string): void {
    if (this.#id === "") this.#create();
    if (!this.#members.add(end, name, value)) this.#unpack().add(end, name, value);
    this.#count(name, value);
  }

  /**
   * Gives a packed hash's field this expiry time, and moves it to its place by that time. Unlike a
   * write of the field, this can't exceed the limits for packing.
   */
  protected move(name: string, expiresAtMs: number | undefined): void {
    if (expiresAtMs !== undefined) this.#noteExpiry(expiresAtMs);
    (this.#members as PackedMembers).move(name, expiresAtMs);
    this.#changed(name, "");
  }

  /** Sets a hash's names and values, which alternate from `start` on. Returns how many are new. */
  setPairs(pairs: readonly string[], start: number): number {
    if (this.#id === "") this.#create();
    let added = 0;
    for (let at = start; at < pairs.length;) {
      const packed = this.#extra === "" ? this.packed : undefined;
      const { size } = this;
      const end = packed?.setInOrder(pairs, at) ?? at;
      if (end === at) {
        if (this.set(pairs[at] as string, pairs[at + 1] as string)) added += 1;
        at += 2;
        continue;
      }
      added += this.size - size;
      for (; at < end; at += 2) this.#count(pairs[at] as string, pairs[at + 1] as string);
      this.#save();
    }
    return added;
  }

  /**
   * Returns true if the member existed. Deleting the last member also deletes the key, except in a
   * stream. `known` saves reading a member again that was just read with its value.
   */
  delete(name: string, known?: MemberHeader): boolean {
    const existed = this.#members.delete(name, known);
    if (existed) this.#changed(name, undefined);
    return existed;
  }

  /** Like `delete` for members that exist, but it writes the metadata only once. */
  protected deleteAll(members: readonly CollectionMember[]): void {
    for (const { name } of members) this.#members.delete(name);
    if (members.length > 0) this.#save();
  }

  /**
   * How many members sort before this position. A position is a name in a list or stream, and a
   * score followed by a name in a sorted set. It may be incomplete, or end with AFTER_ALL.
   */
  rank(position: string): number {
    return this.#members.rank(position);
  }

  /**
   * The member with this rank, from 0 to `length` − 1. Without `values`, its value may be empty.
   */
  at(rank: number, values = true): CollectionMember {
    return this.held(this.#members.at(rank, values));
  }

  /** Returns a reader of expiry times by rank. It is valid until the collection changes. */
  protected expiries(): { expiryAt(rank: number): number | undefined } {
    const members = this.#members;
    if (members instanceof SeparateMembers) return members.order;
    return { expiryAt: (rank) => members.at(rank, false).expiresAtMs };
  }

  /** Like `expiries`, for a sorted set's scores. The caller counts them as examined. */
  scores(): { scoreAt(rank: number): number } {
    const members = this.#members;
    if (members instanceof SeparateMembers) return members.order;
    return { scoreAt: (rank) => fromSortable(members.at(rank, true).value) };
  }

  /**
   * One step of a search for a value. Returns 0 if the member at `rank` has the value, and
   * otherwise how many members the search can skip.
   */
  protected passed(rank: number, search: Search, limit: number): number {
    const members = this.#members;
    if (!(members instanceof PackedMembers)) return members.passed(rank, search, limit);
    this.view.work.examined(LOOKUP_COST);
    return Number(members.at(rank).value !== search.value);
  }

  protected held(member: CollectionMember): CollectionMember {
    this.view.work.membersHeld += 1;
    this.view.types.countRead(this.#id, member);
    return member;
  }

  /** The members from rank `start` up to but not including `end`. */
  slice(start = 0, end = this.length, values = true): CollectionMember[] {
    this.view.work.expectReads(end - start);
    const members: CollectionMember[] = [];
    for (let rank = start; rank < end; rank++) members.push(this.at(rank, values));
    return members;
  }

  /** Removes the members with these ascending ranks. */
  deleteAt(ranks: readonly number[]): void {
    this.view.work.expectReads(ranks.length);
    const { chunks } = this;
    if (chunks !== undefined && ranks.length > 0) {
      this.view.work.unheld(() => chunks.deleteAt(ranks));
      this.#save();
    } else for (const one of ranks.map((rank) => this.at(rank))) this.delete(one.name, one);
  }

  /**
   * Removes the members of `slice(start, end)`. If it is less work, rebuilds the collection from
   * the remaining members instead.
   */
  deleteSlice(start: number, end: number, records = 0): void {
    const { length } = this;
    const [before, after] = [[0, start] as const, [end, length] as const];
    if (this.copies({ ranks: [before, after], records })) {
      this.replace([...this.slice(0, start), ...this.slice(end, length)]);
    } else this.deleteAt(range(start, end));
  }

  /** Like `deleteSlice`, for the members on both sides of this slice. */
  keepSlice(start: number, end: number): void {
    const { length } = this;
    if (this.copies({ ranks: [[start, end]], records: 0 })) {
      this.replace(this.slice(start, end));
    } else this.deleteAt([...range(0, start), ...range(end, length)]);
  }

  protected copies(rest: Rest, isExact = true): boolean {
    return copiesRest(this.view.work, this.#members, rest, isExact);
  }

  /**
   * Removes up to `count` of an existing stream's oldest entries, in whole chunks, and returns how
   * many.
   */
  protected dropFirst(count: number, share: number): number {
    const chunks = this.#members as ChunkedMembers;
    const dropped = this.view.work.unheld(() => chunks.dropParts(count, share), Infinity);
    if (dropped > 0) this.#save();
    return dropped;
  }

  /** Removes up to `count` members at one end, and returns them from that end inward. */
  take(end: End, count: number): CollectionMember[] {
    const { length } = this;
    const taken = Math.min(count, length);
    const start = end === "first" ? 0 : length - taken;
    const members = this.slice(start, start + taken);
    const singlyMax = taken === length ? COPIED_ABOVE : Math.max(TAKEN_SINGLY_MAX, length / 2);
    if (taken > singlyMax) this.deleteSlice(start, start + taken);
    else if (this.chunks !== undefined) this.deleteAt(range(start, start + taken));
    else for (const member of members) this.delete(member.name, member);
    return end === "first" ? members : members.reverse();
  }

  /**
   * Replaces all members, and keeps the key's TTL. The new names must be distinct. The old members
   * are removed in the background.
   */
  replace(members: Iterable<CollectionMember>): void {
    this.#id = "";
    this.#members = ABSENT;
    for (const member of members) {
      const { name, value, expiresAtMs } = member;
      const form = this.#members as Form;
      if (form instanceof SeparateMembers && expiresAtMs === undefined) form.insert(member);
      else this.set(name, value, expiresAtMs);
    }
    if (this.#exists) this.#save();
  }

  /**
   * Returns a page of about `count` members, starting at the name hash `cursor`. A member that
   * exists throughout a scan appears on one of the pages. `startOf` rounds a name hash down to the
   * nearest name hash at which a page may start. Lists and streams can't be scanned.
   */
  scan(cursor: number, count: number, startOf = (nameHash: number) => nameHash): MemberPage {
    if (this.#id === "") return { members: [], cursor: 0 };
    const prefix = prefixOf(this.#id);
    const members = this.#members;
    if (members instanceof SeparateMembers) {
      const ahead = this.view.listing.from(prefix, prefix + toDigits(cursor, NAME_HASH_LENGTH));
      const { items, next } = pageByNameHash(ahead, nameHashIn, { count, startOf });
      return { members: items.flatMap((key) => members.read(key) ?? []), cursor: next };
    }
    const ahead = packedFrom(members as PackedMembers, prefix, cursor);
    const { items, next } = pageByNameHash(ahead, ({ nameHash }) => nameHash, { count, startOf });
    return { members: items.map(({ member }) => this.held(member)), cursor: next };
  }

  #create(): void {
    this.#id = this.view.types.pending.newId(this.type);
    if (this.#traits.isStream) this.#unpack();
    else this.#members = new PackedMembers("", 0, 0, this.#traits.order);
  }

  /**
   * Converts packed members to the large form. The collection keeps its ID, so the order in which
   * HTTP requests page through its members stays the same.
   */
  #unpack(): SeparateMembers | ChunkedMembers {
    const large = this.#largeForm({ id: this.#id, size: 0, bytes: 0, extra: "" });
    const members = (this.#members as PackedMembers).all();
    invariant(members.length === this.size, "a packed collection counts its members");
    for (const { name, value, expiresAtMs } of members) {
      if (large instanceof SeparateMembers) large.set(name, value, expiresAtMs);
      else large.add("last", name, value);
    }
    this.#members = large;
    this.#earliestMs = undefined;
    return large;
  }

  #largeForm(metadata: Metadata<Extra>): SeparateMembers | ChunkedMembers {
    const { isChunked, isStream } = this.#traits;
    const { id, size, bytes } = metadata;
    return isChunked
      ? new ChunkedMembers(this.view, metadata, isStream)
      : new SeparateMembers(this.view, id, size, bytes);
  }

  #changed(name: string, value: string | undefined): void {
    this.#count(name, value);
    this.#save();
  }

  #count(name: string, value: string | undefined): void {
    if (!this.isPacked) return;
    this.view.types.countPacked(this.#id, name, value);
    if (this.size > COVERED_BY_KEY_MAX) this.view.work.changedPacked(this.#id, name);
  }

  #save(): void {
    this.#checkCounts();
    this.#exists = this.#members.size > 0 || this.#traits.isStream;
    if (!this.#exists) {
      this.view.delete(this.key);
      return;
    }
    if (this.#id === "") this.#create();
    if (this.#earliestMs !== undefined)
      this.#earliestMs = this.packed?.earliestMs(this.#earliestMs);
    const members = this.#members;
    const isPacked = members instanceof PackedMembers;
    const extra = isPacked ? members.text : this.#extra;
    const metadata = {
      id: this.#id,
      size: members.size,
      // After lost writes, `bytes` may have been too low, and the format has no negative numbers.
      bytes: Math.max(0, members.bytes),
      extra,
      isPacked,
      ends: this.chunks?.ends,
      earliestMs: this.#earliestMs,
    };
    this.view.types.putMetadata(
      new DecodedMetadata(this.key, this.type, metadata, this.#expiresAtMs),
    );
  }

  /**
   * Asserts what holds within the metadata's own entry. Its counts of separate members may be wrong
   * after lost writes, so they can't be asserted.
   */
  #checkCounts(): void {
    const members = this.#members;
    invariant(members.size >= 0, "a collection's size is not negative");
    if (members instanceof PackedMembers) {
      invariant(members.hasPlausibleCounts, "a packed collection's counts fit its members");
    } else if (members instanceof ChunkedMembers) members.checkEnds();
  }
}

/**
 * Returns one page of the items, which must be sorted by name hash. The result's `next` is the name
 * hash at which the next page starts, or 0 after the last page.
 */
function pageByNameHash<Item>(
  ahead: Iterable<Item>,
  nameHashOfItem: (item: Item) => number,
  { count, startOf }: { count: number; startOf: (nameHash: number) => number },
) {
  const items: Item[] = [];
  let last = -1;
  for (const item of ahead) {
    const nameHash = nameHashOfItem(item);
    if (items.length >= count && startOf(nameHash) > last)
      return { items, next: startOf(nameHash) };
    items.push(item);
    last = nameHash;
  }
  return { items, next: 0 };
}

function nameHashIn(key: string): number {
  return fromDigits(key.slice(PREFIX_LENGTH, PREFIX_LENGTH + NAME_HASH_LENGTH));
}

export function packedOrderOf(type: CollectionType): PackedOrder {
  return hasScores(type) ? "score" : hasPositions(type) ? "name" : "insertion";
}

export function range(start: number, end: number): number[] {
  const ranks: number[] = [];
  for (let rank = start; rank < end; rank++) ranks.push(rank);
  return ranks;
}

/**
 * The members of an absent collection. This shared object stays empty, because adding the first
 * member replaces it.
 */
const ABSENT = new PackedMembers("");
/**
 * A script is granted running time for each key that it uses. That time is enough to change a
 * packed collection with this many members. Only changes to larger collections earn extra time.
 */
const COVERED_BY_KEY_MAX = 64;
/**
 * A pop of up to this many members deletes them one by one. Only a larger pop may copy the
 * remaining members instead. Copying is avoided because the copied members count toward the size
 * limit of the pop's reply.
 */
const TAKEN_SINGLY_MAX = 10_000;
