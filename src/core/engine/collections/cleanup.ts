/**
 * Deletes the members of collections that no key refers to anymore. Whatever removes a collection
 * (`DEL`, `SET`, expiry, eviction) writes only its key, and needs to know nothing about members.
 *
 * When the leader finds members without a key (an *orphan*), it waits until all its writes so far
 * are committed before it deletes them. Otherwise an election could bring the key back without its
 * members. Nothing records the work that is left: a new leader checks every ID once.
 */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import type { Operation } from "../../contracts/requests/operations.ts";
import { kindOf } from "../../contracts/requests/transaction.ts";
import { idOfMember, isMemberKey, prefixOf } from "../../entries/collections/member-entry.ts";
import { ID_LENGTH, MEMBER_BYTES } from "../../entries/collections/metadata.ts";
import type { Write } from "../../entries/formats/entry.ts";
import { hasMetadata } from "../../entries/formats/value.ts";
import { BACKLOG_GAIN, STEP_ENTRIES } from "../../entries/quota.ts";
import { AFTER_ALL } from "../../entries/store/collection-index.ts";
import { PacedWrites } from "../paced-writes.ts";

/**
 * If the replica has grown by this much, cleanup starts without waiting for the next tick. All of
 * that growth might be members of collections that have lost their key.
 */
const EARLY_ABOVE_BYTES = 512 * 1024;
/** If more collections than this may have lost their key, all IDs are checked instead. */
const SUSPECTS_MAX = 50_000;
/** A new leader checks this many IDs at once. */
const FIRST_CHECKS = 64;
/**
 * A request with more writes than this is *large*. Cleanup normally keeps pace with writes by
 * deleting in proportion to them. For a large request, that would block too long, so the deletions
 * are added to a backlog (the debt) instead.
 */
const LARGE_WRITES = 4_000;
/**
 * Limits on the backlog of deletions. Above `throttled`, large requests wait for cleanup. Above
 * `max`, that has not been enough: large requests then stop adding to the backlog, and instead make
 * the cleanup steps larger, as small requests do.
 */
const DEBT = { throttled: STEP_ENTRIES, max: 8 * STEP_ENTRIES };

/**
 * A collection that has members but no key. `awaited` was the leader's newest sequence number when
 * the collection was found.
 */
interface Orphan {
  readonly id: string;
  readonly awaited: number;
}

export class Cleanup {
  readonly #leader: Proposer;
  readonly #writes: PacedWrites;
  /** The IDs of collections that may have lost their key. */
  #suspects: string[] = [];
  /**
   * The position of the scan that checks all collection IDs for orphans. `#sweepsAgain` says that
   * another scan must follow this one.
   */
  #sweepFrom: string | undefined = "";
  #sweepsAgain = false;
  /** The collections whose members are to be deleted, oldest first. */
  readonly #orphans: Orphan[] = [];
  /**
   * The number of deletions that cleanup owes for large requests (see LARGE_WRITES). `#debtors`
   * holds the kinds of those requests.
   */
  #debt = 0;
  readonly #debtors = new Set<string>();
  /** Whether cleanup is throttling large requests, until the backlog is low enough again. */
  #isThrottling = false;
  /**
   * The number of values that large requests have stored. They have counted toward `#debt`, so they
   * do not also count toward the quota of deletions per step.
   */
  #exempt = 0;
  /** The replica's size at the last step. */
  #bytes = 0;

  constructor(leader: Proposer) {
    this.#leader = leader;
    this.#writes = new PacedWrites(leader, {
      portion: (limit, isOwed) => this.#portion(limit, isOwed),
      stored: () => leader.replica.stored - this.#exempt,
    });
    leader.replica.collections.onReleased = this.suspect;
    // Most stores have few large collections, so this usually finds all orphans before any write.
    if (!leader.replica.isLoading) this.#findOrphans(FIRST_CHECKS);
  }

  readonly suspect = (id: string): void => {
    if (this.#leader.replica.bytes > this.#bytes + EARLY_ABOVE_BYTES) this.#writes.wake();
    if (this.#suspects.push(id) <= SUSPECTS_MAX) return;
    this.#suspects = [];
    this.#sweepsAgain = true;
  };

  /**
   * Accounts for the members that a batch has added to collections which it has also removed. The
   * replica never saw metadata that counts those members, and may not know the collection at all.
   */
  proposed(writes: readonly Write[]): void {
    let stored: Map<string, number> | undefined;
    for (const write of writes) {
      if (!isMemberKey(write.key) || write.value === undefined) continue;
      const id = idOfMember(write.key);
      stored ??= new Map();
      stored.set(id, (stored.get(id) ?? 0) + MEMBER_BYTES + write.key.length + write.value.length);
    }
    if (stored === undefined) return;
    for (const write of writes) {
      if (hasMetadata(write.type)) stored.delete((write.value as string).slice(0, ID_LENGTH));
    }
    for (const [id, bytes] of stored) {
      this.#leader.replica.collections.orphans.grow(id, bytes);
      this.suspect(id);
    }
  }

  /** Records the writes of a request that may be large. */
  written(operations: readonly Operation[], writes: readonly Write[]): void {
    if (writes.length <= LARGE_WRITES || this.#debt > DEBT.max) return;
    const values = writes.reduce((sum, { value }) => sum + Number(value !== undefined), 0);
    if (values <= LARGE_WRITES) return;
    this.#exempt += values;
    this.#debt += BACKLOG_GAIN * values;
    this.#debtors.add(kindOf(operations));
  }

  /** Whether the request must wait for cleanup. The engine asks again after each commit. */
  holdsBack(operations: readonly Operation[]): boolean {
    const isBehind = this.#debt > DEBT.throttled && this.#orphans.length > 0;
    const mustWait = isBehind && this.#debtors.has(kindOf(operations));
    this.#isThrottling ||= mustWait;
    return mustWait;
  }

  /** Called periodically to start any pending cleanup, which then runs by itself until done. */
  tick(): void {
    this.#bytes = this.#leader.replica.bytes;
    if (this.isDone) this.#repay(this.#debt);
    else this.#writes.wake();
  }

  committed(): void {
    if (this.#isSettled(this.#orphans[0])) this.#writes.wake();
    else this.#writes.committed();
  }

  stop(): void {
    this.#writes.hasEnded = true;
    const { collections } = this.#leader.replica;
    if (collections.onReleased === this.suspect) collections.onReleased = undefined;
  }

  get isDone(): boolean {
    const hasChecked = this.#sweepFrom === undefined && !this.#sweepsAgain;
    return hasChecked && this.#orphans.length + this.#suspects.length === 0;
  }

  /** An upper bound on the memory of the members left to delete. Infinite while unknown. */
  get pendingBytes(): number {
    const isKnown = this.#sweepFrom === undefined;
    return isKnown ? this.#leader.replica.collections.orphans.bytes : Number.POSITIVE_INFINITY;
  }

  #isSettled(orphan: Orphan | undefined): orphan is Orphan {
    if (orphan === undefined) return false;
    return this.#leader.commitWatermark >= orphan.awaited || INJECTED_BUG === "cleaned-early";
  }

  #portion(limit: number, isOwed: boolean): number {
    const checked = this.#orphans.length < SUSPECTS_MAX ? this.#findOrphans(limit) : 0;
    // A throttled client waits for these deletions, so delete more at once than usual.
    const deleted = this.#deleteMembers(this.#isThrottling && !isOwed ? LARGE_WRITES : limit);
    if (this.isDone) this.#repay(this.#debt);
    else if (!isOwed) this.#repay(deleted);
    this.#bytes = this.#leader.replica.bytes;
    return Math.max(checked, deleted);
  }

  /** Looks for collections that have members but no key. Returns how many IDs it has checked. */
  #findOrphans(limit: number): number {
    const { replica, sequence: awaited } = this.#leader;
    const { collections } = replica;
    const ids = this.#suspects.splice(-limit);
    if (this.#sweepFrom === undefined && this.#sweepsAgain) {
      this.#sweepFrom = "";
      this.#sweepsAgain = false;
    }
    // New IDs sort last, so this scan ends only if it checks IDs faster than clients create them.
    for (let left = limit; this.#sweepFrom !== undefined && left > 0; left--) {
      const id = collections.firstId(this.#sweepFrom);
      this.#sweepFrom = id && id + AFTER_ALL;
      if (id !== undefined) ids.push(id);
    }
    for (const id of new Set(ids)) {
      if (!collections.isOrphan(id)) continue;
      collections.foundOrphan(id);
      this.#orphans.push({ id, awaited });
    }
    return ids.length;
  }

  #repay(deletions: number): void {
    this.#debt = Math.max(0, this.#debt - deletions);
    if (this.#debt <= DEBT.throttled) this.#isThrottling = false;
    if (this.#debt === 0) this.#debtors.clear();
  }

  /**
   * Deletes up to `limit` members of orphaned collections, and returns how many. An orphan that has
   * no members left counts as one.
   */
  #deleteMembers(limit: number): number {
    const { collections, reclaimBytesMax } = this.#leader.replica;
    // An ID may have been found twice, and a batch must not have a key twice.
    const keys = new Set<string>();
    let handled = 0;
    let bytes = 0;
    const hasRoom = () => handled < limit && bytes <= reclaimBytesMax;
    for (let next = this.#orphans[0]; hasRoom() && this.#isSettled(next);) {
      const prefix = prefixOf(next.id);
      const [start, end] = [collections.rank(prefix), collections.rank(prefix + AFTER_ALL)];
      let rank = start;
      for (; rank < end && hasRoom(); rank++, handled++) {
        keys.add(collections.keyAt(rank));
        bytes += collections.bytesAt(rank);
      }
      if (start === end) handled += 1;
      if (rank === end) this.#orphans.shift();
      next = this.#orphans[0];
    }
    const tombstones = Array.from(keys, (key): Write => ({ key, value: undefined }));
    if (tombstones.length > 0) this.#leader.propose(tombstones, undefined);
    return handled;
  }
}
