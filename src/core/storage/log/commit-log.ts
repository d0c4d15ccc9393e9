/**
 * The commit log's files. The log is a sequence of spans that alternate between two files, so span
 * n + 2 overwrites span n. Files are preallocated and only ever overwritten, so a commit has to
 * sync only its own bytes and no metadata. Records whose sync is deferred extend the file instead.
 */

import { dirname } from "node:path";
import { syncDirectory } from "#base/files/drive.ts";
import { invariant } from "#base/invariant.ts";
import { removeIfPresent } from "#base/tolerate.ts";
import { logPathsOf } from "../database/data-directory.ts";
import { CachedFile } from "../disk/cached-file.ts";
import type { Deferral } from "../disk/deferral.ts";
import { allocateAligned, DirectFile } from "../disk/direct-file.ts";
import { type FileInUse, FilesInUse, type ReadPart } from "../disk/files-in-use.ts";
import {
  finishRecord,
  type LoggedChange,
  type LogStart,
  PAGE_BYTES,
  RecordWriter,
} from "../formats/log-record.ts";
import type { LogNeed } from "../formats/stamp.ts";

/** A file starts at FIRST_BYTES and doubles, growing by at most GROWTH_BYTES_MAX at a time. */
const FIRST_BYTES = 64 * 1024;
const GROWTH_BYTES_MAX = 1024 * 1024;
/**
 * The number of a log's first record. Releases up to 0.8 count from 1, so a number this high marks
 * a log from a later release. Such a log must be named in the database's stamp (see stamp.ts).
 */
export const FIRST_NUMBER = 2 ** 48;

interface LogFile {
  readonly path: string;
  readonly disk: DirectFile;
  readonly watched: FileInUse;
  /** Opened for the first record whose sync is deferred. */
  cached?: CachedFile;
  /** One more than the number of the last record that was written through `cached`. */
  cachedEnd: number;
  /** The file's size. All of it has been written at least once. */
  bytes: number;
  /** The span's last record, and the one that was last at the previous check of the file. */
  last?: Sample | undefined;
  sample?: Sample | undefined;
}

/** A record, by which a check recognizes a file that was overwritten in place. */
interface Sample {
  readonly number: number;
  readonly position: number;
  readonly checksum: number;
}

export class CommitLog {
  readonly salt: number;
  readonly #files: LogFile[] = [];
  readonly #writer = new RecordWriter();
  #span = 0;
  /** The number of the last record. */
  #number = FIRST_NUMBER - 1;
  /** The number of the current span's first record. */
  #spanNumber = FIRST_NUMBER;
  #position = 0;
  readonly #deferral: Deferral;
  readonly #inUse: FilesInUse;
  #synced = FIRST_NUMBER;
  /** Background syncs continue until `#synced` has reached this number. */
  #requested = FIRST_NUMBER;
  /** The error of a failed sync. Such a sync can't be retried, so this stays set until `skip`. */
  #syncFailure: unknown;

  /** Creates or truncates the files. `salt` must differ from that of every earlier log. */
  constructor(
    databasePath: string,
    salt: number,
    deferral: Deferral,
    inUse = new FilesInUse(false),
  ) {
    inUse.verify();
    this.#inUse = inUse;
    this.#deferral = deferral;
    this.salt = salt;
    try {
      for (const path of logPathsOf(databasePath)) {
        const disk = new DirectFile(path);
        const file = { path, disk, watched: inUse.watch(path), bytes: 0, cachedEnd: 0 };
        file.watched.hasOwnBytes = (read) => this.#hasSample(file, read);
        this.#files.push(file);
        grow(file);
      }
      syncDirectory(dirname(databasePath));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Where recovery starts if the tables have everything before the current span. */
  get start(): LogStart {
    return { salt: this.salt, span: this.#span, number: this.#spanNumber };
  }

  /**
   * Where recovery starts after a commit that bypasses the log and goes directly to the tables.
   * That commit uses up a record number. If the log is later paired with an older copy of the
   * tables, the skipped number reveals that the copy lacks a commit.
   */
  get next(): LogStart {
    return { salt: this.salt, span: this.#span + 1, number: this.#number + 2 };
  }

  /** The position after the last record so far. */
  get end(): LogNeed {
    return { salt: this.salt, number: this.#number + 1 };
  }

  /** Like `end`, for a transaction that writes rows and so must follow a sync of the log. */
  get syncedEnd(): LogNeed {
    invariant(this.#synced > this.#number, "the log is synced before its rows are written");
    return this.end;
  }

  /** The records before this number are durable. */
  get synced(): number {
    return this.#synced;
  }

  get hasFailedSync(): boolean {
    return this.#syncFailure !== undefined;
  }

  /** The bytes written to the current span so far. */
  get spanBytes(): number {
    return this.#position;
  }

  /** The size of both files. */
  get fileBytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Truncates the files to what the current span uses. All earlier spans must be checkpointed. */
  trim(): void {
    for (const file of this.#files) {
      const usedBytes = file === this.#file ? this.#position : 0;
      if (file !== this.#file) forgetRecords(file);
      const bytes = FIRST_BYTES * Math.max(1, Math.ceil(usedBytes / FIRST_BYTES));
      if (bytes < file.bytes) {
        file.bytes = bytes;
        file.disk.truncate(bytes);
      }
    }
  }

  /** Encodes the next record to append. The buffer is valid until the next call. */
  encode(changes: readonly LoggedChange[]): Buffer {
    const number = this.#number + 1;
    return this.#writer.write(changes, this.salt, number, number - this.#synced);
  }

  /** Grows the file until it has room for this many more bytes. */
  reserve(bytes: number): void {
    const file = this.#file;
    while (this.#position + bytes > file.bytes) grow(file);
  }

  /**
   * Appends a record to a synced log that has space reserved, and returns once it is durable. If it
   * throws, the record may or may not be on disk. Until the log restarts at `next`, crash recovery
   * may replay the record, and nothing more may be appended.
   */
  append(record: Buffer): void {
    invariant(this.#synced > this.#number, "a synced record follows only synced records");
    finishRecord(record, this.#span);
    this.#file.disk.write(record, this.#position);
    this.#noteRecord(record);
    this.#position += record.length;
    this.#number += 1;
    this.#synced = this.#number + 1;
  }

  /** Like `append`, but returns once the operating system has the record. */
  appendUnsynced(record: Buffer): void {
    invariant(!this.hasFailedSync, "no record follows a failed sync of the log");
    const file = this.#file;
    const end = this.#position + record.length;
    const pageEnd = PAGE_BYTES * Math.ceil(end / PAGE_BYTES);
    // Pad a record that starts a new page to the page's end. To write only a part of an uncached
    // page, the kernel would first read that page from the disk.
    const beginsPage = pageEnd - PAGE_BYTES >= this.#position;
    finishRecord(record, this.#span);
    const bytes = beginsPage ? this.#writer.withZeros(record, pageEnd - end) : record;
    if (file.cached === undefined) this.#inUse.verify();
    file.cached ??= new CachedFile(file.path);
    file.cached.write(bytes, this.#position);
    this.#noteRecord(record);
    file.bytes = Math.max(file.bytes, pageEnd);
    this.#position = end;
    this.#number += 1;
    file.cachedEnd = this.#number + 1;
  }

  #noteRecord(record: Buffer): void {
    const file = this.#file;
    file.last = {
      number: this.#number + 1,
      position: this.#position,
      checksum: record.readUInt32LE(0),
    };
    file.sample ??= file.last;
  }

  /**
   * Looks for a record from before the previous check. The last record would not do, because it may
   * have been written after the overwrite.
   */
  #hasSample(file: LogFile, read: ReadPart): boolean {
    // Wait until the record is durable, because a failing disk can drop it until then.
    if (file.sample === undefined || file.sample.number >= this.#synced) return true;
    const found = read(file.sample.position, 4);
    if (found.length < 4 || found.readUInt32LE(0) !== file.sample.checksum) return false;
    file.sample = file.last;
    return true;
  }

  /** Returns once every record is durable. */
  syncNow(): void {
    if (this.#synced > this.#number) return;
    if (this.hasFailedSync) throw this.#syncFailure;
    try {
      for (const file of this.#files) if (file.cachedEnd > this.#synced) file.cached?.syncNow();
    } catch (error) {
      this.#syncFailure = error;
      throw error;
    }
    this.#synced = this.#number + 1;
  }

  /** Begins to sync the records so far on another thread, and returns their end. */
  requestSync(): LogNeed {
    this.#requested = this.#number + 1;
    this.#continueSync();
    return this.end;
  }

  #continueSync(): void {
    if (this.#synced >= this.#requested) return;
    if (this.#files.some(({ cached }) => cached?.isSyncing)) return;
    const previous = this.#files[(this.#span + 1) % 2] as LogFile;
    const { cached, cachedEnd } = previous.cachedEnd > this.#synced ? previous : this.#file;
    cached?.syncInBackground((error) => {
      if (error) this.#syncFailure ??= error;
      if (!this.hasFailedSync) {
        this.#synced = Math.max(this.#synced, cachedEnd);
        this.#continueSync();
      }
      this.#deferral.syncEnded(this.#syncFailure);
    });
  }

  /** Starts the next span. The span that it overwrites must already be checkpointed. */
  turn(): void {
    this.#span += 1;
    this.#spanNumber = this.#number + 1;
    this.#position = 0;
    forgetRecords(this.#file);
  }

  /** Starts the next span at `next`, after a commit that went directly to the tables. */
  skip(): void {
    this.#number += 1;
    this.#synced = this.#number + 1;
    this.#syncFailure = undefined;
    forgetRecords(this.#file);
    this.turn();
  }

  /** Removes the files, unless they are no longer this log's. The tables must have everything. */
  remove(): void {
    for (const { path, watched } of this.#files) if (!watched.check()) removeIfPresent(path);
  }

  /** Closes the files without removing them. */
  close(): void {
    this.#requested = 0;
    for (const { path, disk, cached } of this.#files) {
      this.#inUse.release(path);
      disk.close();
      cached?.close();
    }
  }

  /** The current span's file. */
  get #file(): LogFile {
    return this.#files[this.#span % 2] as LogFile;
  }
}

/** Removes the log files. Call it only when the tables have everything. */
export function removeLog(databasePath: string): void {
  for (const path of logPathsOf(databasePath)) removeIfPresent(path);
}

function forgetRecords(file: LogFile): void {
  file.last = undefined;
  file.sample = undefined;
}

function grow(file: LogFile): void {
  const bytes = Math.min(Math.max(FIRST_BYTES, file.bytes), GROWTH_BYTES_MAX);
  file.disk.write(allocateAligned(bytes), file.bytes);
  file.bytes += bytes;
}
