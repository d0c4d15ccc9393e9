/** RDB files as records, and records as files. */
import {
  closeSync,
  ftruncateSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { type RdbOptions, readRdb } from "#server/redis-files/rdb/read.ts";
import { RdbWriter, type RdbWriterOptions } from "#server/redis-files/rdb/write.ts";
import { shapeOf } from "#server/redis-files/rdb/write-collection.ts";
import { RedisFileError, type RedisRecord } from "#server/redis-files/records.ts";

export function readRdbFile(path: string) {
  const fd = openSync(path, "r");
  try {
    return readAll(fd);
  } finally {
    closeSync(fd);
  }
}

function readAll(fd: number, options?: RdbOptions) {
  const records: RedisRecord[] = [];
  const reader = readRdb(fd, options);
  for (;;) {
    const { done, value } = reader.next();
    if (done) return { ...value, records };
    records.push(value);
  }
}

export function toRdb(
  records: readonly RedisRecord[],
  options: Omit<RdbWriterOptions, "write"> = { dialect: "redis" },
): Buffer {
  const chunks: Buffer[] = [];
  const writer = new RdbWriter({ ...options, write: (chunk) => chunks.push(chunk) });
  for (const [at, record] of records.entries()) {
    if (record.kind === "unsupported") throw new Error(record.reason);
    const isDivided = record.kind === "members" && record.isFirst && !record.isLast;
    writer.add(record, isDivided ? shapeOfFirst(records.slice(at)) : undefined);
    if (writer.isFull) runAtOnce(writer.flush());
  }
  const { header } = writer.end();
  const file = Buffer.concat(chunks);
  header?.copy(file);
  return file;
}

/** Of the collection that the records start with. */
function shapeOfFirst(records: readonly RedisRecord[]) {
  const all = records.filter((record) => record.kind === "members");
  const parts = all.slice(0, all.findIndex(({ isLast }) => isLast) + 1);
  const members = parts.flatMap((part) => part.members);
  return parts[0] && shapeOf(parts[0].type, members);
}

/** Small files that these servers saved, with the same keys as far as they have their types. */
export const SAMPLES = ["redis-6", "redis-8.8", "valkey-9.1"] as const;

export function sampleFile(name: (typeof SAMPLES)[number]): Buffer {
  return readFileSync(join(import.meta.dir, "rdb", `${name}.rdb`));
}

/** A copy as if it were saved with `rdbchecksum no`, so that only its structure shows damage. */
export function withoutChecksum(file: Buffer): Buffer {
  return Buffer.concat([file.subarray(0, -8), Buffer.alloc(8)]);
}

/** Reads bytes as a file. */
export class ScratchRdb implements Disposable {
  readonly #directory = mkdtempSync(join(tmpdir(), "kvnode-rdb-"));
  readonly fd = openSync(join(this.#directory, "dump.rdb"), "w+");

  read(file: Buffer, options?: RdbOptions) {
    writeSync(this.fd, file, 0, file.length, 0);
    ftruncateSync(this.fd, file.length);
    return readAll(this.fd, options);
  }

  /** Returns the message of a RedisFileError. Any other exception is a bug, and passes through. */
  refusalOf(file: Buffer): string | undefined {
    try {
      this.read(file);
      return undefined;
    } catch (error) {
      if (error instanceof RedisFileError) return error.message;
      throw error;
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.fd);
    rmSync(this.#directory, { recursive: true });
  }
}
