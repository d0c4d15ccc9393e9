/** The members of a collection as one entry each. Collection writes the metadata. */

import { GROUP_TAG } from "../../entries/collections/group-records.ts";
import {
  type CollectionMember,
  type End,
  expiring,
  isGroupRecord,
  isNamedByKey,
  isScored,
  type MemberHeader,
  memberKey,
  memberOf,
  prefixOf,
  storedValue,
  valueLengthOf,
} from "../../entries/collections/member-entry.ts";
import { MEMBER_BYTES } from "../../entries/collections/metadata.ts";
import type { View } from "../view.ts";
import { LOOKUP_COST } from "../work.ts";

/** Comparing this many bytes counts as examining one element, as it takes about as long. */
const BYTES_PER_EXAMINED = 64;

/** A search for a value in a list. */
export interface Search {
  readonly value: string;
  readonly from: End;
}

interface Found {
  readonly name: string;
  readonly key: string;
  readonly member: MemberHeader | undefined;
}

export class SeparateMembers {
  size: number;
  bytes: number;
  readonly #view: View;
  readonly #id: string;
  #knownPrefix: string | undefined;
  /** The result of the last `get`, until the next change. Many commands read and then write. */
  #found: Found | undefined;

  constructor(view: View, id: string, size = 0, bytes = 0) {
    this.size = size;
    this.bytes = bytes;
    this.#view = view;
    this.#id = id;
  }

  /**
   * The key prefix of the members. It is computed lazily, because most commands on a list or stream
   * never need it.
   */
  get #prefix(): string {
    this.#knownPrefix ??= prefixOf(this.#id);
    return this.#knownPrefix;
  }

  get order() {
    return this.#view.types.orderOf(this.#prefix);
  }

  /** Recomputes `size` from the index, and returns it. */
  count(): number {
    this.size = this.order.size;
    return this.size;
  }

  get(name: string): string | undefined {
    const key = memberKey(this.#prefix, name);
    const member = this.read(key);
    this.#found = { name, key, member };
    return member?.value;
  }

  read(key: string): CollectionMember | undefined {
    const { value, expiresAtMs } = this.#view.types.getMember(key) ?? {};
    const member = value === undefined ? undefined : expiring(memberOf(key, value), expiresAtMs);
    this.#view.types.countRead(this.#id, member);
    return member;
  }

  /**
   * Looks up a member. Its value is not copied if the entry's key alone gives its name and order.
   */
  header(name: string, key = memberKey(this.#prefix, name)): MemberHeader | undefined {
    if (!isNamedByKey(key)) return this.read(key);
    const { value, valueBytes, expiresAtMs } = this.#view.types.memberHeader(key) ?? {};
    const member = value === undefined ? undefined : { name, value, valueBytes, expiresAtMs };
    this.#view.types.countRead(this.#id, member);
    return member;
  }

  set(name: string, value: string, expiresAtMs?: number): boolean {
    const found = this.#found?.name === name ? this.#found : undefined;
    const key = found?.key ?? memberKey(this.#prefix, name);
    const old = found ? found.member : this.header(name, key);
    if (old !== undefined && isScored(key)) this.#record(key, old, true);
    const member = expiring({ name, value }, expiresAtMs);
    this.#view.types.putMember(key, storedValue(this.#prefix, member), expiresAtMs);
    this.#record(key, member, false);
    if (old === undefined && isGroupRecord(key)) this.bytes += MEMBER_BYTES;
    else if (old === undefined) this.size += 1;
    this.bytes += value.length + (old === undefined ? name.length : -valueLengthOf(old));
    return old === undefined;
  }

  /** Like `set` without any lookup, for a member that is known to be new and has no TTL. */
  insert(member: CollectionMember): void {
    const prefix = this.#prefix;
    const key = memberKey(prefix, member.name);
    this.#view.types.addMember(prefix, key, storedValue(prefix, member));
    this.#record(key, member, false);
    this.size += 1;
    this.bytes += member.name.length + member.value.length;
  }

  add(_: End, name: string, value: string): boolean {
    return this.set(name, value);
  }

  delete(name: string, known?: MemberHeader): boolean {
    const key = memberKey(this.#prefix, name);
    const old = known ?? this.header(name, key);
    if (old === undefined) return false;
    this.#view.types.putMember(key, undefined);
    this.#record(key, old, true);
    if (isGroupRecord(key)) this.bytes -= MEMBER_BYTES;
    else this.size = this.size > 1 ? this.size - 1 : this.order.size;
    this.bytes = Math.max(0, this.bytes - name.length - valueLengthOf(old));
    return true;
  }

  rank(position: string): number {
    return this.order.rank(this.#prefix + position);
  }

  at(rank: number, values: boolean): CollectionMember {
    return this.order.at(rank, values);
  }

  /**
   * Returns how many members a search can skip from this rank on, before it reaches a match or a
   * chunk. A long element that nearly matches counts as several examined ones.
   */
  passed(rank: number, { value, from }: Search, limit: number): number {
    const { order } = this;
    const step = from === "first" ? 1 : -1;
    const count = Math.min(limit, from === "first" ? order.size - rank : rank + 1);
    let passed = 0;
    for (let at = rank; passed < count && !order.isChunkAt(at); at += step, passed++) {
      const compared = order.mismatchAt(at, value);
      // The next call starts at this match, and counts it then.
      if (compared === 0 && passed > 0) break;
      this.#view.work.examined(LOOKUP_COST + Math.floor(compared / BYTES_PER_EXAMINED));
      if (compared === 0) break;
    }
    return passed;
  }

  #record(key: string, member: CollectionMember, isRemoved: boolean): void {
    this.#found = undefined;
    const prefix = isGroupRecord(key) ? this.#prefix + GROUP_TAG : this.#prefix;
    this.#view.types.pending.record(prefix, { key, member, isRemoved });
  }
}
