/** Loads Redis's files into a node that has just started empty. */

import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { KvError } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import { DATA_FOLDER } from "#base/process/data-names.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { runInSlices } from "#base/scheduling/time-slice.ts";
import { hasCode, isPresent, UNREADABLE } from "#base/tolerate.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { ReplyError } from "../../redis/resp/reply.ts";
import { findAppendOnly } from "../../redis-aof/find.ts";
import { readAppendOnly } from "../../redis-aof/read.ts";
import { readRdbInSteps } from "../../redis-files/rdb/read.ts";
import { readStartOf } from "../../redis-files/rdb/read-start.ts";
import { type Origin, type RecordSteps, RedisFileError } from "../../redis-files/records.ts";
import type { ExtensionParts } from "../../serving/extension.ts";
import { loadSlice } from "../../serving/load-storage.ts";
import type { Values } from "../config/read.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import { type Found, manifestOf } from "./found.ts";
import { isOutOfMemory, noRoom, orDrop, wouldEvict } from "./load-errors.ts";
import { isFullCache, plausibleUse, shortageAt } from "./load-limits.ts";
import { sizeOf } from "./load-port.ts";
import { RecordLoad } from "./load-records.ts";
import { LoadRoom } from "./load-room.ts";
import type { StagingStorage } from "./staging-storage.ts";
import { consentPathsOf } from "./survey.ts";

/** The newest RDB version that Redis 6 reads. */
const REDIS_6_VERSION = 9;

export interface LoadParts extends ExtensionParts {
  readonly files: FileSettings;
  readonly values: Values;
  readonly found: Found;
  /** Whether kvnode has loaded or written exactly these files in this directory. */
  readonly isOwn: boolean;
  readonly leader: Proposer;
  readonly staging: StagingStorage;
  readonly logger: Logger;
}

/** The data to load: an RDB file, or the result of replaying append-only files. */
interface Source {
  readonly origin: Partial<Origin>;
  /** Whether Redis or Valkey, rather than kvnode, has written any of the data. */
  readonly isFromRedis: boolean;
  /** Estimates the memory that Redis used for data of this `contentBytes`. 0 means unknown. */
  redisBytes(contentBytes: number): number;
  /** Whether data of this `contentBytes` has grown since Redis recorded its memory use. */
  hasGrown(contentBytes: number): boolean;
  records(onRead: (bytes: number) => void): RecordSteps<unknown>;
}

/** Resolves once the data is durable. Throws CommandError, and the errors of the disk. */
export async function load(parts: LoadParts): Promise<Partial<Origin>> {
  const { node, found } = parts;
  const { path } = found;
  try {
    return await loadFiles(parts);
  } catch (thrown) {
    const error = isOutOfMemory(thrown) ? noRoom() : thrown;
    if (error instanceof RedisFileError) throw new UsageError(`${path} ${error.message}.`);
    if (!(error instanceof KvError || error instanceof ReplyError)) throw error;
    throw new UsageError(`${path} can't be loaded: ${(node.journal.failure ?? error).message}`);
  }
}

async function loadFiles(parts: LoadParts): Promise<Partial<Origin>> {
  const { files, found, leader, node, staging, stopping, logger } = parts;
  const { path } = found;
  const startedMs = performance.now();
  using cleanup = new DisposableStack();
  const totalBytes = sizeOf(found.paths);
  let loadedBytes = 0;
  const report = (bytes: number) => {
    loadedBytes = bytes;
    parts.onProgress?.({ loadedBytes, totalBytes });
  };
  report(0);
  const room = new LoadRoom(parts);
  const source =
    found.format === "rdb"
      ? openRdb(parts, cleanup)
      : await replayAppendOnly(parts, cleanup, report);
  staging.begin(leader.replica);
  // Build the key indexes at the end, which is faster. Eviction and expiry pause until then.
  leader.replica.deferIndexes("random");
  // Store the group clock first, because the load's batches compute expiry times from it.
  node.group.leader?.engine.storeClock();
  const slice = loadSlice(stopping);
  const { eviction, limitDataBytes: limitBytes } = node.memory;
  const isSwitch = source.isFromRedis && !parts.isOwn;
  const evicts = eviction !== "none" && (isSwitch || files.hasMaxMemory === true);
  const records = new RecordLoad({ ...parts, slice, room, evicts });
  const onRead = (bytes: number) => report(loadedBytes + bytes / (evicts ? 2 : 1));
  await records.writeRequired(source.records(onRead));
  const { dropPath, tightPath } = consentPathsOf(files, found);
  const { wasFull, redisBytes } = redisUseOf(source, records, parts);
  const keepsAll = isSwitch && !wasFull && !isPresent(dropPath);
  if (keepsAll && records.oversized) throw orDrop(records.oversized, dropPath);
  // If no key may be dropped, load as much as the process can hold. If the data then exceeds
  // `maxmemory`, the error can suggest a limit that was measured rather than estimated.
  const keptBytesMax = keepsAll ? records.processBytes : records.cacheBytes;
  if (evicts) await records.writeEvictable(source.records(onRead), keptBytesMax);
  const { droppedKeys, droppedBytes: estimatedBytes, evictableBytes } = records;
  const sizes = () => {
    return { dataBytes: leader.replica.bytes + estimatedBytes, estimatedBytes, redisBytes };
  };
  if (records.isOverfull) throw noRoom(sizes());
  room.check();
  await runInSlices(leader.replica.indexing(), slice);
  stopping.throwIfAborted();
  if (keepsAll && evictableBytes > 0) {
    const shortage =
      droppedKeys > 0 ? "room" : shortageAt(sizes(), { limitBytes, persists: persists(files) });
    if (shortage === "room" || (shortage === "headroom" && !isPresent(tightPath))) {
      throw wouldEvict(shortage, { ...sizes(), limitBytes, dropPath, tightPath });
    }
  }
  try {
    staging.adopt();
  } catch (error) {
    room.noteFull(error);
    room.check();
  }
  if (droppedKeys > 0) logger.warn("redis.keys_dropped", { path, keys: droppedKeys });
  const elapsedMs = Math.round(performance.now() - startedMs);
  logger.info("redis.files_loaded", { path, keys: leader.replica.keys, elapsedMs });
  return source.origin;
}

/** What the files tell about Redis's memory. Call it after the first pass over the records. */
function redisUseOf(source: Source, records: RecordLoad, { node, leader, values }: LoadParts) {
  const { contentBytes, evictableBytes } = records;
  const redis = { eviction: node.memory.eviction, maxmemory: values.maxmemory ?? 0 };
  const recorded = { ...redis, usedBytes: source.redisBytes(contentBytes) };
  const usedBytes = plausibleUse(recorded, leader.replica.bytes + evictableBytes);
  return {
    // A cache that was full stays full as it grows, but the figure no longer describes its keys.
    wasFull: isFullCache({ ...redis, usedBytes }),
    redisBytes: source.hasGrown(contentBytes) ? 0 : usedBytes,
  };
}

function openRdb({ found, server }: LoadParts, cleanup: DisposableStack): Source {
  const fd = cleanup.adopt(openSync(found.path, "r"), closeSync);
  const { origin, redisBytes } = readStartOf(fd);
  return {
    origin,
    isFromRedis: redisBytes !== undefined,
    redisBytes: () => redisBytes ?? 0,
    hasGrown: () => false,
    records: (onRead) => readRdbInSteps(fd, { stringBytesMax: server.maxValueBytes, onRead }),
  };
}

function startIfReadable(path: string, cleanup: DisposableStack) {
  try {
    return readStartOf(cleanup.adopt(openSync(path, "r"), closeSync));
  } catch (error) {
    if (!(error instanceof RedisFileError || hasCode(error, UNREADABLE))) throw error;
    return undefined;
  }
}

async function replayAppendOnly(
  parts: LoadParts,
  cleanup: DisposableStack,
  onProgress: (bytes: number) => void,
): Promise<Source> {
  const { files, found, stopping, logger } = parts;
  const isSingle = found.path !== manifestOf(files);
  const listed = isSingle ? { ...found, manifest: undefined } : findAppendOnly(found.path);
  // The size limit for values is not passed here: it applies only to the state after the replay.
  const state = await readAppendOnly(listed, {
    temporaryDirectory: join(files.directory, DATA_FOLDER),
    loadsTruncated: files.loadsTruncated,
    signal: stopping,
    onProgress,
  });
  const { base, baseBytes, hasCommands, droppedBytes } = cleanup.use(state);
  if (droppedBytes > 0) logger.warn("redis.files_truncated", { path: found.path, droppedBytes });
  // Without an RDB base, the append-only files do not say which server wrote them. Take that from
  // the RDB file, which the same server has saved.
  const rdb = join(files.directory, files.dbFilename);
  const { origin } = base ?? startIfReadable(rdb, cleanup) ?? {};
  const loadedVersion = origin?.loadedVersion ?? (isSingle ? REDIS_6_VERSION : undefined);
  return {
    origin: { ...origin, loadedVersion },
    // kvnode never appends commands, so any command was written by Redis.
    isFromRedis: base?.redisBytes !== undefined || hasCommands,
    // Redis recorded its memory use in the base file. Scale that figure down if the later commands
    // have deleted data.
    redisBytes: (bytes) => (base?.redisBytes ?? 0) * (bytes < baseBytes ? bytes / baseBytes : 1),
    hasGrown: (bytes) => hasCommands && bytes > baseBytes,
    records: (onRead) => state.recordsInSteps(onRead),
  };
}
