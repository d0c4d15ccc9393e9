/**
 * Returns memory and disk space to the system after deletes, whether or not more writes arrive.
 * Once a second it starts a compaction pass over the replicas and one over the storage, as
 * throttled background work. It also checkpoints the commit log, checks that the files are in
 * place, and verifies the database's rows after a start from a memory image.
 */

import type { Logger } from "#base/logging/log.ts";
import { UnusedMemory } from "#base/memory/unused-memory.ts";
import type { YoungGarbage } from "#base/memory/young-garbage.ts";
import { residentBytes } from "#base/net/open-files.ts";
import type { Owner } from "#base/scheduling/owner.ts";
import type { Step } from "#base/work/tasks.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import type { Node } from "#core/replication/node/node.ts";
import { CHECK_FILES_EVERY_MS } from "./file-guard.ts";
import type { NodeStorage } from "./load-storage.ts";
import type { Rescue } from "./rescue.ts";

const CHECK_EVERY_MS = 1_000;
/** The data counts as settled if its size changes by at most this fraction between two checks. */
const SETTLED_SHARE = 1 / 1_000;
const SETTLED_MIN_BYTES = 16 * 1024;
/**
 * The node counts as idle if it creates less garbage than this between two checks. That corresponds
 * to a few hundred requests at most.
 */
const QUIET_GARBAGE_BYTES = 1_000_000;
/** Reading a row leaves this multiple of its size as garbage. */
const ROW_GARBAGE = 4;
/** How many checks skip the disk work after it has failed. */
const CHECKS_AFTER_FAILURE = 60;

export interface HousekeepingParts {
  /** Checks the files in use. Undefined for a node in memory. */
  readonly rescue?: Pick<Rescue, "warnOfEarlier" | "check" | "close"> | undefined;
  readonly node: Node;
  readonly storage: NodeStorage;
  readonly garbage: YoungGarbage;
  readonly clock: Owner;
  readonly logger: Logger;
}

type TaskKind = "memory" | "disk" | "verification";

export class Housekeeping {
  readonly #parts: HousekeepingParts;
  readonly #unused = new UnusedMemory();
  readonly #running = new Map<TaskKind, Generator<undefined>>();
  #dataBytes = 0;
  #garbageBytes = 0;
  #checksWithoutTraffic = 0;
  #diskChecksToSkip = 0;
  #verificationsToSkip = 0;
  #lacksRoom = false;
  /** Wakes the tasks that wait for a background sync. */
  readonly #paused: (() => void)[] = [];

  constructor(parts: HousekeepingParts) {
    this.#parts = parts;
    const { clock, storage, rescue } = parts;
    rescue?.warnOfEarlier();
    clock.scheduler.checks.every(clock, CHECK_EVERY_MS, () => this.#check());
    clock.scheduler.checks.every(clock, CHECK_FILES_EVERY_MS, () => {
      if (rescue?.check() && !parts.node.journal.failure) this.#forceCommit();
    });
    const task = clock.scheduler.pacer.task(clock, "adaptive", (step) => this.#checkpoint(step));
    storage.onCheckpointDue?.(() => {
      task.wake();
      while (this.#paused.length > 0) this.#paused.pop()?.();
    });
  }

  /**
   * Aborts the running passes. Call this before the storage is closed, in the same event loop turn
   * in which `clock` is shut down.
   */
  close(): void {
    for (const steps of this.#running.values()) steps.return(undefined);
    this.#parts.rescue?.close();
  }

  #check(): void {
    const { node, garbage } = this.#parts;
    const { dataBytes } = node.memory;
    const change = dataBytes - this.#dataBytes;
    const isSettled = Math.abs(change) <= Math.max(SETTLED_MIN_BYTES, SETTLED_SHARE * dataBytes);
    const hasTraffic = garbage.totalBytes - this.#garbageBytes >= QUIET_GARBAGE_BYTES;
    this.#checksWithoutTraffic = hasTraffic ? 0 : this.#checksWithoutTraffic + 1;
    // Require two checks without traffic, because the first check starts the disk pass that empties
    // the log, and that pass creates more garbage. Compute this before starting the next pass,
    // because a pass counts as running even if it has nothing to do.
    const isQuiet = this.#checksWithoutTraffic > 1 && !this.#running.has("disk");
    this.#dataBytes = dataBytes;
    this.#garbageBytes = garbage.totalBytes;
    const reading = { dataBytes, residentBytes: residentBytes() };
    this.#unused.observe(reading);
    if (--this.#verificationsToSkip <= 0) this.#start("verification", this.#verifyRows());
    // Don't compact during a mass delete: whatever is moved would probably be deleted next.
    if (!isSettled && change < 0) return;
    this.#diskChecksToSkip -= 1;
    if (this.#diskChecksToSkip <= 0) {
      this.#start("disk", this.#compactDisk(isSettled ? dataBytes : undefined));
    }
    this.#start("memory", this.#compactMemory(isQuiet));
  }

  #checkpoint(step: Step): boolean {
    const { storage, logger } = this.#parts;
    try {
      while (storage.checkpointAhead?.()) if (step.over) return true;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      // A warning is enough. The next commit retries the checkpoint, and fails if it can't.
      logger.warn("storage.uncompacted", { reason: this.#reasonFor(error) });
    }
    return false;
  }

  *#verifyRows(): Generator<undefined> {
    const { storage, garbage, logger } = this.#parts;
    try {
      for (const bytes of storage.verifying?.() ?? []) {
        garbage.made(ROW_GARBAGE * bytes);
        yield;
      }
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      logger.error("storage.unverified", { reason: this.#reasonFor(error) });
      this.#verificationsToSkip = CHECKS_AFTER_FAILURE;
      this.#forceCommit();
    }
  }

  /** A replaced file may look damaged, and the advice for damage would lose the data in memory. */
  #reasonFor(error: StorageError): string {
    return (this.#parts.storage.checkFiles?.() ?? error).message;
  }

  /** The commit fails if files are damaged or lost, so that even an idle node stops being ready. */
  #forceCommit(): void {
    for (const group of this.#parts.node.groups.values()) group.storeRecord();
  }

  *#compactMemory(isQuiet: boolean): Generator<undefined> {
    const { node } = this.#parts;
    for (const { replica } of node.groups.values()) {
      yield* replica.compacting();
      yield;
    }
    this.#unused.check({
      dataBytes: node.memory.dataBytes,
      residentBytes: residentBytes(),
      isQuiet,
    });
  }

  *#compactDisk(liveBytes: number | undefined): Generator<undefined> {
    const { storage, logger } = this.#parts;
    try {
      const result = yield* storage.compacting?.(liveBytes) ?? [];
      if (result?.type === "rewritten") {
        const { beforeBytes, afterBytes } = result;
        logger.info("storage.compacted", { beforeBytes, afterBytes });
        this.#lacksRoom = false;
      } else if (result?.type === "no-room" && !this.#lacksRoom) {
        const mebibytes = Math.ceil(result.neededBytes / 1024 ** 2);
        const reason = `The database can shrink only with ${mebibytes} MiB of free disk space.`;
        logger.warn("storage.uncompacted", { reason });
        this.#lacksRoom = true;
      }
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      logger.warn("storage.uncompacted", { reason: this.#reasonFor(error) });
      this.#diskChecksToSkip = CHECKS_AFTER_FAILURE;
    }
  }

  /** Runs the steps, unless the previous pass of this task is still in progress. */
  #start(kind: TaskKind, steps: Generator<undefined>): void {
    if (this.#running.has(kind)) return;
    this.#running.set(kind, steps);
    const { clock, storage } = this.#parts;
    // Memory is limited, so compacting it is more urgent than other work. It uses the scheduler's
    // `adaptive` queue, where it does not wait behind backups.
    const lane = kind === "memory" ? "adaptive" : "bulk";
    const task = clock.scheduler.pacer.task(clock, lane, (step) => {
      while (kind === "memory" || !storage.awaitsSync?.()) {
        if (steps.next().done) {
          this.#running.delete(kind);
          return false;
        }
        if (step.over) return true;
      }
      this.#paused.push(task.wake);
      return false;
    });
    task.wake();
  }
}
