/**
 * The commit log's files. The log is a sequence of spans that alternate between two files, so span
 * n + 2 overwrites span n. Files are preallocated and only ever overwritten, so a commit has to
 * sync only its own bytes and no metadata.
 */

import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectory } from "#base/files/drive.ts";
import { logPathsOf, readPart } from "./data-directory.ts";
import { allocateAligned, BLOCK_BYTES, DirectFile } from "./direct-file.ts";
import { DamagedRow } from "./disk-error.ts";
import {
  findLogRecord,
  finishRecord,
  type LoggedChange,
  type LogStart,
  RecordWriter,
  readChanges,
  recordLengthAt,
  resemblesRecord,
  type SpanId,
  spanIdAt,
} from "./log-record.ts";
import type { LogNeed } from "./stamp.ts";
import { markTorn, mismatchUnlessTorn } from "./torn-mark.ts";

/** A file starts at FIRST_BYTES and doubles, growing by at most GROWTH_BYTES_MAX at a time. */
const FIRST_BYTES = 64 * 1024;
const GROWTH_BYTES_MAX = 1024 * 1024;
/** Releases up to 0.8 count from 1, so a record shows whether a stamp must name its log. */
const FIRST_NUMBER = 2 ** 48;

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
  #number = FIRST_NUMBER - 1;
  /** The number of the current span's first record. */
  #spanNumber = FIRST_NUMBER;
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

  /** Includes every record so far. */
  get end(): LogNeed {
    return { salt: this.salt, number: this.#number + 1 };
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
export function* readLog(
  databasePath: string,
  start: LogStart,
  need: LogNeed,
): Generator<LoggedChange[]> {
  const directory = dirname(databasePath);
  const paths = logPathsOf(databasePath);
  const missing = paths.find((path) => !existsSync(path));
  if (missing !== undefined) {
    const problem = `${missing} is missing, and it holds the latest writes to ${databasePath}`;
    throw mismatchUnlessTorn(directory, problem);
  }
  const mismatch = (what: string) =>
    mismatchUnlessTorn(directory, `${what} and ${databasePath} are from different points in time`);
  let { number } = start;
  let damagedMax = 0;
  const gapBefore = (next: number) =>
    Math.abs(next - number) <= damagedMax ? new DamagedRow("the log") : mismatch("The commit log");
  for (const span of [start.span, start.span + 1]) {
    const spanId = { ...start, span };
    const path = paths[span % 2] as string;
    const bytes = readFileSync(path);
    if (isNewer(bytes, spanId)) throw mismatch(path);
    let at = 0;
    for (;;) {
      const found = findLogRecord(bytes, at, spanId);
      if (found === undefined) break;
      if (found.number !== number) throw gapBefore(found.number);
      yield readChanges(bytes, at);
      number += 1;
      at = found.end;
    }
    if (changedWhileCopied(bytes, at, spanId)) throw mismatch(path);
    damagedMax += damagedRecordsMax(bytes, at, { ...spanId, number });
  }
  if (need.salt === start.salt && number < need.number) throw gapBefore(need.number);
  if (damagedMax > 0) markTorn(directory);
}

/** How many missing records the damage at the end of a span could account for. */
function damagedRecordsMax(bytes: Buffer, end: number, expected: LogStart): number {
  if (!resemblesRecord(bytes, end, expected)) return 0;
  // Either only its length is damaged, or the file was trimmed or copied while it grew.
  return end + recordLengthAt(bytes, end) > bytes.length ? 1 : Number.POSITIVE_INFINITY;
}

/** The path and the salt of each log file that begins with a record of release 0.9 or later. */
export function* stampedSalts(databasePath: string): Generator<[string, number]> {
  for (const path of logPathsOf(databasePath).filter((file) => existsSync(file))) {
    const length = recordLengthAt(readPart(path, { length: BLOCK_BYTES }), 0);
    const bytes = readPart(path, { length: Math.min(length, statSync(path).size) });
    const spanId = spanIdAt(bytes, 0);
    const first = spanId && findLogRecord(bytes, 0, spanId);
    if (first !== undefined && spanId && first.number >= FIRST_NUMBER) yield [path, spanId.salt];
  }
}

/** A file that does not have this span yet must hold an earlier one, or nothing readable. */
function isNewer(bytes: Buffer, { salt, span }: SpanId): boolean {
  const first = spanIdAt(bytes, 0);
  if (first === undefined || findLogRecord(bytes, 0, first) === undefined) return false;
  return first.salt !== salt || first.span > span;
}

/**
 * A torn record can only be the last one, so this throws if a record of the span follows `end`. But
 * damage leaves no intact record of an earlier span in the gap, and none of a later span anywhere.
 */
function changedWhileCopied(bytes: Buffer, end: number, { salt, span }: SpanId): boolean {
  let hasEarlierSpan = false;
  for (let at = end; at < bytes.length; at += BLOCK_BYTES) {
    const found = spanIdAt(bytes, at);
    if (found?.salt !== salt || (hasEarlierSpan && found.span < span)) continue;
    if (findLogRecord(bytes, at, found) === undefined) continue;
    if (found.span === span && !hasEarlierSpan) throw new DamagedRow("the log");
    if (found.span >= span) return true;
    hasEarlierSpan = true;
  }
  return false;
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
