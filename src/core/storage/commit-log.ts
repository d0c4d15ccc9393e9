/**
 * The commit log's files. The log is a sequence of spans that alternate between two files, so span
 * n + 2 overwrites span n. Files are preallocated and only ever overwritten, so a commit has to
 * sync only its own bytes and no metadata.
 */

import { existsSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectory } from "#base/files/drive.ts";
import { logPathsOf } from "./data-directory.ts";
import { allocateAligned, BLOCK_BYTES, DirectFile } from "./direct-file.ts";
import { DamagedRow, damageError } from "./disk-error.ts";
import {
  findLogRecord,
  finishRecord,
  type LoggedChange,
  type LogStart,
  RecordWriter,
  readChanges,
  resemblesRecord,
  type SpanId,
  spanIdAt,
} from "./log-record.ts";

/** A file starts at FIRST_BYTES and doubles, growing by at most GROWTH_BYTES_MAX at a time. */
const FIRST_BYTES = 64 * 1024;
const GROWTH_BYTES_MAX = 1024 * 1024;

interface LogFile {
  readonly disk: DirectFile;
  /** The file's size. All of it has been written at least once. */
  bytes: number;
}

export class CommitLog {
  readonly salt: number;
  readonly #files: LogFile[] = [];
  readonly #writer = new RecordWriter();
  #span = 0;
  /** The number of the last record. */
  #number = 0;
  /** The number of the current span's first record. */
  #spanNumber = 1;
  #position = 0;

  /** Creates or truncates the files. `salt` must differ from that of every earlier log. */
  constructor(databasePath: string, salt: number) {
    this.salt = salt;
    try {
      for (const path of logPathsOf(databasePath)) {
        const file = { disk: new DirectFile(path), bytes: 0 };
        this.#files.push(file);
        grow(file);
      }
    } catch (error) {
      this.close();
      throw error;
    }
    syncDirectory(dirname(databasePath));
  }

  /** Where recovery starts if the tables have everything before the current span. */
  get start(): LogStart {
    return { salt: this.salt, span: this.#span, number: this.#spanNumber };
  }

  /**
   * Where recovery starts after `skip`, when the tables have everything. One record number is left
   * out, so that an older copy of the tables can detect that it misses a commit.
   */
  get next(): LogStart {
    return { salt: this.salt, span: this.#span + 1, number: this.#number + 2 };
  }

  /** The bytes written to the current span so far. */
  get spanBytes(): number {
    return this.#position;
  }

  /** The size of both files. */
  get fileBytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Gives up the space that the current span does not use. All others must be checkpointed. */
  trim(): void {
    for (const file of this.#files) {
      const usedBytes = file === this.#file ? this.#position : 0;
      const bytes = FIRST_BYTES * Math.max(1, Math.ceil(usedBytes / FIRST_BYTES));
      if (bytes < file.bytes) {
        file.bytes = bytes;
        file.disk.truncate(bytes);
      }
    }
  }

  /** Encodes the next record to append. The buffer is valid until the next call. */
  encode(changes: readonly LoggedChange[]): Buffer {
    return this.#writer.write(changes, this.salt, this.#number + 1);
  }

  /** Grows the file until it has room for this many more bytes. */
  reserve(bytes: number): void {
    const file = this.#file;
    while (this.#position + bytes > file.bytes) grow(file);
  }

  /**
   * Appends a record, for which space must be reserved, and returns once it is durable. If it
   * throws, the record may or may not be on disk. Until the log restarts at `next`, crash recovery
   * may replay the record, and nothing more may be appended.
   */
  append(record: Buffer): void {
    finishRecord(record, this.#span);
    this.#file.disk.write(record, this.#position);
    this.#position += record.length;
    this.#number += 1;
  }

  /** Starts the next span. The span that it overwrites must already be checkpointed. */
  turn(): void {
    this.#span += 1;
    this.#spanNumber = this.#number + 1;
    this.#position = 0;
  }

  /** Starts the next span at `next`, after a commit that went directly to the tables. */
  skip(): void {
    this.#number += 1;
    this.turn();
  }

  /** Closes the files without removing them. */
  close(): void {
    for (const { disk } of this.#files) disk.close();
  }

  /** The current span's file. */
  get #file(): LogFile {
    return this.#files[this.#span % 2] as LogFile;
  }
}

/**
 * Yields the log's commits from `start` on, in order. Throws StorageError if a file is missing,
 * belongs to another log or is from another time, and DamagedRow if a record is damaged.
 */
export function* readLog(databasePath: string, start: LogStart): Generator<LoggedChange[]> {
  const paths = logPathsOf(databasePath);
  const missing = paths.find((path) => !existsSync(path));
  if (missing !== undefined) {
    const problem = `${missing} is missing, and it holds the latest writes to ${databasePath}`;
    throw damageError("mismatch", problem);
  }
  let { number } = start;
  let endsDamaged = false;
  for (const span of [start.span, start.span + 1]) {
    const spanId = { ...start, span };
    const path = paths[span % 2] as string;
    const bytes = readFileSync(path);
    const mismatch = () =>
      damageError("mismatch", `${path} and ${databasePath} are from different points in time`);
    if (isNewer(bytes, spanId)) throw mismatch();
    let at = 0;
    for (;;) {
      const found = findLogRecord(bytes, at, spanId);
      if (found === undefined) break;
      if (found.number !== number) throw endsDamaged ? new DamagedRow("the log") : mismatch();
      yield readChanges(bytes, at);
      number += 1;
      at = found.end;
    }
    checkEnd(bytes, at, spanId);
    endsDamaged = resemblesRecord(bytes, at, { ...spanId, number });
  }
}

/** A file that does not have this span yet must hold an earlier one, or nothing readable. */
function isNewer(bytes: Buffer, { salt, span }: SpanId): boolean {
  const first = spanIdAt(bytes, 0);
  if (first === undefined || findLogRecord(bytes, 0, first) === undefined) return false;
  return first.salt !== salt || first.span > span;
}

/** A torn record can only be the last one, so no valid record may follow it. */
function checkEnd(bytes: Buffer, end: number, spanId: SpanId): void {
  for (let at = end + BLOCK_BYTES; at < bytes.length; at += BLOCK_BYTES) {
    if (findLogRecord(bytes, at, spanId) !== undefined) throw new DamagedRow("the log");
  }
}

/** Removes the log files. Call it only when the tables have everything. */
export function removeLog(databasePath: string): void {
  for (const path of logPathsOf(databasePath)) rmSync(path, { force: true });
}

function grow(file: LogFile): void {
  const bytes = Math.min(Math.max(FIRST_BYTES, file.bytes), GROWTH_BYTES_MAX);
  file.disk.write(allocateAligned(bytes), file.bytes);
  file.bytes += bytes;
}
