/**
 * The storage interface, implemented in src/core/storage. It is declared here because the
 * replication engine owns the order *persist, send, apply, reply*.
 *
 * For each group, a storage keeps a record and two sets of entries. The *live* state is the one
 * that the record describes. The *staging* state (`incoming`) is a snapshot being received. `adopt`
 * replaces the live state with it, in the same transaction as the rest of that change. A staging
 * state that was never adopted is dropped when the storage is opened.
 */

import { named, wayBack } from "#base/text/terms.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import type { Replica } from "../../entries/replica.ts";
import { type BlockFile, emptyRecord, type GroupRecord } from "../protocol/group-record.ts";
import type { DiskSpace } from "./disk-space.ts";
import type { CheckpointPlanner } from "./file-checkpoint.ts";

/** One group's changes in one event loop turn. The fields are applied in the order listed. */
export interface GroupChange {
  readonly group: number;
  /** Clears the staging state, which holds a snapshot while it is being received. */
  readonly clearIncoming?: boolean;
  /**
   * Entries for the staging state (a snapshot being received). Each replaces its key's entry,
   * unless the existing entry is newer.
   */
  readonly incoming?: readonly Entry[];
  /**
   * Entries for the staging state, as blocks of a block file (entry-block.ts). One staging state
   * uses either `incoming` or `blocks`, never both.
   */
  readonly blocks?: readonly Uint8Array[];
  /** Makes the staging state the live state. */
  readonly adopt?: boolean;
  /** Keys to remove from the live state, leaving no tombstone. */
  readonly forgotten?: readonly string[];
  /** Entries for the live state, applied in order. Each replaces its key's entry. */
  readonly entries?: readonly Entry[];
  readonly record?: GroupRecord;
  /**
   * Whether the change is part of a burst that the group may be waiting for. The storage should
   * then postpone its maintenance work.
   */
  readonly urgent?: boolean;
}

export type ReplicaChange = Omit<GroupChange, "group" | "record">;

/**
 * The number of the empty pseudo-group whose record stores the node's feature level. No partition
 * can have this number.
 */
export const LEVEL_GROUP = 2 ** 31 - 2;
/** The number of the empty pseudo-group whose record stores the list of block files. */
export const FILES_GROUP = 2 ** 31 - 3;

export function levelChange(featureLevel: number) {
  return { group: LEVEL_GROUP, record: { ...emptyRecord(""), featureLevel } } satisfies GroupChange;
}

/**
 * Returns the feature level in the record of LEVEL_GROUP, or 0 without one. Throws StorageError if
 * the level is above `levelMax`.
 */
export function storedLevelOf(stored: StoredGroup | undefined, levelMax: number): number {
  // Release 0.3 stores the record without a level.
  const level = stored === undefined ? 0 : (stored.record.featureLevel ?? 1);
  if (level <= levelMax) return level;
  throw new StorageError(
    `The data in ${named("DATA_DIR")} has feature level ${level}, and this kvnode supports only ` +
      `${levelMax}; start the newer kvnode that wrote it. To go back, ${wayBack()}.`,
  );
}

/** The entry that stands for the removal of a key from a block file. */
export function removalOf(key: string): Entry {
  return { key, value: undefined, epoch: 0, sequence: 0 };
}

export interface StoredGroup {
  readonly group: number;
  readonly record: GroupRecord;
  /** The entries of the group's live state, in no particular order. */
  readonly entries: Iterable<Entry>;
  /** The entries of the group's block file, which `removed` and then `entries` override. */
  readonly file?: Iterable<Entry> | undefined;
  /** The keys that were removed since the group has had that file, as entries of `removalOf`. */
  readonly removed?: Iterable<Entry> | undefined;
}

export interface Storage {
  /** Whether data survives a restart. If not, callers may omit the entries from commits. */
  readonly durable: boolean;
  /** The block files, if this storage supports them. Otherwise no change may have `blocks`. */
  readonly files?: BlockFiles | undefined;
  /** Measures the disk space. If absent, no write is refused for lack of disk space. */
  readonly space?: DiskSpace | undefined;
  /** Returns every stored group. Call it once, before the first commit. */
  load(): Iterable<StoredGroup>;
  /**
   * Stores the changes atomically, and returns once they are as durable as this storage allows.
   * Throws StorageError if the disk fails; nothing is stored then, and the call may be retried.
   */
  commit(changes: readonly GroupChange[]): void;
  /**
   * Yields a group's staging state. Commits may run between two entries, and an entry may be
   * yielded twice. Throws StorageError if the disk fails.
   */
  staged(group: number): Iterable<Entry>;
  /**
   * Returns unused disk space to the system, in short steps between which commits may run. Call it
   * about once a second, one pass at a time. `liveBytes` is the size of all groups' data in memory,
   * or undefined while that size is changing. Throws StorageError if the disk fails, which loses
   * nothing.
   */
  compacting?(liveBytes: number | undefined): Compacting;
  close(): void;
}

/**
 * While the record of FILES_GROUP names a file of a group, this storage keeps the keys that the
 * group has `forgotten` since its last adoption.
 */
export interface RowStorage extends Storage {
  /** Lets the storage checkpoint its log into block files. Absent if it has no log. */
  readonly fileCheckpoints?: FileCheckpoints | undefined;
  /** Whether background work should wait, because its next step would block on a deferred sync. */
  awaitsSync?(): boolean;
  /**
   * Writes database rows for entries that the live state so far has only in its block file.
   * Throws StorageError, after which the caller must write all of the file's entries again.
   */
  writeRows(group: number, entries: readonly Entry[]): void;
  /** Makes all commits and rows durable, if their syncs were deferred. Throws like `writeRows`. */
  sync?(): void;
}

export interface FileCheckpoints {
  planWith(planner: CheckpointPlanner): void;
  /** Whether a span is going into files, or the next one probably will. Rows must wait then. */
  isActive(): boolean;
  /**
   * Cancels a running checkpoint into files, or completes it if it is too late for that. Call it
   * before any other change of the files. Throws StorageError.
   */
  end(): void;
}

/**
 * The files that hold received snapshots and checkpoints until their entries are written as
 * database rows. See src/core/replication/follower/BULK.md.
 */
export interface BlockFiles extends Pick<RowStorage, "writeRows" | "awaitsSync"> {
  readonly directory: Directory;
  readonly checkpoints: Pick<FileCheckpoints, "isActive" | "end"> | undefined;
  /**
   * Set by the node, for checkpoints. Returns a group's replica if it has exactly the changes that
   * were passed to `commit`.
   */
  replicaOf: (group: number) => Replica | undefined;
  /** By group, the files that are part of a live state. */
  readonly adopted: ReadonlyMap<number, BlockFile>;
  /**
   * Gives up a block file. Call it once every entry of the file's group has a database row.
   * Throws StorageError.
   */
  release(file: BlockFile): void;
}

/**
 * A directory for block files and images (saved copies of the in-memory store). Only `write`,
 * `create` and `read` throw, with a StorageError.
 */
export interface Directory {
  list(): string[];
  /**
   * Writes the parts at this position. A write at position 0 creates the file. With `synced`, the
   * data and the file's creation are durable when the call returns.
   */
  write(name: string, what: { position: number; parts: Uint8Array[]; synced: boolean }): void;
  create(name: string): GrowingFile;
  read(name: string, position: number, length: number): Uint8Array;
  remove(name: string): void;
  /**
   * Returns the free disk space, less a reserve for commits and for the database rows that the
   * block files in use will become.
   */
  spareBytes(): number;
  damaged(name: string): StorageError;
}

/** A new file whose syncs do not block. */
export interface GrowingFile {
  /** Throws StorageError. It does not keep the parts. */
  append(parts: readonly Uint8Array[]): void;
  /** Syncs the file and its name, and closes it. Calls `done` in a later turn. */
  finish(done: (isDurable: boolean) => void): void;
  close(): void;
}

/** The outcome of rewriting the whole database file. Undefined if no rewrite was needed. */
export type CompactionResult =
  | { readonly type: "rewritten"; readonly beforeBytes: number; readonly afterBytes: number }
  | { readonly type: "no-room"; readonly neededBytes: number }
  | undefined;

export type Compacting = Generator<undefined, CompactionResult>;
/** A text file that a node writes for its operator. Its methods throw StorageError. */
export interface OperatorFile {
  append(text: string): void;
  /** Makes the file durable under its name, and returns its path. */
  finish(): string;
  /** Closes the file, and deletes it unless `finish` was called. Never throws. */
  close(): void;
}

export type CreateFile = (name: string) => OperatorFile;

/**
 * What is wrong with the contents of a data directory. With a `mismatch`, the files are intact, but
 * do not belong together or are not all there, as in a copy of a running node. No crash, power
 * failure or flipped bit causes a mismatch.
 */
export type Damage = "mismatch" | "corrupt";

interface StorageErrorOptions extends ErrorOptions {
  readonly damage?: Damage;
  readonly problem?: string;
}

/** The disk is full or failing, or its files are unusable. The message says what to do. */
export class StorageError extends Error {
  override readonly name = "StorageError";
  /** Undefined unless the contents of the files are at fault. */
  readonly damage: Damage | undefined;
  /** With `damage`, this is the message without its advice and without a period. */
  readonly problem: string;

  constructor(message: string, options: StorageErrorOptions = {}) {
    super(message, options);
    this.damage = options.damage;
    this.problem = options.problem ?? message;
  }
}

/** Another program has removed or replaced a file in use, so a restart would lack data. */
export class FilesLost extends StorageError {}
