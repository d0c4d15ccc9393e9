/**
 * Reads the commit log after a crash. It distinguishes the log's normal end from a damaged record,
 * and from files that were copied at different times.
 */

import { readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { isPresent } from "#base/tolerate.ts";
import { logPathsOf, readPart } from "../database/data-directory.ts";
import { CachedFile } from "../disk/cached-file.ts";
import { BLOCK_BYTES } from "../disk/direct-file.ts";
import { DamagedRow } from "../disk/disk-error.ts";
import { mismatchUnlessTorn, setTornFlag } from "../disk/torn-flag.ts";
import {
  findLogRecord,
  type LoggedChange,
  type LogRecord,
  type LogStart,
  type ReadEntry,
  readRecord,
  recordLengthAt,
  resemblesRecord,
  type SpanId,
  spanIdAt,
} from "../formats/log-record.ts";
import type { LogNeed } from "../formats/stamp.ts";
import { FIRST_NUMBER } from "./commit-log.ts";

/**
 * Yields the log's commits from `start` on, in order. When the generator ends, all commits but the
 * last are durable. Throws StorageError if a file is missing, belongs to another log, or is from a
 * different point in time than the other files. Throws DamagedRow if a record is damaged.
 */
export function* readLog(
  databasePath: string,
  start: LogStart,
  need: LogNeed,
  readOldEntry?: ReadEntry,
): Generator<LoggedChange[]> {
  const directory = dirname(databasePath);
  const paths = logPathsOf(databasePath);
  const missing = paths.find((path) => !isPresent(path));
  if (missing !== undefined) {
    const problem = `${missing} is missing, and it holds the latest writes to ${databasePath}`;
    throw mismatchUnlessTorn(directory, problem);
  }
  const mismatch = (what: string) =>
    mismatchUnlessTorn(directory, `${what} and ${databasePath} are from different points in time`);
  let { number } = start;
  let damagedMax = 0;
  let last: LogRecord | undefined;
  let firstAfterGap: number | undefined;
  const usedParts = new Map<string, Buffer>();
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
      const record = readRecord(bytes, at, readOldEntry);
      if (found.number === number) {
        last = record;
        yield last.changes;
        number += 1;
      } else {
        firstAfterGap ??= found.number;
        if (!mayOvertake(record, found.number - number)) throw gapBefore(firstAfterGap);
      }
      at = found.end;
    }
    usedParts.set(path, bytes.subarray(0, at));
    if (changedWhileCopied(bytes, at, { ...spanId, number }, readOldEntry)) throw mismatch(path);
    damagedMax += damagedRecordsMax(bytes, at, { ...spanId, number });
  }
  if (need.salt === start.salt && number < need.number) throw gapBefore(need.number);
  if (damagedMax > 0) setTornFlag(directory);
  if (last?.unsynced) for (const [path, bytes] of usedParts) writeAgain(path, bytes);
}

/** Whether this record may be on disk without the one that is `distance` records before it. */
function mayOvertake({ unsynced }: LogRecord, distance: number): boolean {
  return distance > 0 && distance <= unsynced;
}

/**
 * Writes and syncs the bytes again. A sync alone would skip any pages that the kernel marked clean
 * after a failed sync of the killed process.
 */
function writeAgain(path: string, bytes: Buffer): void {
  const file = new CachedFile(path);
  try {
    file.write(bytes, 0);
    file.syncNow();
  } finally {
    file.close();
  }
}

/** How many missing records the damage at the end of a span could account for. */
function damagedRecordsMax(bytes: Buffer, end: number, expected: LogStart): number {
  if (!resemblesRecord(bytes, end, expected)) return 0;
  // If the record extends past the end of the file, only that record is missing: either its length
  // field is damaged, or the file was truncated or copied while it grew.
  return end + recordLengthAt(bytes, end) > bytes.length ? 1 : Number.POSITIVE_INFINITY;
}

/** The path and the salt of each log file whose log must be named in a stamp (FIRST_NUMBER). */
export function* stampedSalts(databasePath: string): Generator<[string, number]> {
  for (const path of logPathsOf(databasePath).filter(isPresent)) {
    const length = recordLengthAt(readPart(path, { length: BLOCK_BYTES }), 0);
    const bytes = readPart(path, { length: Math.min(length, statSync(path).size) });
    const spanId = spanIdAt(bytes, 0);
    const first = spanId && findLogRecord(bytes, 0, spanId);
    if (first !== undefined && spanId && first.number >= FIRST_NUMBER) yield [path, spanId.salt];
  }
}

/**
 * Whether the file begins with a later span, or with a record of another log. A matching file has
 * this span, an earlier one, or nothing readable.
 */
function isNewer(bytes: Buffer, { salt, span }: SpanId): boolean {
  const first = spanIdAt(bytes, 0);
  if (first === undefined || findLogRecord(bytes, 0, first) === undefined) return false;
  return first.salt !== salt || first.span > span;
}

/**
 * Examines the file beyond `end`, where the valid records stop. Returns true if the file was copied
 * while it was being written. There are two signs of that, and damage causes neither: a record of a
 * later span, or a record of this span that follows a record of an earlier span. Throws DamagedRow
 * if any other record of this span shows that the missing record had been synced.
 */
function changedWhileCopied(
  bytes: Buffer,
  end: number,
  { salt, span, number }: LogStart,
  readOldEntry?: ReadEntry,
): boolean {
  let hasEarlierSpan = false;
  for (let at = end; at < bytes.length; at += BLOCK_BYTES) {
    const found = spanIdAt(bytes, at);
    if (found?.salt !== salt || (hasEarlierSpan && found.span < span)) continue;
    const record = findLogRecord(bytes, at, found);
    if (record === undefined) continue;
    if (
      found.span === span &&
      mayOvertake(readRecord(bytes, at, readOldEntry), record.number - number)
    )
      continue;
    if (found.span === span && !hasEarlierSpan) throw new DamagedRow("the log");
    if (found.span >= span) return true;
    hasEarlierSpan = true;
  }
  return false;
}
