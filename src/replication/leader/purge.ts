/**
 * Decides which tombstones the group drops.
 *
 * A tombstone that every member has is dropped at once. One that exceeds a limit is dropped as soon
 * as a write quorum has stored everything up to it. Members that lack it are then *stale* and need
 * a snapshot (../follower/DESIGN.md). Earlier releases cannot receive one, so the limits apply only
 * after the upgrade marker.
 */
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { minOf } from "../../base/arrays.ts";
import { TombstoneDropper } from "../tombstone-dropper.ts";
import { CATCH_UP_FACTOR } from "../tombstone-limits.ts";
import type { LeaderParts } from "./leadership.ts";

export class Purge {
  readonly dropper = new TombstoneDropper();
  /** Set while a replica that is neither a member nor a learner may return. */
  awaitsReplica = false;
  readonly #parts: LeaderParts;
  /** Tombstones up to this sequence number are dropped even if a member lacks them. */
  #forced = 0;

  constructor(parts: LeaderParts) {
    this.#parts = parts;
  }

  get raisesHorizon(): boolean {
    // The horizon would make up for each of these bugs.
    const isBroken =
      INJECTED_BUG === "tombstone-at-quorum" ||
      INJECTED_BUG === "tombstones-not-kept" ||
      INJECTED_BUG === "old-copy-kept";
    return this.#parts.links.builds.upgraded && !isBroken;
  }

  /** Tombstones up to this sequence number can be dropped. */
  get stableWatermark(): number {
    const { leader } = this.#parts;
    if (this.awaitsReplica && INJECTED_BUG !== "tombstones-not-kept") {
      return this.#forced;
    }
    // The horizon must not pass a stored record, or a crash would make its member stale.
    return this.raisesHorizon
      ? Math.max(leader.storedWatermark, this.#forced)
      : leader.stableWatermark;
  }

  /** Whether tombstones wait for a follower's stored record, which only a heartbeat updates. */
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

  /** Called periodically to apply the limits. */
  tick(): void {
    const { leader, leadership, host } = this.#parts;
    const { replica } = leadership;
    if (!this.raisesHorizon || replica.tombstones === 0) {
      return;
    }
    const connected = leader.followers.filter(({ connected }) => connected);
    const needed = minOf(connected.map(({ needsAbove }) => needsAbove));
    const wanted = Math.max(
      Math.min(host.tombstoneLimits.exceededUpTo(replica, 1), needed),
      host.tombstoneLimits.exceededUpTo(replica, CATCH_UP_FACTOR),
    );
    // With fewer holders, the followers that the next write needs would all be stale.
    const stored = connected
      .filter(({ learner, synced }) => synced && !learner)
      .map(({ storedCommit }) => storedCommit)
      .sort((one, other) => other - one);
    const held = [leader.commitWatermark, ...stored][leader.writeQuorum] ?? 0;
    this.#forced = Math.max(this.#forced, Math.min(wanted, held, leader.commitWatermark));
  }
}
