/**
 * The controller's storage interface: JSON records keyed by kind and ID. There is one small record
 * per worker, partition and event, so they are all loaded once and kept in memory.
 */

import type { FilesLost } from "./storage.ts";

export type RecordKind = "cluster" | "worker" | "partition" | "event" | "upgrade" | "moved";

export interface StoredRecord {
  readonly kind: RecordKind;
  readonly id: string;
  /** The record's contents, which must be serializable as JSON. */
  readonly value: unknown;
}

/** Replaces the record with this kind and ID. An undefined value deletes it. */
export interface RecordChange extends StoredRecord {
  /**
   * The version of the file that this record needs, if it is above that of a new file. Controllers
   * that support only older versions then refuse the file.
   */
  readonly since?: number;
}

export interface ControllerStore {
  /** Returns all records in no particular order. Call it once, before the first commit. */
  load(): Iterable<StoredRecord>;
  /**
   * Stores the changes atomically, and returns once they are as durable as this store allows.
   * Throws StorageError if the disk fails; nothing is stored then, and the call may be retried.
   */
  commit(changes: readonly RecordChange[]): void;
  /** The error of every commit while the store's files are lost. It needs no system call. */
  loss?(): FilesLost | undefined;
  close(): void;
}
