/**
 * Hashes. A field that has expired stays stored until the leader removes it, and this class hides
 * it meanwhile. As in Redis, `size` and `exists` still count it. So do `length` and `at`.
 *
 * Redis orders a small hash by expiry time, so a field moves whenever its TTL is set or removed.
 */

import {
  type CollectionMember,
  isMemberKey,
  isNamedByKey,
  type MemberHeader,
  memberOf,
} from "../../entries/collections/member-entry.ts";
import type { View } from "../view.ts";
import { Collection, type MemberPage } from "./collection.ts";

/** Sampling gives up after this many misses, because passing over all fields is then quicker. */
const MISSES_MAX = 4_096;
/**
 * One removal of expired fields stops after reading this many bytes. A field with a long name must
 * be read together with its value.
 */
const READ_BYTES_MAX = 4 * 1024 * 1024;
/** A hash with up to this many separate fields loses all that have expired in one change. */
const TESTED_WHOLE_MAX = 64;

export class Hash extends Collection {
  #hasRemovedExpired = false;

  constructor(view: View, key: string) {
    super(view, key, "hash");
  }

  /** Whether any field may have a TTL. This may stay true after the last TTL is gone. */
  get hasTtls(): boolean {
    return this.extra !== "";
  }

  override header(name: string): MemberHeader | undefined {
    const field = super.header(name);
    return field && this.view.hasExpired(field) ? undefined : field;
  }

  override get(name: string): string | undefined {
    return this.hasTtls && this.header(name) === undefined ? undefined : super.get(name);
  }

  /** Without an expiry time, the field loses its TTL. */
  override set(name: string, value: string, expiresAtMs?: number): boolean {
    const old = this.hasTtls ? super.header(name) : undefined;
    const hadExpired = this.#noteExpired(old);
    const isNew = super.set(name, value, expiresAtMs);
    const isTimed = (expiresAtMs ?? old?.expiresAtMs) !== undefined;
    if (isTimed && this.isPacked) this.move(name, expiresAtMs);
    return isNew || hadExpired;
  }

  /** Like `set`, but a field that exists keeps its TTL and its place. */
  update(name: string, value: string): void {
    const old = this.hasTtls ? this.header(name) : undefined;
    if (old === undefined) this.set(name, value);
    else super.set(name, value, old.expiresAtMs);
  }

  /** Changes the TTL of a field that exists. A time in the past deletes it, and returns false. */
  expire(name: string, expiresAtMs: number | undefined): boolean {
    const stays = expiresAtMs === undefined || expiresAtMs > this.view.clockMs;
    if (!stays) super.delete(name);
    else if (this.isPacked) this.move(name, expiresAtMs);
    else super.set(name, this.view.work.unheld(() => super.get(name)) as string, expiresAtMs);
    return stays;
  }

  /**
   * Deletes the field even if it has expired, because the next leader's clock may be behind and
   * would revive it.
   */
  override delete(name: string): boolean {
    const hadExpired = this.hasTtls && this.#noteExpired(super.header(name));
    return super.delete(name) && !hadExpired;
  }

  /**
   * Deletes expired fields. A small hash tests all its fields. A large one tests only the fields
   * with these entry keys, which the caller has just found expired.
   */
  deleteExpired(keys: readonly string[]): void {
    const { view } = this;
    const isSmall = this.isPacked || this.size <= TESTED_WHOLE_MAX;
    const fields: MemberHeader[] = isSmall ? super.slice(0, this.length, false) : [];
    const limit = isSmall ? 0 : view.work.removalsLeft(1 / 4);
    for (const key of keys.filter(isMemberKey).slice(0, limit)) {
      const stored = isNamedByKey(key) ? "" : view.types.getMember(key)?.value;
      const field = stored === undefined ? undefined : super.header(memberOf(key, stored).name);
      if (field !== undefined) fields.push(field);
      if (view.work.touchedBytes > READ_BYTES_MAX) break;
    }
    this.deleteAll(fields.filter((field) => this.#noteExpired(field)));
  }

  override slice(start = 0, end = this.length, values = true): CollectionMember[] {
    if (!this.hasTtls) return super.slice(start, end, values);
    const ranks = this.liveRanks(start, end);
    this.view.work.expectReads(ranks.length);
    return ranks.map((rank) => this.at(rank, values));
  }

  override scan(cursor: number, count: number, startOf?: (nameHash: number) => number): MemberPage {
    const page = super.scan(cursor, count, startOf);
    return { ...page, members: page.members.filter((field) => !this.view.hasExpired(field)) };
  }

  /** The ranks of the fields that have not expired. It reads no name or value. */
  liveRanks(start = 0, end = this.length): number[] {
    const expiries = this.expiries();
    const ranks: number[] = [];
    for (let rank = start; rank < end; rank++) {
      if (!this.view.hasExpired({ expiresAtMs: expiries.expiryAt(rank) })) ranks.push(rank);
      if (rank % 64 === 63) this.view.work.examined(64);
    }
    return ranks;
  }

  /**
   * Returns random ranks of unexpired fields. As in HRANDFIELD, a negative `count` allows repeats.
   * Returns undefined if passing over all fields would be quicker.
   */
  sample(count: number): number[] | undefined {
    const { length } = this;
    if (2 * Math.abs(count) > length) return undefined;
    this.view.work.expectReads(Math.abs(count));
    const expiries = this.expiries();
    const ranks: number[] = [];
    const taken = new Set<number>();
    for (let misses = 0; ranks.length < Math.abs(count);) {
      const rank = Math.floor(Math.random() * length);
      if (!taken.has(rank) && !this.view.hasExpired({ expiresAtMs: expiries.expiryAt(rank) })) {
        ranks.push(rank);
        if (count > 0) taken.add(rank);
      } else if (++misses > Math.min(length, MISSES_MAX)) return undefined;
    }
    return ranks;
  }

  /** Returns whether the field has expired. The caller then removes or replaces it. */
  #noteExpired(field: MemberHeader | undefined): boolean {
    if (field === undefined || !this.view.hasExpired(field)) return false;
    if (!this.#hasRemovedExpired) this.view.events?.add("h hexpired", this.key);
    this.#hasRemovedExpired = true;
    return true;
  }
}
