/**
 * One collection's members in order, as a batch sees them: the replica's, with the batch's changes
 * on top. The replica does not change while a batch is open, so the changes refer to its ranks.
 */

import { BlockList } from "../../base/block-list.ts";
import type { CollectionMember } from "../../entries/collections/member-entry.ts";
import { AFTER_ALL, type CollectionIndex } from "../../entries/store/collection-index.ts";

/** A member was written, or with `member` undefined, removed from this place in the order. */
export interface MemberChange {
  readonly key: string;
  readonly sortKey: string;
  readonly member: CollectionMember | undefined;
}

interface Added {
  readonly sortKey: string;
  member: CollectionMember;
  /** How many of the collection's stored members sort before it. */
  readonly storedBefore: number;
}

export class MemberOrder {
  readonly #index: CollectionIndex;
  /** The rank of its first stored member among those of all collections. */
  readonly #start: number;
  readonly #stored: number;
  /** The ranks of the stored members that were removed or replaced, ascending. */
  readonly #removed = new BlockList<number>();
  readonly #added = new BlockList<Added>();
  /** The rank in the index of the stored member that was read last. */
  #lastRead: number;

  constructor(index: CollectionIndex, prefix: string) {
    this.#index = index;
    this.#start = index.rank(prefix);
    this.#lastRead = this.#start;
    this.#stored = index.rank(prefix + AFTER_ALL) - this.#start;
  }

  get size(): number {
    return this.#stored - this.#removed.length + this.#added.length;
  }

  /** How many members sort before this. */
  rank(sortKey: string): number {
    const stored = this.#index.rank(sortKey) - this.#start;
    return stored - this.#removedBefore(stored) + this.#addedBefore(sortKey);
  }

  /** The member with this rank, which must be below `size`. */
  at(rank: number, values = true): CollectionMember {
    const found = this.#find(rank);
    if (typeof found !== "number") return found;
    this.#lastRead = found;
    return this.#index.memberAt(found, values);
  }

  /** Whether the element of a list with this rank has this value. It copies nothing. */
  hasValueAt(rank: number, value: string): boolean {
    const found = this.#find(rank);
    return typeof found === "number" ? this.#index.hasValueAt(found, value) : found.value === value;
  }

  apply({ sortKey, member }: MemberChange): void {
    const at = this.#addedBefore(sortKey);
    const known = this.#added.at(at);
    if (known?.sortKey === sortKey) {
      if (member === undefined) this.#added.remove(at);
      else known.member = member;
      return;
    }
    const start = this.#start;
    const found = this.#index.find(sortKey, start, start + this.#stored, this.#lastRead);
    const storedBefore = (found < 0 ? ~found : found) - start;
    if (member !== undefined) this.#added.insert(at, { sortKey, member, storedBefore });
    if (found < 0) return;
    const place = this.#removedBefore(storedBefore);
    if (this.#removed.at(place) !== storedBefore) this.#removed.insert(place, storedBefore);
  }

  /** Returns a member that the batch has added, or the rank of a stored one in the index. */
  #find(rank: number): CollectionMember | number {
    let kept = rank;
    if (this.#added.length > 0) {
      const before = this.#added.countWhile((added, at) => this.#rankOf(added, at) < rank);
      const next = this.#added.at(before);
      if (next !== undefined && this.#rankOf(next, before) === rank) return next.member;
      kept -= before;
    }
    return this.#start + kept + (this.#removed.length && this.#removedAmong(kept));
  }

  /** How many members were removed before the stored one that has this many kept before it. */
  #removedAmong(kept: number): number {
    return this.#removed.countWhile((removed, at) => removed - at <= kept);
  }

  #rankOf({ storedBefore }: Added, at: number): number {
    return storedBefore - this.#removedBefore(storedBefore) + at;
  }

  #removedBefore(storedRank: number): number {
    return this.#removed.length && this.#removed.countWhile((removed) => removed < storedRank);
  }

  #addedBefore(sortKey: string): number {
    return this.#added.length && this.#added.countWhile((added) => added.sortKey < sortKey);
  }
}
