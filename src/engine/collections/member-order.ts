/**
 * One collection's members in order, as a batch sees them: the replica's, with the batch's changes
 * on top. The replica does not change while a batch is open, so the changes refer to its ranks.
 */

import { countWhile } from "../../base/arrays.ts";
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
  readonly member: CollectionMember;
  /** How many of the collection's stored members sort before it. */
  readonly storedBefore: number;
}

export class MemberOrder {
  readonly #index: CollectionIndex;
  /** The rank of its first stored member among those of all collections. */
  readonly #start: number;
  readonly #stored: number;
  /** The ranks of the stored members that were removed or replaced, ascending. */
  readonly #removed: number[] = [];
  readonly #added: Added[] = [];

  constructor(index: CollectionIndex, prefix: string) {
    this.#index = index;
    this.#start = index.rank(prefix);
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
    const [added, removed] = [this.#added, this.#removed];
    const before = added.length && countWhile(added.length, (at) => this.#rankOfAdded(at) < rank);
    if (before < added.length && this.#rankOfAdded(before) === rank) {
      return (added[before] as Added).member;
    }
    const kept = rank - before;
    const skipped =
      removed.length && countWhile(removed.length, (at) => (removed[at] as number) - at <= kept);
    return this.#index.memberAt(this.#start + kept + skipped, values);
  }

  apply({ sortKey, member }: MemberChange): void {
    const at = this.#addedBefore(sortKey);
    const known = this.#added[at];
    if (known?.sortKey === sortKey) {
      if (member === undefined) this.#added.splice(at, 1);
      else this.#added[at] = { ...known, member };
      return;
    }
    const storedBefore = this.#index.rank(sortKey) - this.#start;
    if (member !== undefined) this.#added.splice(at, 0, { sortKey, member, storedBefore });
    if (!this.#index.isAt(this.#start + storedBefore, sortKey)) return;
    const place = this.#removedBefore(storedBefore);
    if (this.#removed[place] !== storedBefore) this.#removed.splice(place, 0, storedBefore);
  }

  #rankOfAdded(at: number): number {
    const { storedBefore } = this.#added[at] as Added;
    return storedBefore - this.#removedBefore(storedBefore) + at;
  }

  #removedBefore(storedRank: number): number {
    const removed = this.#removed;
    return countWhile(removed.length, (at) => (removed[at] as number) < storedRank);
  }

  #addedBefore(sortKey: string): number {
    const added = this.#added;
    return countWhile(added.length, (at) => (added[at] as Added).sortKey < sortKey);
  }
}
