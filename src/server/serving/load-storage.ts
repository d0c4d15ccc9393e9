/** Opens a node's storage. A large directory is loaded in slices, so that `/health` answers. */

import type { StopSignal } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import type { YoungGarbage } from "#base/memory/young-garbage.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import {
  FilesLost,
  type Storage,
  StorageError,
  type StoredGroup,
} from "#core/contracts/interfaces/storage.ts";
import type { Replica } from "#core/entries/replica.ts";
import { LoadedEntries, loadInSteps } from "#core/replication/replica-contents.ts";
import { blockDirectory, blockFilePathOf } from "#core/storage/block-files/block-directory.ts";
import {
  type FileOptions,
  StorageWithFiles,
} from "#core/storage/block-files/storage-with-files.ts";
import { blockFilesIn, storedBytes } from "#core/storage/database/data-directory.ts";
import { despiteFailingDisk } from "#core/storage/disk/disk-error.ts";
import { uncheckedFile } from "#core/storage/disk/files-in-use.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import type { MigrationOptions } from "#core/storage/migrations/node-file.ts";
import { openSqliteStorage, openSqliteStorageInSteps } from "#core/storage/sqlite.ts";
import type { SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { FileGuard } from "./file-guard.ts";
import type { LoadProgress } from "./loading-port.ts";
import { RestartImage } from "./restart-image.ts";

/**
 * A directory smaller than this loads in about a tenth of a second. It is loaded in a single step,
 * so that the node has already started when `/health` first responds. Scripts wait for that.
 */
const LARGE_BYTES = 4 * 1024 * 1024;
/**
 * The length of a time slice while the data is loading. It is longer than usual, because only
 * health checks have to wait for a slice to end.
 */
const LOAD_SLICE_MS = 10;
/** The garbage from reading one row, besides the two copies of its value. */
const ROW_GARBAGE_BYTES = 400;
/** The garbage of a migration, as a multiple of the size of the rows that it reads. */
const MIGRATION_GARBAGE = 4;

export interface LoadOptions extends Pick<FileOptions, "savedCopies"> {
  readonly directory: string | undefined;
  readonly nodeId: string;
  readonly maxMemoryBytes: number;
  /** The process's limit, if `maxMemoryBytes` is a lower one for the data. */
  readonly processBytes?: number;
  /** Whether the settings make this a node without peers. */
  readonly isSingle?: boolean;
  readonly unixClock?: MigrationOptions["unixClock"];
  /** What the operator should do if files in use are removed or replaced. */
  adviceOnLoss(): string;
  readonly logger: Logger;
  readonly garbage: YoungGarbage;
  /** Ends the load, which then rejects with the signal's reason. */
  readonly signal: AbortSignal;
  /** Receives the progress, as a phrase. */
  report(progress: string): void;
  /**
   * Receives the progress in bytes, if the directory is large. The reported byte count
   * underestimates the size of the rows on disk.
   */
  readonly onProgress?: ((progress: LoadProgress) => void) | undefined;
}

export interface NodeStorage
  extends Storage,
    Partial<
      Pick<
        SqliteStorage,
        "onCheckpointDue" | "checkpointAhead" | "awaitsSync" | "deferred" | "milestones"
      >
    > {
  /** Verifies the data that a start from a memory image did not load. Throws StorageError. */
  verifying?(): Generator<number>;
  /** Checks that the files in use are in place. If not, commits throw the error that it returns. */
  checkFiles?(): FilesLost | undefined;
  /**
   * Closes the storage. It may save a memory image of `replicas` for a fast restart, so they must
   * equal what was committed for their groups.
   */
  close(replicas?: Map<number, Replica>): void;
}

/** Returns a time slice for startup work, which may run before the node and its clock exist. */
export function loadSlice(signal: StopSignal) {
  return systemClock.scheduler.slice(signal, LOAD_SLICE_MS);
}

/** Uses memory storage if there is no directory. Rejects with StorageError if it is unusable. */
export async function loadStorage(options: LoadOptions): Promise<NodeStorage> {
  const { directory, maxMemoryBytes, logger, signal, report } = options;
  if (directory === undefined) return createMemoryStorage();
  const bytes = storedBytes(directory);
  const image = new RestartImage(directory, maxMemoryBytes, logger);
  const serving = (
    storage: SqliteStorage,
    { files, guard } = withFiles(storage, directory, options),
  ): NodeStorage => ({
    durable: true,
    files,
    space: files.space ?? storage.space,
    load: () => files.load(),
    commit: (changes) => guard.commit(files, changes),
    checkFiles: () => guard.check(),
    staged: (group) => files.staged(group),
    compacting: (liveBytes) => storage.compacting(liveBytes),
    onCheckpointDue: (wake) => storage.onCheckpointDue(wake),
    checkpointAhead: () => storage.checkpointAhead(),
    awaitsSync: () => storage.awaitsSync(),
    milestones: storage.milestones,
    deferred: storage.deferred,
    verifying: () => image.verifying(storage, files),
    close: (replicas) =>
      storage.close((isIntact) => {
        if (replicas && needsImage(directory, replicas))
          image.save(isIntact ? replicas : new Map());
      }),
  });
  const { isSingle = false, garbage } = options;
  const onStrayFiles = isSingle ? logStrayFiles(logger) : undefined;
  const opening = { ...options, directory, isSingle, onStrayFiles };
  // Open a small directory in one step, unless it has block files. This shortcut does not read a
  // partition until that partition is opened, which is too late to reject a damaged file.
  // Either way of opening reports a directory that can't be read.
  const hasFiles = despiteFailingDisk(() => image.exists || blockFilesIn(directory).length > 0);
  if (bytes < LARGE_BYTES && !hasFiles) {
    return serving(openSqliteStorage(opening));
  }

  const slice = loadSlice(signal);
  async function run(steps: Iterable<unknown>): Promise<void> {
    for (const _ of steps) {
      if (slice.over) await slice.next();
      signal.throwIfAborted();
    }
  }

  logger.info("node.loading", { directory, bytes });
  const onLoaded = progressOf(bytes, options);
  onLoaded(0);
  const storage = await openSqliteStorageInSteps(opening, {
    signal,
    unshare(steps) {
      report("separating the database from its hard links");
      return run(steps);
    },
    async loadImage() {
      report("reading the image");
      await run(image.loading());
      report("checking the database");
      return image.replicas.size > 0;
    },
    async migrate(steps) {
      for (const bytes of steps) {
        report("converting the data of an earlier release");
        garbage.made(MIGRATION_GARBAGE * (bytes ?? 0));
        await run([bytes]);
      }
    },
    replay(steps) {
      report("replaying the commit log");
      return run(steps);
    },
  });
  const groups: StoredGroup[] = [];
  const served = serving(storage);
  try {
    await run(loadGroups(served, groups, { ...options, image, onLoaded }));
  } catch (error) {
    storage.close();
    throw error;
  }
  return { ...served, load: () => groups.splice(0) };
}

/** Even a small image is needed if it has the usage codes for eviction, which the rows lack. */
function needsImage(directory: string, replicas: Map<number, Replica>): boolean {
  const hasUsageCodes = replicas.values().some(({ usage, size }) => usage && size > 0);
  return hasUsageCodes || storedBytes(directory) >= LARGE_BYTES;
}

/** Adds the block files to the database, and guards all of them against a removal. */
function withFiles(rows: SqliteStorage, directory: string, options: LoadOptions) {
  const { adviceOnLoss, logger, savedCopies } = options;
  const files = new StorageWithFiles(rows, blockDirectory(directory, rows), { savedCopies });
  function findLostBlockFile(): FilesLost | undefined {
    try {
      const name = files.findLost();
      if (name === undefined) return undefined;
      const path = blockFilePathOf(directory, name);
      return new FilesLost(`${path} was removed, moved or replaced while it was in use.`);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      const { code = "EIO", path } = (error.cause ?? {}) as NodeJS.ErrnoException;
      return uncheckedFile(path ?? blockFilePathOf(directory, "*"), code);
    }
  }
  const findLoss = () => rows.findLoss() ?? findLostBlockFile();
  return { files, guard: new FileGuard({ findLoss, advice: adviceOnLoss, logger }) };
}

function progressOf(totalBytes: number, { onProgress }: LoadOptions) {
  let loadedBytes = 0;
  return (bytes: number) => {
    loadedBytes += bytes;
    if (totalBytes >= LARGE_BYTES) onProgress?.({ loadedBytes, totalBytes });
  };
}

interface GroupLoad extends LoadOptions {
  readonly image: RestartImage;
  onLoaded(bytes: number): void;
}

export function logStrayFiles(logger: Logger): (paths: readonly string[]) => void {
  const reason =
    "The database was restored over the files of another run, whose writes do not apply to it. " +
    "Those files were set aside. To return to the database that was replaced, put it back and " +
    "remove .stray from their names; otherwise delete them.";
  return (paths) => logger.warn("storage.restored", { files: paths.join(), reason });
}

/** Adds every stored group to `groups`, with its entries in memory. */
function* loadGroups(
  storage: Storage,
  groups: StoredGroup[],
  { garbage, report, image, onLoaded }: GroupLoad,
) {
  let loaded = 0;
  for (const stored of storage.load()) {
    const replica = image.replicas.get(stored.group);
    if (replica !== undefined) {
      image.replicas.delete(stored.group);
      groups.push({ ...stored, entries: new LoadedEntries(replica) });
      continue;
    }
    const steps = loadInSteps(stored);
    let step = steps.next();
    for (; !step.done; step = steps.next()) {
      const { entries, bytes } = step.value;
      loaded += entries;
      onLoaded(bytes);
      report(`${loaded} entries so far`);
      // Report the garbage so that it is collected. Otherwise it would grow as large as the data.
      garbage.made(2 * bytes + ROW_GARBAGE_BYTES * entries);
      yield;
    }
    groups.push({ ...stored, entries: step.value });
  }
}
