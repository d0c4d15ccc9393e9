/**
 * What all types have in common: named members with values, in an order. A command opens a
 * collection, uses it, and does not keep it. An absent key opens as an empty collection, which its
 * first member creates.
 *
 * Every change also writes the collection's key. So a request that has waited for that key sees
 * only committed members, and WATCH and watchers notice the change.
 */

import {
  type CollectionType,
  hasIds,
  hasScores,
  mayBePacked,
} from "../../base/collection-types.ts";
import { GROUP_MARK } from "../../entries/collections/group-records.ts";
import {
  type CollectionMember,
  isGroupRecord,
  isNamedByKey,
  isScored,
  type MemberOutline,
  memberKey,
  memberOf,
  PREFIX_LENGTH,
  prefixOf,
  SLOT_LENGTH,
  sortKeyOf,
  storedValue,
  valueLengthOf,
} from "../../entries/collections/member-entry.ts";
import {
  formatMetadata,
  fromDigits,
  MEMBER_BYTES,
  parseMetadata,
  toDigits,
} from "../../entries/collections/metadata.ts";
import { PackedMembers } from "../../entries/collections/packed-members.ts";
import type { MemberOrder } from "../collections/member-order.ts";
import { type View, wrongType } from "../view.ts";

/** A page of a scan. `cursor` is 0 on the last one. */
export interface MemberPage {
  readonly members: readonly CollectionMember[];
  readonly cursor: number;
}

export type End = "first" | "last";

export class Collection {
  readonly key: string;
  readonly type: CollectionType;
  readonly #view: View;
  /** Empty until it is created. */
  #id = "";
  /** Set while it is small. It stays large once it has outgrown this form, until it is replaced. */
  #packed: PackedMembers | undefined;
  /** Empty unless its members are separate entries. */
  #prefix = "";
  #size = 0;
  #bytes = 0;
  #extra = "";
  #exists = false;
  readonly #expiresAtMs: number | undefined;

  /**
   * Throws `wrong_type` if the key holds anything else. A command must not open a key twice if it
   * writes to it.
   */
  constructor(view: View, key: string, type: CollectionType) {
    this.key = key;
    this.type = type;
    this.#view = view;
    const item = view.live(view.outline(key));
    if (item === undefined) return;
    if (item.type !== type) throw wrongType(key);
    const { id, size, bytes, extra, isPacked } = parseMetadata(item.value);
    this.#id = id;
    this.#exists = true;
    this.#size = size;
    this.#bytes = bytes;
    if (isPacked) this.#packed = new PackedMembers(extra);
    else {
      this.#prefix = prefixOf(id);
      this.#extra = extra;
    }
    this.#expiresAtMs = item.expiresAtMs;
  }

  get id(): string {
    return this.#id;
  }

  get events(): View["events"] {
    return this.#view.events;
  }

  /** Only a stream exists without members. */
  get exists(): boolean {
    return this.#exists;
  }

  /** The number of members according to the metadata, which is quicker than `length`. */
  get size(): number {
    return this.#size;
  }

  /**
   * The number of members in the order, which bounds `at`. It differs from `size` only after a
   * failover that lost writes, as with a write quorum of 0. The command then corrects `size`.
   */
  get length(): number {
    if (this.#prefix !== "") this.#size = this.#order.size;
    return this.#size;
  }

  /** What the type keeps in the metadata. Setting it creates an absent stream. */
  get extra(): string {
    return this.#extra;
  }

  set extra(extra: string) {
    this.#extra = extra;
    this.#save();
  }

  get(name: string): string | undefined {
    if (this.#packed !== undefined) {
      const value = this.#packed.find(name);
      this.#view.countRead(this.#id, value === undefined ? undefined : { name, value });
      return value;
    }
    return this.#prefix === "" ? undefined : this.#read(memberKey(this.#prefix, name))?.value;
  }

  /** The length of a member's value, which is not copied. */
  lengthOf(name: string): number | undefined {
    if (this.#packed !== undefined) return this.get(name)?.length;
    const member = this.#prefix && this.#outline(memberKey(this.#prefix, name), name);
    return member ? valueLengthOf(member) : undefined;
  }

  /** Returns true if the member is new. */
  set(name: string, value: string): boolean {
    if (this.#id === "") this.#create();
    if (this.#packed !== undefined) return this.#setPacked(this.#packed, name, value);
    const key = memberKey(this.#prefix, name);
    const old = this.#outline(key, name);
    if (old !== undefined && isScored(key)) this.#record(key, old, undefined);
    const member = { name, value };
    this.#view.putMember(key, storedValue(this.#prefix, member));
    this.#record(key, member, member);
    if (old === undefined && isGroupRecord(key)) this.#bytes += MEMBER_BYTES;
    else if (old === undefined) this.#size += 1;
    this.#bytes += value.length + (old === undefined ? name.length : -valueLengthOf(old));
    this.#save();
    return old === undefined;
  }

  /** Sets a hash's names and values, which alternate from `start` on. Returns how many are new. */
  setPairs(pairs: readonly string[], start: number): number {
    let at = start;
    if (this.#id === "") {
      // A new hash is built in one pass, as far as its names are distinct and fit.
      this.#create();
      for (const names: string[] = []; this.#packed && at < pairs.length; at += 2) {
        const name = pairs[at] as string;
        const value = pairs[at + 1] as string;
        const bytes = this.#bytes + name.length + value.length;
        if (names.includes(name) || !PackedMembers.fits(name, this.#size + 1, bytes)) break;
        this.#packed.append(name, value);
        this.#view.countPacked(this.#id, name, value);
        this.#size = names.push(name);
        this.#bytes = bytes;
      }
      if (at > start) this.#save();
    }
    let added = (at - start) / 2;
    for (; at < pairs.length; at += 2) {
      if (this.set(pairs[at] as string, pairs[at + 1] as string)) added += 1;
    }
    return added;
  }

  /** Returns true if the member existed. The last one takes the key with it, except in a stream. */
  delete(name: string): boolean {
    if (this.#packed !== undefined) return this.#deletePacked(this.#packed, name);
    if (this.#prefix === "") return false;
    const key = memberKey(this.#prefix, name);
    const old = this.#outline(key, name);
    if (old !== undefined) this.#removeEntry(old, key);
    return old !== undefined;
  }

  /** Deletes a member that was just read with its value, without reading it again. */
  remove(old: MemberOutline): void {
    if (this.#packed !== undefined) this.#deletePacked(this.#packed, old.name);
    else this.#removeEntry(old, memberKey(this.#prefix, old.name));
  }

  #removeEntry(old: MemberOutline, key: string): void {
    const { name } = old;
    this.#view.putMember(key, undefined);
    this.#record(key, old, undefined);
    if (isGroupRecord(key)) this.#bytes -= MEMBER_BYTES;
    else this.#size = this.#size > 1 ? this.#size - 1 : this.length;
    this.#bytes = Math.max(0, this.#bytes - name.length - valueLengthOf(old));
    this.#save();
  }

  /**
   * How many members sort before this position. It is a name in a list or stream, and a score
   * followed by a name in a sorted set. It may be incomplete, or end with AFTER_ALL.
   */
  rank(position: string): number {
    if (this.#packed !== undefined) return this.#packed.rank(position);
    return this.#prefix === "" ? 0 : this.#order.rank(this.#prefix + position);
  }

  /** The member with this rank, from 0 to `length` − 1. Without `values`, it may have none. */
  at(rank: number, values = true): CollectionMember {
    return this.#held(this.#packed?.at(rank) ?? this.#order.at(rank, values));
  }

  #held(member: CollectionMember): CollectionMember {
    this.#view.work.membersHeld += 1;
    this.#view.countRead(this.#id, member);
    return member;
  }

  /** Like `rank`, among a stream's group records. They count toward neither `size` nor `length`. */
  recordRank(name: string): number {
    return this.#records?.rank(this.#prefix + name) ?? 0;
  }

  recordAt(rank: number): CollectionMember {
    return this.#held(this.#records?.at(rank) as CollectionMember);
  }

  /** Yields the ranks of a list's elements with this value, among `searched` from one end. */
  *ranksOf(value: string, from: End, searched = Number.POSITIVE_INFINITY): Generator<number> {
    const { length } = this;
    const steps = Math.min(length, searched);
    for (let step = 0; step < steps; step++) {
      step = this.#search(value, from, step, steps);
      if (step < steps) yield from === "first" ? step : length - 1 - step;
    }
  }

  /** Returns the first step at which it finds the value, or `end`. A generator would be slower. */
  #search(value: string, from: End, start: number, end: number): number {
    const order = this.#order;
    for (let step = start; step < end; step++) {
      const rank = from === "first" ? step : order.size - 1 - step;
      this.#view.work.readMember(this.#id, rank);
      if (order.hasValueAt(rank, value)) return step;
    }
    return end;
  }

  /** The members from rank `start` up to but not including `end`. */
  slice(start = 0, end = this.length, values = true): CollectionMember[] {
    this.#view.work.expectReads(end - start);
    const members: CollectionMember[] = [];
    for (let rank = start; rank < end; rank++) members.push(this.at(rank, values));
    return members;
  }

  /** Removes the members of `slice(start, end)`, or if that is less work, copies the others. */
  deleteSlice(start: number, end: number): void {
    const { length } = this;
    if (end - start <= COPIED_ABOVE || end - start <= (length + (this.#records?.size ?? 0)) / 2) {
      for (const { name } of this.slice(start, end, false)) this.delete(name);
    } else this.replace([...this.slice(0, start), ...this.slice(end, length)]);
  }

  /** Like `deleteSlice`, for the members on both sides of this slice. */
  keepSlice(start: number, end: number): void {
    const { length } = this;
    if (length - (end - start) > Math.max(COPIED_ABOVE, length / 2)) {
      this.replace(this.slice(start, end));
      return;
    }
    const outside = [...this.slice(0, start, false), ...this.slice(end, length, false)];
    for (const { name } of outside) this.delete(name);
  }

  /** Removes up to `count` members at one end, and returns them from that end inward. */
  take(end: End, count: number): CollectionMember[] {
    const { length } = this;
    const taken = Math.min(count, length);
    const start = end === "first" ? 0 : length - taken;
    const members = this.slice(start, start + taken);
    const singlyMax = taken === length ? COPIED_ABOVE : Math.max(TAKEN_SINGLY_MAX, length / 2);
    if (taken > singlyMax) this.deleteSlice(start, start + taken);
    else for (const member of members) this.remove(member);
    return end === "first" ? members : members.reverse();
  }

  /** Keeps only the TTL and any groups. The old members are removed in the background. */
  replace(members: Iterable<CollectionMember>): void {
    const length = this.#records?.size ?? 0;
    this.#view.work.expectReads(length);
    const records = Array.from({ length }, (_, rank) => this.recordAt(rank));
    [this.#id, this.#prefix, this.#size, this.#bytes] = ["", "", 0, 0];
    this.#packed = undefined;
    for (const { name, value } of members) this.set(name, value);
    for (const { name, value } of records) this.set(name, value);
    if (this.#size === 0 && this.#exists) this.#save();
  }

  /**
   * The members from this slot on, about `count` of them. A member that exists throughout a scan is
   * on one of its pages. Not for lists and streams.
   */
  scan(cursor: number, count: number): MemberPage {
    if (this.#id === "") return { members: [], cursor: 0 };
    const prefix = prefixOf(this.#id);
    const first = prefix + toDigits(cursor, SLOT_LENGTH);
    // Packed members are scanned under the keys that they would get if the collection grew.
    const packed =
      this.#packed && new Map(this.slice().map((one) => [memberKey(prefix, one.name), one]));
    const ahead = packed
      ? [...packed.keys()].filter((key) => key >= first).sort()
      : this.#view.memberKeysFrom(first);
    const slotOf = (key: string) =>
      fromDigits(key.slice(PREFIX_LENGTH, PREFIX_LENGTH + SLOT_LENGTH));
    const keys = new Set<string>();
    let [last, next] = [-1, 0];
    for (const key of ahead) {
      if (!key.startsWith(prefix)) break;
      const slot = slotOf(key);
      if (keys.size >= count && slot !== last) {
        next = slot;
        break;
      }
      keys.add(key);
      last = slot;
    }
    for (const key of this.#view.pending.keysOf(prefix)) {
      if (slotOf(key) >= cursor && (next === 0 || slotOf(key) < next)) keys.add(key);
    }
    const members = [...keys].flatMap((key) => packed?.get(key) ?? this.#read(key) ?? []);
    return { members, cursor: next };
  }

  get #order(): MemberOrder {
    return this.#view.orderOf(this.#prefix);
  }

  get #records(): MemberOrder | undefined {
    const mayHave = hasIds(this.type) && this.#prefix !== "";
    return mayHave ? this.#view.orderOf(this.#prefix + GROUP_MARK) : undefined;
  }

  #read(key: string): CollectionMember | undefined {
    const stored = this.#view.getMember(key);
    const member = stored === undefined ? undefined : memberOf(key, stored);
    this.#view.countRead(this.#id, member);
    return member;
  }

  #outline(key: string, name: string): MemberOutline | undefined {
    if (!isNamedByKey(key)) return this.#read(key);
    const { value, valueBytes } = this.#view.outlineMember(key) ?? {};
    const member = value === undefined ? undefined : { name, value, valueBytes };
    this.#view.countRead(this.#id, member);
    return member;
  }

  #record(key: string, place: CollectionMember, member: CollectionMember | undefined): void {
    const prefix = isGroupRecord(key) ? this.#prefix + GROUP_MARK : this.#prefix;
    this.#view.pending.record(prefix, { key, sortKey: sortKeyOf(key, place), member });
  }

  #create(): void {
    this.#id = this.#view.pending.newId(this.type);
    if (mayBePacked(this.type) && this.#view.featureLevel >= 2)
      this.#packed = new PackedMembers("");
    else this.#unpack();
  }

  #setPacked(packed: PackedMembers, name: string, value: string): boolean {
    const old = packed.find(name);
    const size = this.#size + (old === undefined ? 1 : 0);
    const bytes = this.#bytes + value.length + (old === undefined ? name.length : -old.length);
    if (!PackedMembers.fits(name, size, bytes)) {
      this.#unpack();
      return this.set(name, value);
    }
    packed.put(name, value, hasScores(this.type));
    this.#view.countPacked(this.#id, name, value);
    this.#size = size;
    this.#bytes = bytes;
    this.#save();
    return old === undefined;
  }

  #deletePacked(packed: PackedMembers, name: string): boolean {
    const old = packed.find(name);
    if (old === undefined) return false;
    packed.remove();
    this.#view.countPacked(this.#id, name, undefined);
    this.#size -= 1;
    this.#bytes -= name.length + old.length;
    this.#save();
    return true;
  }

  /** Gives each member its own entry. The ID stays, and with it the order of HTTP's pages. */
  #unpack(): void {
    const members = this.#packed?.all() ?? [];
    [this.#packed, this.#prefix, this.#size, this.#bytes] = [undefined, prefixOf(this.#id), 0, 0];
    this.#view.pending.created.push(this.#id);
    for (const { name, value } of members) this.set(name, value);
  }

  #save(): void {
    this.#exists = this.#size > 0 || hasIds(this.type);
    if (!this.#exists) {
      this.#view.delete(this.key);
      return;
    }
    if (this.#id === "") this.#create();
    const value = formatMetadata({
      id: this.#id,
      size: this.#size,
      bytes: this.#bytes,
      extra: this.#packed?.text ?? this.#extra,
      isPacked: this.#packed !== undefined,
    });
    this.#view.putMetadata({
      key: this.key,
      value,
      type: this.type,
      expiresAtMs: this.#expiresAtMs,
    });
  }
}

/** Removing up to this many members one by one is quick enough. */
const COPIED_ABOVE = 64;
/** A pop copies the remaining members only above this, because they take room from its reply. */
const TAKEN_SINGLY_MAX = 10_000;
