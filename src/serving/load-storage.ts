/** Opens a node's storage. A large directory is loaded in slices, so that `/health` answers. */
import type { Storage, StoredGroup } from "../api/storage.ts";
import type { Logger } from "../logging/log.ts";
import type { YoungGarbage } from "../memory/young-garbage.ts";
import { loadInSteps } from "../replication/holding.ts";
import { systemClock } from "../scheduling/system-clock.ts";
import { storedBytes } from "../storage/data-directory.ts";
import { createMemoryStorage } from "../storage/memory.ts";
import { openSqliteStorage, openSqliteStorageInSteps } from "../storage/sqlite.ts";

/**
 * A smaller directory loads in about a tenth of a second. That happens in one piece, so that a
 * script that waits for `/health` finds such a node started.
 */
const LARGE_BYTES = 4 * 1024 * 1024;
/** Only health checks wait for a slice, so it can be longer than usual. */
const LOAD_SLICE_MS = 10;
/** The garbage from reading one row, besides the two copies of its value. */
const ROW_GARBAGE_BYTES = 400;

export interface LoadOptions {
  readonly directory: string | undefined;
  readonly nodeId: string;
  readonly maxMemoryBytes: number;
  readonly logger: Logger;
  readonly garbage: YoungGarbage;
  /** Ends the load, which then rejects with the signal's reason. */
  readonly signal: AbortSignal;
  /** Receives the progress, as a phrase. */
  report(progress: string): void;
}

/** Uses memory storage if there is no directory. Rejects with StorageError if it is unusable. */
export async function loadStorage(options: LoadOptions): Promise<Storage> {
  const { directory, nodeId, maxMemoryBytes, logger, signal, report } = options;
  if (directory === undefined) return createMemoryStorage();
  const bytes = storedBytes(directory);
  if (bytes < LARGE_BYTES) return openSqliteStorage({ directory, nodeId, maxMemoryBytes });

  const slice = systemClock.scheduler.slice(LOAD_SLICE_MS);
  async function run(steps: Iterable<unknown>): Promise<void> {
    for (const _ of steps) {
      if (slice.over) await slice.next();
      signal.throwIfAborted();
    }
  }

  logger.info("node.loading", { directory, bytes });
  report("checking the database");
  const storage = await openSqliteStorageInSteps(
    { directory, nodeId, maxMemoryBytes },
    {
      signal,
      replay(steps) {
        report("replaying the commit log");
        return run(steps);
      },
    },
  );
  const groups: StoredGroup[] = [];
  try {
    await run(loadGroups(storage, groups, options));
  } catch (error) {
    storage.close();
    throw error;
  }
  return {
    durable: true,
    load: () => groups.splice(0),
    commit: (changes) => storage.commit(changes),
    staged: (group) => storage.staged(group),
    compacting: (liveBytes) => storage.compacting(liveBytes),
    close: () => storage.close(),
  };
}

/** Adds every stored group to `groups`, with its entries in memory. */
function* loadGroups(storage: Storage, groups: StoredGroup[], { garbage, report }: LoadOptions) {
  let loaded = 0;
  for (const stored of storage.load()) {
    const steps = loadInSteps(stored.entries);
    let step = steps.next();
    for (; !step.done; step = steps.next()) {
      const { entries, bytes } = step.value;
      loaded += entries;
      report(`${loaded} entries so far`);
      // Otherwise the garbage would grow as large as the data.
      garbage.made(2 * bytes + ROW_GARBAGE_BYTES * entries);
      yield;
    }
    groups.push({ ...stored, entries: step.value });
  }
}
