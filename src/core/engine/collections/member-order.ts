/**
 * One collection's members in order, as a batch sees them. A chunk of members counts as one item.
 */

import { GROUP_TAG } from "../../entries/collections/group-records.ts";
import { chunkSize } from "../../entries/collections/member-chunks.ts";
import {
  type CollectionMember,
  isGroupRecord,
  sortKeyOf,
} from "../../entries/collections/member-entry.ts";
import { fromSortable } from "../../entries/collections/sortable.ts";
import { AFTER_ALL, type CollectionIndex } from "../../entries/store/collection-index.ts";
import { PendingOrder } from "./pending-order.ts";

/** The member with this entry key was written, or removed from its place in the order. */
export interface CollectionMemberChange {
  readonly key: string;
  readonly member: CollectionMember;
  readonly isRemoved: boolean;
}

export class MemberOrder extends PendingOrder<CollectionMember> {
  readonly #index: CollectionIndex;
  /** The rank of the collection's first stored member among the members of all collections. */
  readonly #start: number;
  /** The rank in the index of the stored member that was read last. */
  #lastRead: number;
  /**
   * A chunk is one entry with several members, so there can be more members than entries.
   * `#storedSurplus` is that difference in the replica, and `#pendingSurplus` is the batch's change
   * to it.
   */
  #storedSurplus: number | undefined;
  #pendingSurplus = 0;
  #surplusByKey: Map<string, number> | undefined;

  constructor(index: CollectionIndex, prefix: string) {
    const start = index.rank(prefix);
    // A stream's entries end where its group records begin.
    const isStream = !isGroupRecord(prefix) && isGroupRecord(prefix + GROUP_TAG);
    super(index.rank(prefix + (isStream ? GROUP_TAG : AFTER_ALL)) - start);
    this.#index = index;
    this.#start = start;
    this.#lastRead = start;
  }

  /** Like `size`, but counts each member within a chunk. */
  get members(): number {
    this.#storedSurplus ??= this.#index.surplus(this.#start, this.stored);
    return this.size + this.#storedSurplus + this.#pendingSurplus;
  }

  /** Like `rank`, but counts each member within a chunk. */
  membersBefore(sortKey: string): number {
    let members = this.rank(sortKey) + this.#index.surplus(this.#start, this.storedRank(sortKey));
    for (const [key, surplus] of this.#surplusByKey ?? []) if (key < sortKey) members += surplus;
    return members;
  }

  /** The member with this rank, which must be below `size`. */
  at(rank: number, values = true): CollectionMember {
    const found = this.find(rank);
    if (typeof found !== "number") return found;
    this.#lastRead = this.#start + found;
    return this.#index.memberAt(this.#lastRead, values);
  }

  scoreAt(rank: number): number {
    const found = this.find(rank);
    if (typeof found !== "number") return fromSortable(found.value);
    return this.#index.scoreAt(this.#start + found);
  }

  expiryAt(rank: number): number | undefined {
    const found = this.find(rank);
    return typeof found === "number"
      ? this.#index.expiryAt(this.#start + found)
      : found.expiresAtMs;
  }

  isChunkAt(rank: number): boolean {
    const found = this.find(rank);
    if (typeof found !== "number") return chunkSize(found.name) > 0;
    return this.#index.isChunkAt(this.#start + found);
  }

  /**
   * Returns 0 if the member has this value, and otherwise a positive measure of the bytes compared.
   * The stored value is not copied.
   */
  mismatchAt(rank: number, value: string): number {
    const found = this.find(rank);
    if (typeof found !== "number") return Number(found.value !== value);
    return this.#index.mismatchAt(this.#start + found, value);
  }

  apply({ key, member, isRemoved }: CollectionMemberChange): void {
    const { size } = this;
    const sortKey = sortKeyOf(key, member);
    this.change(sortKey, isRemoved ? undefined : member);
    const surplus = (this.size - size) * Math.max(0, chunkSize(sortKey) - 1);
    if (surplus === 0) return;
    this.#pendingSurplus += surplus;
    this.#surplusByKey ??= new Map();
    // If the batch both adds and removes the same chunk, the two changes cancel out.
    if (!this.#surplusByKey.delete(sortKey)) this.#surplusByKey.set(sortKey, surplus);
  }

  protected storedRank(sortKey: string): number {
    return this.#index.rank(sortKey) - this.#start;
  }

  protected findStored(sortKey: string): number {
    const start = this.#start;
    const found = this.#index.find(sortKey, start, start + this.stored, this.#lastRead);
    return found < 0 ? found + start : found - start;
  }
}
