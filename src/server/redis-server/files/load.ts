/** Writes all that Redis's files hold to a node that has just started empty, or fails. */
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { DATA_FOLDER } from "#base/data-names.ts";
import { KvError } from "#base/errors.ts";
import { UsageError } from "#base/exit-code.ts";
import type { Logger } from "#base/logging/log.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { size } from "#base/words.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { ReplyError } from "../../redis/resp/reply.ts";
import { findAppendOnly } from "../../redis-files/aof/find.ts";
import { readAppendOnly } from "../../redis-files/aof/read.ts";
import { readRdb } from "../../redis-files/rdb/read.ts";
import { RedisFileError, type RedisRecord } from "../../redis-files/records.ts";
import type { ExtensionParts } from "../../serving/extension.ts";
import type { FileSettings } from "../file-settings.ts";
import { type Found, manifestOf } from "./found.ts";
import type { Contents } from "./ledger.ts";
import { LoadBatch } from "./load-batch.ts";
import type { StagingStorage } from "./staging-storage.ts";

const BATCH_BYTES = 1024 * 1024;
/** The garbage from each of a batch's bytes. */
const GARBAGE = 4;
/** The newest format that Redis 6 reads. */
const REDIS_6_VERSION = 9;
const NO_ROOM =
  "its data does not fit in memory; raise `maxmemory` or the container's limit, or move the " +
  "file away if it is only a cache.";

export interface LoadParts extends ExtensionParts {
  readonly files: FileSettings;
  readonly found: Found;
  readonly leader: Proposer;
  readonly staging: StagingStorage;
  readonly logger: Logger;
}

type Origin = Partial<Pick<Contents, "dialect" | "loadedVersion">>;

/** Resolves once the data is durable. Throws UsageError, and the errors of the disk. */
export async function load(parts: LoadParts): Promise<Origin> {
  const { found, leader, node, staging, logger } = parts;
  const startedMs = performance.now();
  // The file of a full node, kvnode or Redis, is a little above the limit.
  using _overdraft = node.memory.borrowOverdraft();
  try {
    staging.begin(leader.replica);
    // This also keeps every key from being evicted.
    leader.replica.deferIndexes("random");
    // Batches and TTLs rest on a stored clock.
    node.group.leader?.engine.storeClock();
    const origin = await (found.format === "rdb" ? loadRdb(parts) : loadAppendOnly(parts));
    // Between steps, the engine would not see its own writes.
    runAtOnce(leader.replica.indexing());
    staging.adopt();
    const elapsedMs = Math.round(performance.now() - startedMs);
    logger.info("redis.files_loaded", { path: found.path, keys: leader.replica.keys, elapsedMs });
    return origin;
  } catch (error) {
    if (error instanceof RedisFileError) {
      throw new UsageError(`${found.path} ${error.message.replace(/\.?$/, ".")}`);
    }
    if (!(error instanceof KvError || error instanceof ReplyError)) throw error;
    const isFull = error instanceof KvError && error.code === "out_of_memory";
    const reason = node.journal.failure?.message ?? (isFull ? NO_ROOM : error.message);
    throw new UsageError(`${found.path} can't be loaded: ${reason}`);
  }
}

async function loadRdb(parts: LoadParts): Promise<Origin> {
  const { path } = parts.found;
  // kvnode's own files have a low version whenever their data allows that.
  const head = await Bun.file(path).slice(0, 32).text();
  const fd = openSync(path, "r");
  try {
    const records = readRdb(fd, { stringBytesMax: parts.server.maxValueBytes });
    const { dialect, version } = await writeRecords(records, parts);
    return { dialect, ...(head.includes("redis-ver") && { loadedVersion: version }) };
  } finally {
    closeSync(fd);
  }
}

async function loadAppendOnly(parts: LoadParts): Promise<Origin> {
  const { files, found, server, stopping, logger } = parts;
  const isSingle = found.path !== manifestOf(files);
  const listed = isSingle ? { ...found, manifest: undefined } : findAppendOnly(found.path);
  using state = await readAppendOnly(listed, {
    temporaryDirectory: join(files.directory, DATA_FOLDER),
    loadsTruncated: files.loadsTruncated,
    stringBytesMax: server.maxValueBytes,
    signal: stopping,
  });
  const { dialect, droppedBytes } = state;
  await writeRecords(state.records(), parts);
  if (droppedBytes > 0) logger.warn("redis.files_truncated", { path: found.path, droppedBytes });
  return { ...(dialect && { dialect }), ...(isSingle && { loadedVersion: REDIS_6_VERSION }) };
}

async function writeRecords<Result>(records: Generator<RedisRecord, Result>, parts: LoadParts) {
  const { leader, server, node, garbage, stopping } = parts;
  let batch = new LoadBatch(leader);
  for (;;) {
    const { done, value: record } = records.next();
    if (done || batch.bytes >= BATCH_BYTES) {
      await batch.write(server.service);
      garbage.made(GARBAGE * batch.bytes);
      batch = new LoadBatch(leader);
      stopping.throwIfAborted();
      if (node.memory.roomBytes < 0) throw new RedisFileError(`can't be loaded: ${NO_ROOM}`);
    }
    if (done) return record as Result;
    if (record.kind === "unsupported") throw unsupported(record, server.maxValueBytes);
    if (record.kind !== "library") batch.add(record);
    else await server.libraries.change({ do: "load", text: record.source });
  }
}

function unsupported(record: Extract<RedisRecord, { kind: "unsupported" }>, valueBytesMax: number) {
  const { db, key, reason } = record;
  const what = key === undefined ? "data" : `the key ${JSON.stringify(key)} in database ${db}`;
  const advice =
    key !== undefined && reason.includes("is larger than")
      ? `raise KVNODE_MAX_VALUE_BYTES above ${size(valueBytesMax)}, or remove it with Redis`
      : "remove it with Redis first";
  return new RedisFileError(`has ${what} that kvnode can't hold (${reason}); ${advice}.`);
}
