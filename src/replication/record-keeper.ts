/**
 * Keeps a group's record, and what is to be stored with it. Promises, notes and the like are stored
 * in the turn that brought them. The watermarks, which change with each entry, are stored only now
 * and then: a replica that claims less than it holds is sent more than it needs, and nothing worse.
 */

import type { GroupRecord } from "../api/group-record.ts";
import { INJECTED_BUG } from "../api/injected-bug.ts";
import type { GroupChange } from "../api/storage.ts";
import type { Clock } from "../base/clock.ts";
import { see } from "./election/votes.ts";
import type { Holding } from "./follower/holding.ts";

/** How often the watermarks are stored at least, while entries are. */
const RECORD_EVERY_MS = 100;

const NO_CHANGES: readonly GroupChange[] = [];

export type Change = Omit<GroupChange, "group" | "record">;

export class RecordKeeper {
  /** The record without its two watermarks, which change with each turn and stand below. */
  #record: GroupRecord;
  #watermark: number;
  #commitWatermark: number;
  #changed = false;
  #storedMs = Number.NEGATIVE_INFINITY;
  #staged: Change[] = [];

  constructor(record: GroupRecord) {
    this.#record = record;
    this.#watermark = record.watermark;
    this.#commitWatermark = record.commitWatermark;
  }

  get record(): GroupRecord {
    const record = this.#record;
    const watermark = this.#watermark;
    const commitWatermark = this.#commitWatermark;
    if (record.watermark !== watermark || record.commitWatermark !== commitWatermark) {
      this.#record = { ...record, watermark, commitWatermark };
    }
    return this.#record;
  }

  /** The record from now on; stored with this turn if it is another one. */
  update(record: GroupRecord): void {
    if (record !== this.#record) {
      this.#record = record;
      this.#watermark = record.watermark;
      this.#commitWatermark = record.commitWatermark;
      this.#changed = true;
    }
  }

  /** Stores this with the turn, behind what was staged before. */
  stage(change: Change | undefined): void {
    if (change !== undefined) {
      this.#staged.push(change);
    }
  }

  /** Writes into the record where the state comes from and how complete it is. */
  describe(holding: Holding): void {
    const { epoch, watermark, commitWatermark, half = false } = holding;
    const record = this.#record;
    if (record.synced !== epoch || (record.half ?? false) !== half) {
      // It follows the leader whose state it has: older ones are refused from now on, also in its
      // next life.
      this.update({ ...see(record, epoch), synced: epoch, watermark, commitWatermark, half });
    } else {
      this.#watermark = watermark;
      this.#commitWatermark = commitWatermark;
    }
  }

  /** What this turn has to store, with the record behind everything else. */
  take(group: number, clock: Pick<Clock, "nowMs">): readonly GroupChange[] {
    if (!this.#changed && this.#staged.length === 0) {
      return NO_CHANGES;
    }
    const nowMs = clock.nowMs();
    const changes: GroupChange[] = [];
    // Tombstones are forgotten below the watermark, so a replica must not claim a lower one later.
    let bound = false;
    for (const change of this.#staged) {
      changes.push({ group, ...change });
      bound ||= change.adopt === true || (change.forgotten?.length ?? 0) > 0;
    }
    this.#staged = [];
    const due = changes.length > 0 && nowMs - this.#storedMs >= RECORD_EVERY_MS;
    if (this.#changed || bound || due) {
      this.#changed = false;
      this.#storedMs = nowMs;
      changes.push({ group, record: stored(this.record) });
    }
    return changes;
  }
}

function stored(record: GroupRecord): GroupRecord {
  return INJECTED_BUG === "forget-promise"
    ? { ...record, promised: record.synced, before: 0 }
    : record;
}
