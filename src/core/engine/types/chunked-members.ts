/**
 * The members of a list or stream: a *head*, then entries, then a *tail*. Head and tail are chunks
 * within the metadata, and may be empty. An entry is a chunk or a single member. See "Lists and
 * streams" in ../collections/DESIGN.md.
 */

import { invariant } from "#base/invariant.ts";
import { GROUP_TAG } from "../../entries/collections/group-records.ts";
import {
  AFTER_CHUNK,
  chunkOf,
  chunkSize,
  divide,
  hasRoom,
  isShort,
  nameOfChunk,
} from "../../entries/collections/member-chunks.ts";
import {
  type CollectionMember,
  type End,
  type MemberHeader,
  prefixOf,
} from "../../entries/collections/member-entry.ts";
import type { Ends, Extra, Metadata } from "../../entries/collections/metadata.ts";
import { PackedMembers } from "../../entries/collections/packed-members.ts";
import { AFTER_ALL } from "../../entries/store/collection-index.ts";
import type { View } from "../view.ts";
import { LOOKUP_COST } from "../work.ts";
import { type Search, SeparateMembers } from "./separate-members.ts";

/** The head, the tail or an entry. */
interface Part {
  /** The entry's name and its rank among the entries. For the head and tail, "" and −1. */
  readonly name: string;
  readonly index: number;
  /** The part's members. Undefined if the part is an entry with a single member. */
  readonly chunk: PackedMembers | undefined;
  /** `isFirst`: no entry comes before this part. `isLast`: no entry comes after it. */
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

/** A part with the ranks from `start` to below `end`. */
interface Located {
  readonly part: Part;
  readonly start: number;
  readonly end: number;
}

function isCounted({ size, text }: PackedMembers): boolean {
  return (size === 0) === (text.length === 0);
}

export class ChunkedMembers {
  size: number;
  readonly #view: View;
  readonly #id: string;
  readonly #hasGroups: boolean;
  /**
   * The entries between head and tail. Their `bytes` also include the head's and tail's members.
   */
  readonly #entries: SeparateMembers;
  #head: PackedMembers;
  #tail: PackedMembers;
  /**
   * Caches the entry that was found last, because most reads are consecutive. A change clears it.
   */
  #recent: Located | undefined;

  /** Metadata without `ends` is from an earlier release, and has only single members. */
  constructor(view: View, { id, size, bytes, ends }: Metadata<Extra>, hasGroups: boolean) {
    this.size = size;
    this.#view = view;
    this.#id = id;
    this.#hasGroups = hasGroups;
    this.#entries = new SeparateMembers(view, id, ends?.entries ?? size, bytes);
    this.#head = chunkOf(ends?.head, ends?.headSize);
    this.#tail = chunkOf(ends?.tail, ends?.tailSize);
    this.#head.firstName = ends?.firstName;
    this.#tail.lastName = ends?.lastName;
  }

  get bytes(): number {
    return this.#entries.bytes;
  }

  get ends(): Ends {
    const { text: head, size: headSize, firstName } = this.#head;
    const { text: tail, size: tailSize, lastName } = this.#tail;
    return { entries: this.#entries.size, head, headSize, tail, tailSize, firstName, lastName };
  }

  /** Asserts that a head or tail without a count has no members, which would be lost. */
  checkEnds(): void {
    invariant(isCounted(this.#head) && isCounted(this.#tail), "a head or tail counts its members");
  }

  /** Recomputes `size` from the index, and returns it. Ranks are valid only after this call. */
  count(): number {
    const entries = this.#entries;
    const order = entries.size > 0 ? entries.order : undefined;
    entries.size = order?.size ?? 0;
    this.size = this.#head.size + (order?.members ?? 0) + this.#tail.size;
    return this.size;
  }

  /**
   * Returns the first or last member if the head or tail has it, so that no index is needed.
   * Without `values`, the member's value may be empty.
   */
  edge(end: End, values = false): CollectionMember | undefined {
    const chunk = end === "first" ? this.#head : this.#tail;
    const name = end === "first" ? chunk.firstName : chunk.lastName;
    if (name !== undefined && !values) return { name, value: "" };
    return chunk.size === 0 ? undefined : chunk.at(end === "first" ? 0 : chunk.size - 1);
  }

  get(name: string): string | undefined {
    return this.#entries.get(name) ?? this.#inChunk(name)?.value;
  }

  header(name: string): MemberHeader | undefined {
    return this.#entries.header(name) ?? this.#inChunk(name);
  }

  /** Adds a member that sorts before or after all others. */
  add(end: End, name: string, value: string): true {
    this.#recent = undefined;
    this.size += 1;
    let chunk = end === "first" ? this.#head : this.#tail;
    if (chunk.size > 0 && !(isShort(value) && hasRoom(chunk, name, value))) {
      this.#store(chunk);
      chunk = chunkOf();
      this.#setEnd(end, chunk);
    }
    if (isShort(value)) {
      chunk.add(end, name, value);
      this.#counted(name, value);
    } else this.#entries.set(name, value);
    return true;
  }

  set(name: string, value: string): boolean {
    if (this.#isRecord(name)) return this.#entries.set(name, value);
    if (this.size === 0 || name > (this.edge("last")?.name ?? name)) {
      return this.add("last", name, value);
    }
    if (name < (this.edge("first")?.name ?? name)) return this.add("first", name, value);
    let part = this.#partBefore(name + AFTER_ALL);
    // A member that has its own entry never moves into a chunk. Backups rely on this: they treat
    // the deletion of such an entry as the removal of the member.
    if (part.name === name) return this.#entries.set(name, value);
    if (this.#tryOverwrite(part, name, value)) return false;
    if (part.chunk === undefined) part = { ...part, name: "", isFirst: false };
    const members = part.chunk?.all() ?? [];
    const rank = part.chunk?.rank(name) ?? 0;
    const [old] = members.splice(rank, Number(members[rank]?.name === name), { name, value });
    if (old === undefined) this.size += 1;
    else this.#entries.bytes -= name.length + old.value.length;
    if (isShort(value)) this.#counted(name, value);
    const parts = divide(members);
    // Split an overflowing chunk into halves, which leaves space for further inserts.
    this.#replace(part, parts.length > 1 ? divide(members, Math.ceil(members.length / 2)) : parts);
    return old === undefined;
  }

  delete(name: string): boolean {
    if (this.#isRecord(name)) return this.#entries.delete(name);
    const isInTail = this.#tail.size > 0 && name >= this.#tail.at(0).name;
    const removed =
      this.#take(isInTail ? this.#tail : this.#head, name) ||
      this.#entries.delete(name) ||
      this.#takeFrom(this.#partBefore(name + AFTER_ALL), name);
    if (removed) this.#shrink(1);
    return removed;
  }

  /** Removes the members with these ascending ranks, and writes each chunk only once. */
  deleteAt(ranks: readonly number[]): void {
    const places = new Map<Located, Set<number>>();
    let found: Located | undefined;
    for (const rank of ranks) {
      if (found === undefined || rank >= found.end) found = this.#locate(rank);
      places.getOrInsertComputed(found, () => new Set()).add(rank - found.start);
    }
    for (const [{ part }, gone] of places) {
      if (part.chunk === undefined) {
        this.#entries.delete(part.name);
        continue;
      }
      const kept = part.chunk
        .all()
        .filter((member, at) => !gone.has(at) || this.#uncounted(member));
      this.#replace(part, divide(kept));
    }
    this.#shrink(ranks.length);
  }

  /**
   * Removes whole chunks and single members from the start, and returns the number of members
   * removed. It removes at most `count` members, and uses at most the fraction `share` of the
   * request's limits. The members do not count toward the request's limit on reads.
   */
  dropParts(count: number, share: number): number {
    const { work } = this.#view;
    const inEntries = this.size - this.#head.size - this.#tail.size;
    // XADD with a trim calls this for every new entry. Comparing `count` with the head, or with the
    // average chunk, answers most calls without the index.
    if (count < this.#head.size) return 0;
    if (this.#head.size === 0 && count * this.#entries.size < inEntries) return 0;
    const size = this.count();
    while (this.size > 0 && work.removalsLeft(share) > 0) {
      const { part, end } = this.#locate(0);
      if (size - this.size + end > count) break;
      if (part.chunk === undefined) this.#entries.delete(part.name);
      else {
        this.#entries.bytes = Math.max(0, this.#entries.bytes - part.chunk.countBytes());
        work.removedPacked();
        this.#replace(part, []);
      }
      this.#shrink(end);
    }
    return size - this.size;
  }

  rank(position: string): number {
    const size = this.count();
    const { name, chunk, index } = this.#partBefore(position);
    const within = chunk?.rank(position) ?? 1;
    if (index < 0) return within + (chunk === this.#tail ? size - chunk.size : 0);
    return this.#head.size + this.#entries.order.membersBefore(prefixOf(this.#id) + name) + within;
  }

  at(rank: number, values: boolean): CollectionMember {
    if (this.#isSingleAt(rank)) {
      const entry = this.#entries.at(rank - this.#head.size, values);
      if (chunkSize(entry.name) === 0) return entry;
    }
    const { part, start } = this.#locate(rank);
    if (part.chunk !== undefined) return part.chunk.at(rank - start);
    return values ? this.#entries.at(part.index, true) : { name: part.name, value: "" };
  }

  /**
   * Performs one step of a search for a value. Returns 0 if the member at `rank` has the value.
   * Otherwise returns how many members the search can skip, and counts them as examined. That
   * number is at most `limit`, except when the rest of a chunk is skipped.
   */
  passed(rank: number, search: Search, limit: number): number {
    const { value, from } = search;
    const { part, start, end } = this.#locate(rank);
    if (part.chunk === undefined) {
      const passed = this.#entries.passed(part.index, search, limit);
      if (passed > 1) this.#moveBy(part.index, rank, from === "first" ? passed - 1 : 1 - passed);
      return passed;
    }
    const rest = from === "first" ? end - rank : rank - start + 1;
    const passed = part.chunk.lacks(value)
      ? rest
      : Number(part.chunk.at(rank - start).value !== value);
    this.#view.work.examined(Math.max(passed, LOOKUP_COST));
    return passed;
  }

  /**
   * Caches the location of the member that is `distance` entries away, so that the next `#locate`
   * starts from there. Each entry in between must hold a single member.
   */
  #moveBy(index: number, rank: number, distance: number): void {
    const { name } = this.#entries.order.at(index + distance, false);
    const start = rank + distance;
    this.#recent = { part: this.#entryPart(index + distance, name), start, end: start + 1 };
  }

  /**
   * Whether every entry holds a single member, and this rank is in an entry, not the head or tail.
   */
  #isSingleAt(rank: number): boolean {
    const head = this.#head.size;
    const { size } = this.#entries;
    return head + size + this.#tail.size === this.size && rank >= head && rank < head + size;
  }

  #locate(rank: number): Located {
    const recent = this.#recent;
    if (recent !== undefined && rank >= recent.start && rank < recent.end) return recent;
    const [headEnd, tailStart] = [this.#head.size, this.size - this.#tail.size];
    if (rank < headEnd) return { part: this.#endPart("first"), start: 0, end: headEnd };
    if (rank >= tailStart) return { part: this.#endPart("last"), start: tailStart, end: this.size };
    const { order } = this.#entries;
    let [low, lowRank, high, highRank] = [0, headEnd, order.size, tailStart];
    if (recent && rank < recent.start) [high, highRank] = [recent.part.index, recent.start];
    else if (recent) [low, lowRank] = [recent.part.index + 1, recent.end];
    // Most chunks are equally full, so interpolation usually finds the right one at once. Every
    // second step is a binary search step, which bounds the worst case.
    for (let halves = false; ; halves = !halves) {
      invariant(low < high, "the entries have the ranks between head and tail");
      const span = high - low;
      const offset = rank - lowRank;
      const index = low + Math.floor(halves ? span / 2 : (offset * span) / (highRank - lowRank));
      const { name } = order.at(index, false);
      const size = chunkSize(name) || 1;
      let start = index === low ? lowRank : highRank - size;
      if (index > low && index < high - 1 && span < highRank - lowRank) {
        start = headEnd + order.membersBefore(prefixOf(this.#id) + name);
      } else if (span === highRank - lowRank) start = lowRank + index - low;
      if (rank < start) [high, highRank] = [index, start];
      else if (rank >= start + size) [low, lowRank] = [index + 1, start + size];
      else {
        this.#recent = { part: this.#entryPart(index, name), start, end: start + size };
        return this.#recent;
      }
    }
  }

  /** The part with the last member before this position, or else the head. */
  #partBefore(position: string): Part {
    if (this.#tail.size > 0 && position > this.#tail.at(0).name) return this.#endPart("last");
    const order = this.#entries.size > 0 ? this.#entries.order : undefined;
    const rank = order?.rank(prefixOf(this.#id) + position.replace(AFTER_ALL, AFTER_CHUNK)) ?? 0;
    const index = Math.min(rank, order?.size ?? 0) - 1;
    if (order === undefined || index < 0) return this.#endPart("first");
    return this.#entryPart(index, order.at(index, false).name);
  }

  #endPart(end: End): Part {
    const isFirst = end === "first";
    const chunk = isFirst ? this.#head : this.#tail;
    return { name: "", index: -1, chunk, isFirst, isLast: !isFirst };
  }

  #entryPart(index: number, name: string): Part {
    const { order } = this.#entries;
    const size = chunkSize(name);
    const chunk = size === 0 ? undefined : chunkOf(order.at(index).value, size);
    return { name, index, chunk, isFirst: index === 0, isLast: index === order.size - 1 };
  }

  #inChunk(name: string): CollectionMember | undefined {
    if (this.#isRecord(name)) return undefined;
    const value = this.#partBefore(name + AFTER_ALL).chunk?.get(name);
    const member = value === undefined ? undefined : { name, value };
    this.#view.types.countRead(this.#id, member);
    return member;
  }

  /**
   * Overwrites a member within its chunk if the new value is not longer than the old one, because
   * the chunk then needs no split. Returns whether it has done so.
   */
  #tryOverwrite({ chunk, index }: Part, name: string, value: string): boolean {
    const old = chunk?.get(name);
    if (chunk === undefined || old === undefined || value.length > old.length) return false;
    this.#recent = undefined;
    chunk.set(name, value);
    this.#entries.bytes -= name.length + old.length;
    this.#counted(name, value);
    if (index >= 0) this.#store(chunk);
    return true;
  }

  #take(chunk: PackedMembers, name: string): boolean {
    const value = chunk.take(name);
    if (value !== undefined) this.#uncounted({ name, value });
    return value !== undefined;
  }

  #takeFrom(part: Part, name: string): boolean {
    const { chunk } = part;
    if (chunk === undefined || !this.#take(chunk, name)) return false;
    this.#replace(part, chunk.size > 0 ? [chunk] : []);
    return true;
  }

  /**
   * Replaces a part with new parts. If a new chunk is next to an empty head or tail, the chunk
   * becomes that head or tail, because changes are cheaper there.
   */
  #replace(old: Part, parts: (PackedMembers | CollectionMember)[]): void {
    this.#recent = undefined;
    const { name, chunk } = old;
    const entries = this.#entries;
    if (chunk === this.#head) this.#head = chunkOf();
    else if (chunk === this.#tail) this.#tail = chunkOf();
    else if (name !== "") {
      const { bytes } = entries;
      entries.delete(name, { name, value: "" });
      entries.bytes = bytes;
    }
    if (old.isFirst && this.#head.size === 0 && parts[0] instanceof PackedMembers) {
      this.#head = parts.shift() as PackedMembers;
    }
    if (old.isLast && this.#tail.size === 0 && parts.at(-1) instanceof PackedMembers) {
      this.#tail = parts.pop() as PackedMembers;
    }
    for (const part of parts) {
      if (part instanceof PackedMembers) this.#store(part);
      else entries.set(part.name, part.value);
    }
  }

  #store(chunk: PackedMembers): void {
    const { bytes } = this.#entries;
    this.#entries.set(nameOfChunk(chunk), chunk.text);
    this.#entries.bytes = bytes;
  }

  #setEnd(end: End, chunk: PackedMembers): void {
    if (end === "first") this.#head = chunk;
    else this.#tail = chunk;
  }

  #counted(name: string, value: string): void {
    this.#entries.bytes += name.length + value.length;
    this.#view.types.countPacked(this.#id, name, value);
  }

  #uncounted({ name, value }: CollectionMember): false {
    this.#entries.bytes = Math.max(0, this.#entries.bytes - name.length - value.length);
    this.#view.types.countPacked(this.#id, name, undefined);
    return false;
  }

  #shrink(count: number): void {
    this.#recent = undefined;
    this.size -= count;
    // `size` can be too low after a failover that lost writes. Recount it when it gets small, so
    // that a collection that still has members is not deleted as empty.
    if (this.size <= this.#head.size + this.#tail.size) this.count();
  }

  #isRecord(name: string): boolean {
    return this.#hasGroups && name.startsWith(GROUP_TAG);
  }
}
