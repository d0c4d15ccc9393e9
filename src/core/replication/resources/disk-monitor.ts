/**
 * Measures how long this node's commits take, and decides whether its disk is slow.
 *
 * Commits are averaged over windows of one FAILOVER_TIMEOUT. The verdict changes only after several
 * windows in a row, so neither a single long commit nor a checkpoint changes it. A window starts
 * only with a commit, so an idle node with a slow disk commits occasionally to find out whether the
 * disk has recovered.
 */

import type { Logger } from "#base/logging/log.ts";
import { memoryShortage, named } from "#base/text/terms.ts";
import type { DiskRoomStatus } from "../../contracts/api/disk-room.ts";
import type { DiskPressure } from "../../contracts/interfaces/disk-space.ts";
import type { GroupChange } from "../../contracts/interfaces/storage.ts";
import {
  type CommitTimes,
  type DiskStatus,
  SLOW_COMMIT_MS,
} from "../../contracts/protocol/disk.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";

/** The length of a measuring window if FAILOVER_TIMEOUT is not set, as on a worker. */
export const DISK_WINDOW_MS = 2_000;
/** How many windows in a row it takes to change the verdict between slow and not slow. */
export const DISK_WINDOWS = 3;
/**
 * A slow disk has recovered when its commits average less than this. The gap to SLOW_COMMIT_MS
 * keeps the verdict from flapping.
 */
const RECOVERED_MS = SLOW_COMMIT_MS / 2;

const ORDINARY_COMMIT = { entries: 1_000, bytes: 1024 * 1024 };

/**
 * A slow disk that is idle is measured again with an extra commit. Each commit blocks the node, so
 * the pause between two such commits is this multiple of the commit time.
 */
const PROBE_AFTER_COMMITS = 10;
const PROBE_AFTER_MS_MAX = 10_000;

export interface DiskMonitorOptions {
  readonly windowMs: number;
  /** What happens, or what to do, if the disk is slow; for the log. */
  readonly advice: string;
  readonly logger: Logger;
}

/** Tracks how much disk space is left for writes. DiskRoom in disk-room.ts implements it. */
interface DiskSpaceTracker extends DiskPressure {
  readonly status: DiskRoomStatus | undefined;
  /** Measures the database's size now, because `status` may predate the last checkpoint. */
  measureUsedBytes(): number | undefined;
  tick(): void;
}

export class DiskMonitor {
  /** The free-space tracker. The node sets it after creating its journal, if it has a volume. */
  room: DiskSpaceTracker | undefined;
  readonly #options: DiskMonitorOptions;
  #status: DiskStatus = { commitMs: 0, slow: false };
  /** The start of the current window's first commit. */
  #startedMs = 0;
  #commits = 0;
  #totalMs = 0;
  /** How many windows in a row have contradicted the verdict. */
  #contradictions = 0;
  #next = { startedMs: Number.NaN, endedMs: Number.NaN };

  constructor(options: DiskMonitorOptions) {
    this.#options = options;
  }

  /** The result of the last complete window. */
  get status(): DiskStatus {
    return this.#status;
  }

  /** The `diskRoom` field for the node's status, or no field if the free space is unknown. */
  get roomStatus(): { diskRoom?: DiskRoomStatus } {
    const diskRoom = this.room?.status;
    return diskRoom ? { diskRoom } : {};
  }

  /** The commit of the current turn. Its times are filled in when the turn ends. */
  get nextCommit(): CommitTimes {
    return this.#next;
  }

  /** Fills in the times of `nextCommit`. The two are equal if the turn had nothing to store. */
  endTurn(startedMs: number, endedMs: number): void {
    this.#next.startedMs = startedMs;
    this.#next.endedMs = endedMs;
    this.#next = { startedMs: Number.NaN, endedMs: Number.NaN };
  }

  committed(startedMs: number, endedMs: number, changes: readonly GroupChange[] = []): void {
    this.endTurn(startedMs, endedMs);
    if (this.#commits === 0) {
      this.#startedMs = startedMs;
    }
    this.#commits += endedMs - startedMs < RECOVERED_MS ? 1 : weightOf(changes);
    this.#totalMs += endedMs - startedMs;
    this.tick(endedMs);
  }

  /**
   * Called periodically, so that a measuring window ends even if no further commit arrives. Returns
   * true if the node should commit something, so that the disk is measured again.
   */
  tick(nowMs: number): boolean {
    if (this.#commits > 0 && nowMs - this.#startedMs >= this.#options.windowMs) {
      this.#endWindow();
    }
    const idleMs = Math.min(PROBE_AFTER_COMMITS * this.status.commitMs, PROBE_AFTER_MS_MAX);
    // One slow window already keeps the leadership away from a preferred node.
    const isSuspect = this.status.slow || this.status.commitMs >= SLOW_COMMIT_MS;
    return isSuspect && this.#commits === 0 && nowMs - this.#startedMs >= idleMs;
  }

  #endWindow(): void {
    const commitMs = Math.round((this.#totalMs / this.#commits) * 1_000) / 1_000;
    this.#commits = 0;
    this.#totalMs = 0;
    const { slow } = this.#status;
    const contradicts = slow ? commitMs < RECOVERED_MS : commitMs >= SLOW_COMMIT_MS;
    this.#contradictions = contradicts ? this.#contradictions + 1 : 0;
    if (this.#contradictions < DISK_WINDOWS) {
      this.#status = { commitMs, slow };
      return;
    }
    this.#contradictions = 0;
    this.#status = { commitMs, slow: !slow };
    const { logger, advice } = this.#options;
    if (slow) {
      logger.info("storage.fast", { commitMs });
    } else {
      logger.warn("storage.slow", { commitMs, reason: advice });
    }
  }
}

/**
 * Returns how many ordinary commits these changes count as. A large commit counts as several,
 * because it takes long on any disk.
 */
function weightOf(changes: readonly GroupChange[]): number {
  let weight = 0;
  for (const { entries = [], incoming = [], forgotten = [], blocks = [] } of changes) {
    for (const { length } of blocks) weight += length / ORDINARY_COMMIT.bytes;
    weight += (entries.length + incoming.length + forgotten.length) / ORDINARY_COMMIT.entries;
    for (const entry of entries) weight += entrySizeOf(entry) / ORDINARY_COMMIT.bytes;
  }
  return Math.max(1, weight);
}

/** Returns the log's advice about a slow disk, for a node with these settings. */
export function slowDiskAdvice(node: { role: string; failoverMs?: number | undefined }): string {
  const consequence =
    node.role === "worker"
      ? "The controller moves its primaries to workers with faster disks, if there are any."
      : node.failoverMs === undefined
        ? `If it is the leader, it stays the leader because ${named("FAILOVER_TIMEOUT")} is not ` +
          "set; run kvnode promote on a node with a faster disk."
        : "If it is the leader, it hands over to a follower with a faster disk, if there is one.";
  return memoryShortage() ?? `This node's disk is slow; check or replace it. ${consequence}`;
}
