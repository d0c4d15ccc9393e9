/** Helpers for copying and reading the files in a node's directory. */
import { Database } from "bun:sqlite";
import { copyFileSync, existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import {
  type CompactionResult,
  type GroupChange,
  StorageError,
} from "#core/contracts/interfaces/storage.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import type { SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { hasLinux } from "../../../support/runner/needs.ts";
import { type Kept, keptBy, StorageModel } from "./storage-model.ts";

/** On macOS, a storage writes straight to its tables, unless the test sets a span size. */
export const hasLog = () => hasLinux("the commit log");

/** The default span size, and small ones that fill quickly and cause constant checkpoints. */
export const SPANS = [undefined, 600, 4_000] as const;

export const open = (directory: string, spanBytesMax?: number) =>
  openSqliteStorage({
    directory,
    nodeId: "node",
    ...(spanBytesMax === undefined ? {} : { spanBytesMax }),
  });
export const databaseIn = (directory: string) => join(directory, "kvnode.db");
export const walIn = (directory: string) => join(directory, "kvnode.db-wal");
export const logsIn = (directory: string) =>
  ["kvnode.log-0", "kvnode.log-1"].map((name) => join(directory, name));
export const filesOf = (directory: string) => [
  ...[databaseIn(directory), walIn(directory)],
  ...logsIn(directory),
];

/** Runs one pass of compaction to its end. */
export const compact = (storage: SqliteStorage, liveBytes?: number) =>
  runAtOnce(storage.compacting(liveBytes));

/** Limits under which even the smallest files are compacted. */
export const EAGER = { compactionLimits: { keptBytes: 0, gainBytes: 0 } };

/**
 * Returns a function that runs some steps of an endless series of passes, on a storage opened with
 * EAGER. Every other pass rewrites the file, because it is told that no data is left.
 */
export function compactEndlessly(storage: SqliteStorage): (steps: number) => CompactionResult[] {
  let passes = 0;
  let pass = storage.compacting(0);
  return (steps) => {
    const results: CompactionResult[] = [];
    for (let step = 0; step < steps; step++) {
      const { done, value } = pass.next();
      if (done) {
        passes += 1;
        pass = storage.compacting(passes % 2 === 0 ? 0 : Number.MAX_SAFE_INTEGER);
        if (value !== undefined) results.push(value);
      }
    }
    return results;
  };
}

export const remove = (directory: string) => rmSync(directory, { recursive: true });

/** Copies a directory's files as a crash at this moment would leave them. */
export function copyTo(copy: string, directory: string): string {
  for (const [index, path] of filesOf(copy).entries()) {
    const original = filesOf(directory)[index] ?? "";
    if (existsSync(original)) copyFileSync(original, path);
  }
  return copy;
}

/** Runs a statement on the file as any SQLite reads it, including its WAL. */
export function query(directory: string, sql: string): unknown[] {
  using database = new Database(databaseIn(directory));
  return database.query(sql).values()?.flat() ?? [];
}

export function keptIn(directory: string): Kept {
  const storage = open(directory);
  try {
    return keptBy(storage.load());
  } finally {
    storage.close();
  }
}

/**
 * Commits in order. `after` receives the expected state at each point, starting with the empty one.
 */
export function commitAll(
  directory: string,
  commits: readonly (readonly GroupChange[])[],
  after: (kept: Kept) => void,
  spanBytesMax?: number,
): void {
  const storage = open(directory, spanBytesMax);
  const model = new StorageModel();
  after(model.kept());
  for (const changes of commits) {
    storage.commit(changes);
    model.commit(changes);
    after(model.kept());
  }
  storage.close();
}

/** Opens a storage together with a model. `commit` changes the model only if it succeeds. */
export function openModeled(
  directory: string,
  limits: { spanBytesMax?: number; pagesMax?: number } = {},
) {
  const storage = openSqliteStorage({ directory, nodeId: "node", ...limits });
  const model = new StorageModel();
  const commit = (...changes: GroupChange[]) => {
    storage.commit(changes);
    model.commit(changes);
  };
  return { storage, model, commit };
}

/** The message of the StorageError that this work must throw. */
export function refusalOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    if (error instanceof StorageError) return error.message;
    throw error;
  }
  throw new Error("expected a refusal");
}
