/**
 * Decides which tombstones the group drops.
 *
 * A tombstone that every member has is dropped at once. A tombstone that exceeds the age or size
 * limit is dropped as soon as a write quorum has stored everything up to it. Members that lack it
 * are then *stale* and need a snapshot (../follower/DESIGN.md).
 */

import { minOf, pushAll } from "#base/structures/arrays.ts";
import type { Step } from "#base/work/tasks.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { TombstoneDropper } from "../tombstone-dropper.ts";
import type { LeaderParts } from "./leadership.ts";

/** How long the tombstones that a catch-up needs are kept after the follower's link has closed. */
const RECONNECT_MS = 15_000;

export class Purge {
  readonly dropper = new TombstoneDropper();
  /** Set while a replica that is neither a member nor a learner may return. */
  awaitsReplica = false;
  readonly #parts: LeaderParts;
  /** Tombstones up to this sequence number are dropped even if a member lacks them. */
  #forced = 0;
  /** The keys whose entries are gone from memory, but not from the disk. */
  #dropped: string[] = [];
  /** By index, the tombstones that each follower needed when it was last seen catching up. */
  readonly #catchingUp = new Map<number, { readonly needsAbove: number; readonly atMs: number }>();

  constructor(parts: LeaderParts) {
    this.#parts = parts;
  }

  /**
   * Drops the next tombstones from memory. `handedToStorage` is a sequence number.
   */
  drop(handedToStorage: number, step: Step): void {
    this.add(this.dropper.drop(this.#parts.leadership.replica, handedToStorage, step));
  }

  add(dropped: readonly string[]): void {
    pushAll(this.#dropped, dropped);
  }

  takeDropped(): readonly string[] {
    const dropped = this.#dropped;
    if (dropped.length > 0) this.#dropped = [];
    return dropped;
  }

  get raisesHorizon(): boolean {
    // Raising the horizon would make the affected follower take a snapshot, and mask these bugs.
    if (INJECTED_BUG === "tombstone-at-quorum") return false;
    if (INJECTED_BUG === "tombstones-not-kept") return false;
    if (INJECTED_BUG === "old-copy-kept") return false;
    return true;
  }

  /** Tombstones up to this sequence number can be dropped. */
  get stableWatermark(): number {
    const { leader } = this.#parts;
    if (this.awaitsReplica && INJECTED_BUG !== "tombstones-not-kept") {
      return this.#forced;
    }
    // Purge only up to the commit watermarks that the followers have stored. Otherwise a follower
    // that crashes would restart below the horizon and need a snapshot.
    return this.raisesHorizon
      ? Math.max(leader.storedWatermark, this.#forced)
      : leader.stableWatermark;
  }

  /**
   * Whether tombstones can't be dropped until a follower reports a higher stored commit watermark.
   * Only a heartbeat makes a follower send that report.
   */
  get awaitsReports(): boolean {
    const { leader, leadership } = this.#parts;
    return (
      this.raisesHorizon &&
      leadership.replica.tombstones > 0 &&
      leader.followers.some(
        ({ connected, storedCommit }) => connected && storedCommit < leader.commitWatermark,
      )
    );
  }

  /** Forces the purge of the tombstones that exceed the age or size limit. Called periodically. */
  tick(): void {
    const { leader, leadership, host } = this.#parts;
    const { replica } = leadership;
    const needed = this.#neededAbove();
    if (!this.raisesHorizon || replica.tombstones === 0) {
      return;
    }
    const connected = leader.followers.filter(({ connected }) => connected);
    const wanted = host.tombstoneLimits.exceededUpTo(replica, needed);
    // Purge only what a write quorum has stored. Otherwise the followers that the next write needs
    // could all become stale.
    const stored = connected
      .filter(({ learner, synced }) => synced && !learner)
      .map(({ storedCommit }) => storedCommit)
      .sort((one, other) => other - one);
    const held = [leader.commitWatermark, ...stored][leader.writeQuorum] ?? 0;
    this.#forced = Math.max(this.#forced, Math.min(wanted, held, leader.commitWatermark));
  }

  /**
   * Returns the sequence number above which tombstones are needed by the followers that are
   * connected or will probably resume a catch-up.
   */
  #neededAbove(): number {
    const { leader, clock } = this.#parts;
    const nowMs = clock.nowMs();
    const needs = leader.followers.map(({ connected, streaming, needsAbove }, index) => {
      if (connected && !streaming) this.#catchingUp.set(index, { needsAbove, atMs: nowMs });
      const last = this.#catchingUp.get(index);
      if (last !== undefined && (streaming || nowMs - last.atMs > RECONNECT_MS)) {
        this.#catchingUp.delete(index);
      }
      return connected ? needsAbove : this.#catchingUp.get(index)?.needsAbove;
    });
    return minOf(needs.filter((need) => need !== undefined));
  }
}
