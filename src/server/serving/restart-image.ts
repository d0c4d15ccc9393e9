/**
 * Loads and saves the image, a copy of the replicas' memory that makes a restart fast, and logs why
 * if it can't; see src/core/storage/DESIGN.md.
 */

import { join } from "node:path";
import type { Logger } from "#base/logging/log.ts";
import { DATABASE_FILE } from "#base/process/data-names.ts";
import { isPresent } from "#base/tolerate.ts";
import { type BlockFiles, StorageError } from "#core/contracts/interfaces/storage.ts";
import type { Replica } from "#core/entries/replica.ts";
import { readBlocks } from "#core/storage/block-files/file-format.ts";
import { imagePathOf } from "#core/storage/database/data-directory.ts";
import { toStorageError } from "#core/storage/disk/disk-error.ts";
import { type ImageContext, readImage, writeImage } from "#core/storage/image/image-file.ts";
import { NoImage } from "#core/storage/image/image-stream.ts";
import type { SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { buildId } from "./build-id.ts";

/**
 * The time limit for saving an image of up to a million entries. For more entries, the limit grows
 * in proportion. The wait pays off, because loading the database rows at the next start would take
 * longer. If a supervisor kills the process during the save, only the image is lost.
 */
const SAVE_MS = 4_000;
/**
 * If this many runs in a row end before the database rows are verified, no image is saved. The next
 * start then has to read the rows.
 */
export const UNVERIFIED_STARTS_MAX = 5;

export class RestartImage {
  /** What `loading` has found, by group. */
  replicas = new Map<number, Replica>();
  readonly #context: ImageContext;
  readonly #logger: Logger;
  /**
   * The groups whose database rows are not verified yet, each with its entry count in the image.
   */
  readonly #unverified = new Map<number, number>();
  #unverifiedStarts = 0;

  constructor(directory: string, maxMemoryBytes: number, logger: Logger) {
    const databasePath = join(directory, DATABASE_FILE);
    this.#context = { databasePath, maxMemoryBytes, build: buildId() };
    this.#logger = logger;
  }

  get exists(): boolean {
    return isPresent(imagePathOf(this.#context.databasePath));
  }

  *loading(): Generator<undefined> {
    try {
      const { replicas, unverifiedStarts } = yield* readImage(this.#context);
      this.replicas = replicas;
      this.#unverifiedStarts = unverifiedStarts + 1;
      for (const [group, { size }] of replicas) this.#unverified.set(group, size);
      this.#logger.info("image.loaded", { entries: entriesIn(replicas) });
    } catch (error) {
      this.#logger.info("image.unused", { reason: this.#reasonFor(error) });
      // Free what was read of a damaged image, because the rows may not fit in memory beside it.
      Bun.gc(true);
    }
  }

  /**
   * Verifies the database rows and the block files, which a start from the image does not load.
   * Does nothing once the verification has succeeded.
   */
  *verifying(storage: SqliteStorage, files: BlockFiles): Generator<number> {
    if (this.#unverifiedStarts === 0) return;
    for (const [group, entries] of this.#unverified) {
      yield* storage.verifying(group, entries, verifyingFile(files, group));
    }
    this.#unverifiedStarts = 0;
    this.#logger.info("storage.verified");
  }

  /** Saves the image. The replicas must equal what is stored, and the database must be closed. */
  save(replicas: Map<number, Replica>): void {
    const unverifiedStarts = this.#unverifiedStarts;
    const entries = entriesIn(replicas);
    const startedMs = performance.now();
    const endMs = startedMs + SAVE_MS * Math.max(1, entries / 1e6);
    try {
      if (entries === 0) throw new NoImage("No data in memory is known to equal the disk's.");
      if (unverifiedStarts >= UNVERIFIED_STARTS_MAX) {
        throw new NoImage("The last runs were too short to verify the database.");
      }
      const isLate = () => performance.now() > endMs;
      const bytes = writeImage({ replicas, unverifiedStarts }, this.#context, isLate);
      const elapsedMs = Math.round(performance.now() - startedMs);
      this.#logger.info("image.saved", { entries, bytes, elapsedMs });
    } catch (error) {
      this.#logger.info("image.unsaved", { reason: this.#reasonFor(error) });
    }
  }

  #reasonFor(error: unknown): string {
    const known = toStorageError(error, this.#context.databasePath);
    if (known instanceof NoImage || known instanceof StorageError) return known.message;
    throw error;
  }
}

/** Yields the size of each block. It ends early once the node has replaced or merged the file. */
function* verifyingFile(files: BlockFiles, group: number): Generator<number> {
  const file = files.adopted.get(group);
  if (file === undefined) return;
  for (const { length } of readBlocks(file, files.directory)) {
    yield length;
    if (files.adopted.get(group) !== file) return;
  }
}

function entriesIn(replicas: Map<number, Replica>): number {
  return replicas.values().reduce((sum, { size }) => sum + size, 0);
}
