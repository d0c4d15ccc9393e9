/**
 * Tracks the free disk space for writes, across all groups; see src/core/storage/SPACE.md.
 *
 * Between two measurements of the disk, it adds up the estimated cost of the writes. It measures
 * once per tick, and whenever that sum no longer fits.
 */

import { type KvError, refusal } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import type { Owner } from "#base/scheduling/owner.ts";
import { size } from "#base/text/words.ts";
import type { Step, Task } from "#base/work/tasks.ts";
import type { DiskRoomStatus } from "../../contracts/api/disk-room.ts";
import {
  type DiskCost,
  type DiskPressure,
  type DiskSpace,
  type DiskUse,
  growthLeft,
  NO_COST,
  ROW_SPACE,
  reserveFor,
  roomAfter,
  trustedFreeBytes,
  usedBytesOf,
} from "../../contracts/interfaces/disk-space.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";
import type { Journal, Participant } from "./journal.ts";
import type { Memory } from "./memory.ts";

/**
 * How long the free space measured after a cleanup (a `settle` pass) stays valid. During that time,
 * a write that does not fit is refused without waiting for another cleanup.
 */
const SETTLED_FOR_MS = 1_000;
/**
 * A write waits for deleted data to be freed only if there is more of that data than this share of
 * the disk reserve.
 */
const AWAITED_SHARE = 1 / 16;

/** The parts of the node that DiskRoom uses. */
interface Host {
  readonly settings: { readonly nodeId: string };
  readonly journal: Pick<Journal, "schedule">;
  readonly memory: Pick<Memory, "dataBytes" | "reclaimableDataBytes">;
  readonly clock: Owner;
}

export class DiskRoom implements DiskPressure, Participant {
  readonly #space: DiskSpace;
  readonly #host: Host;
  readonly #logger: Logger;
  readonly #task: Task;
  #use: DiskUse | undefined;
  /**
   * The cost of the writes that the measurement in `#use` does not include: those accepted in this
   * turn, those in the running commit, and those committed since the measurement.
   */
  #accepted = NO_COST;
  #committing = NO_COST;
  #committed = NO_COST;
  /** The size of the data in memory when the last commit began. Later deletes are not on disk. */
  #storedMemoryBytes = 0;
  /** The pass of `settle` that is running, and `#storedMemoryBytes` at its start. */
  #pass: { readonly steps: Iterator<undefined>; readonly memoryBytes: number } | undefined;
  #endedPasses = 0;
  #isPassWanted = false;
  #settled: { use: DiskUse; memoryBytes: number; atMs: number } | undefined;
  #refusedWrites = 0;

  constructor(space: DiskSpace, host: Host, logger: Logger) {
    const { clock } = host;
    this.#space = space;
    this.#host = host;
    this.#logger = logger;
    this.#task = clock.scheduler.pacer.task(clock, "adaptive", (step) => this.#step(step));
    this.#measure();
  }

  /** The disk space for the node's status; undefined if the volume does not report free space. */
  get status(): DiskRoomStatus | undefined {
    const use = this.#use;
    if (use === undefined || !Number.isFinite(use.freeBytes)) return undefined;
    // Count the commit log and the block files by their sizes, not by the rows that they will
    // become. The estimate of those rows is far too high for hot keys.
    return {
      roomBytes: growthLeft({ ...use, uncheckpointedBytes: 0, owedBytes: 0 }),
      usedBytes: usedBytesOf(use),
      reserveBytes: reserveFor(usedBytesOf(use)),
      refusedWrites: this.#refusedWrites,
    };
  }

  measureUsedBytes(): number | undefined {
    return this.#space.measure()?.dataBytes;
  }

  fits(cost: DiskCost, share: number): boolean {
    if (this.#roomAfter(cost, share) >= 0) return true;
    if (this.#committed === NO_COST) return false;
    this.#measure();
    return this.#roomAfter(cost, share) >= 0;
  }

  mayFitLater(cost: DiskCost, share: number): boolean {
    const { clock, memory } = this.#host;
    if (this.#settled === undefined) return true;
    const { use, memoryBytes, atMs } = this.#settled;
    if (clock.nowMs() - atMs > SETTLED_FOR_MS) return true;
    const { reclaimableDataBytes } = memory;
    if (reclaimableDataBytes > AWAITED_SHARE * reserveFor(usedBytesOf(use))) return true;
    const freedBytes = ROW_SPACE * Math.max(0, memoryBytes - memory.dataBytes);
    return roomAfter(use, cost, share) + freedBytes >= 0;
  }

  take(cost: DiskCost): void {
    if (this.#accepted === NO_COST) this.#host.journal.schedule(this);
    this.#accepted = sum(this.#accepted, cost);
  }

  settle(): () => boolean {
    const awaited = this.#endedPasses + (this.#pass === undefined ? 1 : 2);
    this.#isPassWanted = true;
    this.#host.journal.schedule(this);
    return () => this.#endedPasses >= awaited;
  }

  refuse(cost: DiskCost, share: number): KvError {
    const { nodeId } = this.#host.settings;
    const neededDiskBytes = Math.ceil(-this.#roomAfter(cost, share));
    this.#refusedWrites += 1;
    return refusal(
      "out_of_memory",
      `The disk of the node ${nodeId} is nearly full, and lacks ${size(neededDiskBytes)} for ` +
        "this write; delete keys, or give the disk more space.",
      { node: nodeId, neededDiskBytes },
    );
  }

  tick(): void {
    this.#measure();
  }

  takeChanges(): [] {
    if (this.#accepted !== NO_COST) this.#committing = sum(this.#committing, this.#accepted);
    this.#accepted = NO_COST;
    this.#storedMemoryBytes = this.#host.memory.dataBytes;
    return [];
  }

  persisted(): void {
    if (this.#committing !== NO_COST) this.#committed = sum(this.#committed, this.#committing);
    this.#committing = NO_COST;
    if (!this.#isPassWanted || this.#pass !== undefined) return;
    this.#isPassWanted = false;
    this.#pass = { steps: this.#space.settling(), memoryBytes: this.#storedMemoryBytes };
    this.#task.wake();
  }

  /** Returns the space that would be left after a write of this cost; infinite if unknown. */
  #roomAfter(cost: DiskCost, share: number): number {
    const use = this.#use;
    if (use === undefined || !Number.isFinite(trustedFreeBytes(use.freeBytes))) {
      return Number.POSITIVE_INFINITY;
    }
    const unmeasured = sum(sum(this.#accepted, this.#committing), this.#committed);
    return roomAfter(use, sum(unmeasured, cost), share);
  }

  #measure(): void {
    this.#use = this.#space.measure();
    this.#committed = NO_COST;
  }

  #step(step: Step): boolean {
    const { clock, journal } = this.#host;
    if (this.#pass === undefined) return false;
    const { steps, memoryBytes } = this.#pass;
    try {
      while (!steps.next().done) if (step.over) return true;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      // Nothing is lost: the next commit does the remaining work, or reports the failure.
      this.#logger.warn("storage.uncompacted", { reason: error.message });
    }
    this.#measure();
    this.#settled = this.#use && { use: this.#use, memoryBytes, atMs: clock.nowMs() };
    this.#pass = undefined;
    this.#endedPasses += 1;
    if (this.#isPassWanted) journal.schedule(this);
    return false;
  }
}

function sum(one: DiskCost, other: DiskCost): DiskCost {
  return { logBytes: one.logBytes + other.logBytes, rowBytes: one.rowBytes + other.rowBytes };
}
