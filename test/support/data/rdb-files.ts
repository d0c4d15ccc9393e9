/** RDB files as records, and records as files. */
import { closeSync, openSync } from "node:fs";
import { type RdbOptions, readRdb } from "#server/redis-files/rdb/read.ts";
import { RdbWriter, type RdbWriterOptions } from "#server/redis-files/rdb/write.ts";
import { isEntry } from "#server/redis-files/rdb/write-stream.ts";
import type { RedisRecord } from "#server/redis-files/records.ts";

export function readRdbFile(path: string, options?: RdbOptions) {
  const fd = openSync(path, "r");
  try {
    const records: RedisRecord[] = [];
    const reader = readRdb(fd, options);
    for (;;) {
      const { done, value } = reader.next();
      if (done) return { ...value, records };
      records.push(value);
    }
  } finally {
    closeSync(fd);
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
    writer.add(record, isDivided ? shapeOf(records.slice(at)) : undefined);
  }
  const { header } = writer.end();
  const file = Buffer.concat(chunks);
  header?.copy(file);
  return file;
}

/** Of the collection that the records start with. */
function shapeOf(records: readonly RedisRecord[]) {
  const parts = records.filter((record) => record.kind === "members");
  const members = parts
    .slice(0, parts.findIndex(({ isLast }) => isLast) + 1)
    .flatMap(({ type, members }) => (type === "stream" ? members.filter(isEntry) : members));
  return { size: members.length, hasFieldTtls: members.some((it) => it.expiresAtMs !== undefined) };
}
