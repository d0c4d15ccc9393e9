/**
 * One collection's members in order, as a batch sees them: the replica's, with the batch's changes
 * on top. The replica does not change while a batch is open, so the changes refer to its ranks.
 */

import { BlockList } from "../../base/block-list.ts";
import { GROUP_MARK } from "../../entries/collections/group-records.ts";
import { type CollectionMember, isGroupRecord } from "../../entries/collections/member-entry.ts";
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

const NO_RUN = { from: 0, to: 0, offset: 0 };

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
  /** The ranks around the last one found, up to the nearest changes. Most reads are consecutive. */
  #run = NO_RUN;

  constructor(index: CollectionIndex, prefix: string) {
    this.#index = index;
    this.#start = index.rank(prefix);
    this.#lastRead = this.#start;
    // A stream's entries end where its group records begin.
    const isStream = !isGroupRecord(prefix) && isGroupRecord(prefix + GROUP_MARK);
    this.#stored = index.rank(prefix + (isStream ? GROUP_MARK : AFTER_ALL)) - this.#start;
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
    this.#run = NO_RUN;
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
    const { from, to, offset } = this.#run;
    return rank >= from && rank < to ? rank + offset : this.#findRun(rank);
  }

  #findRun(rank: number): CollectionMember | number {
    const added = this.#added.countWhile((_, at) => this.#rankOfAdded(at) < rank);
    const nextAdded = this.#rankOfAdded(added);
    if (nextAdded === rank) return (this.#added.at(added) as Added).member;
    const removed = this.#removed.countWhile((_, at) => this.#keptBefore(at) <= rank - added);
    this.#run = {
      from: Math.max(
        added && this.#rankOfAdded(added - 1) + 1,
        removed && this.#keptBefore(removed - 1) + added,
      ),
      to: Math.min(nextAdded, this.#keptBefore(removed) + added),
      offset: this.#start - added + removed,
    };
    return rank + this.#run.offset;
  }

  /** How many stored members remain before this removed one, or before the end. */
  #keptBefore(at: number): number {
    return (this.#removed.at(at) ?? this.#stored) - at;
  }

  /** The rank of this added member, or of the end. */
  #rankOfAdded(at: number): number {
    const storedBefore = this.#added.at(at)?.storedBefore ?? this.#stored;
    return storedBefore - this.#removedBefore(storedBefore) + at;
  }

  #removedBefore(storedRank: number): number {
    return this.#removed.length && this.#removed.countWhile((removed) => removed < storedRank);
  }

  #addedBefore(sortKey: string): number {
    return this.#added.length && this.#added.countWhile((added) => added.sortKey < sortKey);
  }
}
