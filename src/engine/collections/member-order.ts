/** One collection's members in order, as a batch sees them. */

import { GROUP_MARK } from "../../entries/collections/group-records.ts";
import { type CollectionMember, isGroupRecord } from "../../entries/collections/member-entry.ts";
import { AFTER_ALL, type CollectionIndex } from "../../entries/store/collection-index.ts";
import { PendingOrder } from "./pending-order.ts";

/** A member was written, or with `member` undefined, removed from this place in the order. */
export interface MemberChange {
  readonly sortKey: string;
  readonly member: CollectionMember | undefined;
}

export class MemberOrder extends PendingOrder<CollectionMember> {
  readonly #index: CollectionIndex;
  /** The rank of its first stored member among those of all collections. */
  readonly #start: number;
  /** The rank in the index of the stored member that was read last. */
  #lastRead: number;

  constructor(index: CollectionIndex, prefix: string) {
    const start = index.rank(prefix);
    // A stream's entries end where its group records begin.
    const isStream = !isGroupRecord(prefix) && isGroupRecord(prefix + GROUP_MARK);
    super(index.rank(prefix + (isStream ? GROUP_MARK : AFTER_ALL)) - start);
    this.#index = index;
    this.#start = start;
    this.#lastRead = start;
  }

  /** The member with this rank, which must be below `size`. */
  at(rank: number, values = true): CollectionMember {
    const found = this.find(rank);
    if (typeof found !== "number") return found;
    this.#lastRead = this.#start + found;
    return this.#index.memberAt(this.#lastRead, values);
  }

  /** Whether the element of a list with this rank has this value. It copies nothing. */
  hasValueAt(rank: number, value: string): boolean {
    const found = this.find(rank);
    if (typeof found !== "number") return found.value === value;
    return this.#index.hasValueAt(this.#start + found, value);
  }

  apply({ sortKey, member }: MemberChange): void {
    this.change(sortKey, member);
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
