/** Counts the checkpoints into block files, and injects bugs into the order of their steps. */
import { expect, spyOn } from "bun:test";
import * as fs from "node:fs";
import { basename } from "node:path";
import type { FileCheckpoint } from "#core/contracts/interfaces/file-checkpoint.ts";
import type { FileCheckpoints } from "#core/contracts/interfaces/storage.ts";
import { Replica } from "#core/entries/replica.ts";
import { CheckpointFiles } from "#core/storage/block-files/checkpoint-files.ts";
import type { FileOptions } from "#core/storage/block-files/storage-with-files.ts";
import { BLOCK_FILE_PREFIX } from "#core/storage/database/data-directory.ts";
import { Tables } from "#core/storage/database/tables.ts";
import { CommitLog } from "#core/storage/log/commit-log.ts";
import { EmulatedDisk } from "./emulated-disk/disk.ts";

/** Every span goes into files if it can, and a file of a few kilobytes has many blocks. */
export const ALWAYS_FILES: FileOptions = {
  costs: { row: 0, rowByte: 0, file: -1e9 },
  blockBytes: 400,
};

type Counts = Record<string, number>;

export class WatchedCheckpoints {
  /** A checkpoint that a kill has ended counts as canceled, or as adopted if it was that far. */
  readonly counts = { begun: 0, adopted: 0, canceled: 0 };
  /** The checkpoint in progress. */
  current: FileCheckpoint | undefined;

  /** Call it before the planner is set. */
  watch(checkpoints: FileCheckpoints): void {
    const { planWith } = checkpoints;
    checkpoints.planWith = (planner) =>
      planWith({ begin: (span) => this.#begun(planner.begin(span)) });
  }

  /**
   * Runs each seed, and more of them until checkpoints were both adopted and canceled. Reports the
   * sums of the counts that the runs return.
   */
  runAll(what: string, seeds: readonly number[], run: (seed: number) => Counts): void {
    const sums: Counts = {};
    const add = (seed: number) => {
      try {
        for (const [name, count] of Object.entries({ runs: 1, ...run(seed) })) {
          sums[name] = (sums[name] ?? 0) + count;
        }
      } catch (error) {
        process.stderr.write(`To repeat it, set SEEDS=${seed}.\n`);
        throw error;
      }
    };
    const isReached = () => this.counts.adopted > 0 && this.counts.canceled > 0;
    for (const seed of seeds) add(seed);
    for (let seed = 0; seed < 20 && !isReached(); seed++) add(seed);
    this.report(what, sums);
    expect(isReached()).toBe(true);
  }

  /** Prints the counts if SEEDS is set. */
  report(what: string, others: Counts = {}): void {
    if (!process.env.SEEDS) return;
    process.stdout.write(`${what}: ${JSON.stringify({ ...this.counts, ...others })}\n`);
  }

  #begun(checkpoint: FileCheckpoint | undefined): FileCheckpoint | undefined {
    if (checkpoint === undefined) return undefined;
    const counting = (end: () => void, count: "adopted" | "canceled") => () => {
      end.call(checkpoint);
      this.counts[count] += 1;
      this.current = undefined;
    };
    checkpoint.adopted = counting(checkpoint.adopted, "adopted");
    checkpoint.cancel = counting(checkpoint.cancel, "canceled");
    this.counts.begun += 1;
    this.current = checkpoint;
    return checkpoint;
  }
}

const isBlockFile = (handle: number) =>
  basename(fs.readlinkSync(`/proc/self/fd/${handle}`)).startsWith(BLOCK_FILE_PREFIX);

/** During a checkpoint into files, the syncs of these descriptors have no effect. */
function skipSyncs(
  watched: WatchedCheckpoints,
  isSkipped: (handle: number) => boolean,
): Disposable {
  const { sync } = EmulatedDisk.prototype;
  return spyOn(EmulatedDisk.prototype, "sync").mockImplementation(function (
    this: EmulatedDisk,
    handle,
  ) {
    return (watched.current !== undefined && isSkipped(handle)) || sync.call(this, handle);
  });
}

/** Each bug lasts until its result is disposed. */
export const ORDERING_BUGS = {
  "adopts a file that is not synced": (watched: WatchedCheckpoints) =>
    skipSyncs(watched, isBlockFile),
  "adopts a file whose name is not synced": (watched: WatchedCheckpoints) =>
    skipSyncs(watched, (handle) => fs.fstatSync(handle).isDirectory()),
  "removes the replaced file before the adoption is durable"() {
    const { naming } = CheckpointFiles.prototype;
    return spyOn(CheckpointFiles.prototype, "naming").mockImplementation(function (
      this: CheckpointFiles,
    ) {
      this.adopted();
      return naming.call(this);
    });
  },
  "walks upward, and misses renumbered records": () =>
    spyOn(Replica.prototype, "blocks").mockImplementation(function* (this: Replica) {
      // biome-ignore lint/complexity/useLiteralKeys: the member is protected.
      const { store } = this["data"];
      for (let from = 1; from === 1 || from <= store.highest; from += 5) {
        const numbers = Array.from({ length: 5 }, (_, at) => from + at);
        const taken = numbers.filter((number) => number <= store.highest && store.has(number));
        const bytes = taken.reduce((sum, number) => sum + store.records.size(number), 0);
        yield store.records.toBlock(taken, bytes);
      }
    }),
  "adopts a file before the log is synced"(watched: WatchedCheckpoints) {
    const { requestSync } = CommitLog.prototype;
    return spyOn(CommitLog.prototype, "requestSync").mockImplementation(function (this: CommitLog) {
      const isAdopting = watched.current?.state === "durable";
      return isAdopting ? { salt: this.salt, number: this.synced } : requestSync.call(this);
    });
  },
  "leaves the log's position out of the stamp"(watched: WatchedCheckpoints) {
    const { transaction } = Tables.prototype;
    return spyOn(Tables.prototype, "transaction").mockImplementation(function (
      this: Tables,
      work,
      options,
    ) {
      const needsLog = watched.current === undefined ? options.needsLog : undefined;
      transaction.call(this, work, { ...options, needsLog });
    });
  },
} satisfies Record<string, (watched: WatchedCheckpoints) => Disposable>;

export type OrderingBug = keyof typeof ORDERING_BUGS;

/** The messages of a check that has failed, and of a start that was refused. */
export const LOST_DATA = /toContainEqual|toEqual|holds data and is/;

/** Sets the free space that every volume reports. Files need more than a small tmpfs has. */
export function withFreeBytes(freeBytes = () => 2 ** 30): Disposable {
  const { statfsSync } = fs;
  const reported = (path: fs.PathLike) => ({
    ...statfsSync(path),
    bsize: 1,
    blocks: 2 ** 31,
    bavail: freeBytes(),
  });
  return spyOn(fs, "statfsSync").mockImplementation(reported as typeof statfsSync);
}
