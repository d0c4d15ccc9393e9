/**
 * Tells a dry run the memory and disk space that the keys need, and what `kvnode redis-server`
 * would do with them in place of Redis.
 */
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { toByteString } from "#base/encoding/utf8.ts";
import { unquoted } from "#base/encoding/value-bytes.ts";
import { nearestPolicy } from "#base/keyspace/eviction.ts";
import { roundBytes } from "#base/text/bytes.ts";
import { CONTAINER_BYTES_MIN } from "#server/config/max-memory.ts";
import { DiskSizes } from "#server/redis-files/disk-sizes.ts";
import { memoryOf } from "#server/redis-files/load-sizes.ts";
import { RdbFileSize } from "#server/redis-files/rdb/file-size.ts";
import type { MembersRecord, StringRecord } from "#server/redis-files/records.ts";
import {
  diskFor,
  isFullCache,
  limitsFor,
  shortageAt,
} from "#server/redis-server/files/load-limits.ts";
import { printNote } from "../../io/output.ts";
import { parseMember } from "../../transfer/expiry.ts";
import type { Chunk, CollectionKey, StoredEntry } from "../../transfer/operations.ts";
import type { RedisConnection } from "./connection.ts";
import type { KeySink } from "./entry-sink.ts";

const MIB = 1024 ** 2;

/** The assumed upper bound on the size of kvnode's RDB file, relative to Redis's. */
const ENCODING_RATIO = 2;

/** What `kvnode redis-server` would do with Redis's `maxmemory`, for --json and in words. */
const OUTCOMES = {
  fits: ["fits", undefined],
  full: ["full", "start full, and refuse writes that add data"],
  drops: ["drops", "drop the keys that do not fit, because Redis is a full cache"],
  room: ["refuses", "refuse to start, because it would evict keys that Redis has room for"],
  headroom: ["refuses", "refuse to start, because less than half of Redis's headroom would remain"],
} as const;

export interface CheckedRedis {
  /** The reply to INFO, or empty. */
  readonly info: string;
  /** The number of keys in the database that is checked. */
  readonly keyCount: number;
  /** Whether Redis has a `save` rule. */
  readonly saves: boolean;
  /** `aof-use-rdb-preamble`. Without it, append-only files do not record Redis's memory. */
  readonly hasPreamble: boolean;
}

/** Reads the directives that INFO lacks. If Redis refuses CONFIG, they have their defaults. */
export async function readPersistence(connection: RedisConnection) {
  const names = ["save", "aof-use-rdb-preamble"];
  const replies = await connection.pipeline(names.map((name) => ["config", "get", name]));
  const [save, preamble] = replies.map((it) => (Array.isArray(it) ? it[1]?.toString() : undefined));
  return { saves: save !== "", hasPreamble: preamble !== "no" };
}

/** A sink that writes nothing, and only adds up the sizes of the keys. */
export class SwitchCheck implements KeySink {
  readonly #redis: CheckedRedis;
  readonly #disk = new DiskSizes();
  /** INFO lacks the size of Redis's RDB file, so the keys are encoded to find it. */
  readonly #rdb = new RdbFileSize();
  #bytes = 0;

  constructor(redis: CheckedRedis) {
    this.#redis = redis;
  }

  async add({ key, value: json, raw, expiresAtMs }: StoredEntry): Promise<boolean> {
    const value = raw ? atob(JSON.parse(json)) : toByteString(unquoted(json));
    this.#add({
      kind: "string",
      db: 0,
      key: bytesOfKey(key),
      expiresAtMs: expiryOf(expiresAtMs),
      value,
    });
    return true;
  }

  async addChunk({ key, type }: CollectionKey, chunk: Chunk, isWhole: boolean): Promise<boolean> {
    const members = chunk.members.flatMap((text) => {
      const member = parseMember(type, text);
      return member ? { ...member, expiresAtMs: expiryOf(member.expiresAtMs) } : [];
    });
    const part = { type, members, isFirst: chunk.isFirst, isLast: isWhole };
    const expiresAtMs = expiryOf(chunk.expiresAtMs);
    this.#add({ kind: "members", db: 0, key: bytesOfKey(key), expiresAtMs, ...part });
    return true;
  }

  #add(record: StringRecord | MembersRecord): void {
    this.#bytes += memoryOf(record);
    this.#disk.add(record);
    this.#rdb.add(record);
  }

  async remove(): Promise<void> {}

  async flush(): Promise<void> {}

  async flushIfDue(): Promise<void> {}

  /** Prints the findings, and returns them as fields for --json. */
  report() {
    const rdbBytes = this.#rdb.end();
    const { maxmemoryMib, containerMib } = this.#neededMemory();
    const container = roundBytes(Math.max(CONTAINER_BYTES_MIN, containerMib * MIB));
    const neededDisk = this.#neededDisk(rdbBytes);
    if (this.#bytes > 0) {
      printNote(
        "For the keys of this database, kvnode redis-server needs a maxmemory of about " +
          `${maxmemoryMib}mb, and a container with ${container} of memory. Unless ` +
          `persistence is off, it needs about ${roundBytes(neededDisk)} of free disk space.`,
      );
    }
    const maxmemory = Number(this.#field("maxmemory") ?? 0);
    const [outcome, effect] = OUTCOMES[this.#outcomeWith(maxmemory, rdbBytes)];
    if (effect !== undefined) {
      printNote(
        `With Redis's limit of ${roundBytes(maxmemory)}, it would ${effect}; raise ` +
          "maxmemory before you switch.",
      );
    }
    const needs = { neededMaxmemory: maxmemoryMib * MIB, neededDisk };
    return { ...needs, ...(this.#redis.info && { switchOutcome: outcome }) };
  }

  #neededMemory() {
    // Without evictions, no headroom is required.
    if (!this.#evicts) return limitsFor(this.#sizesWith(Number.POSITIVE_INFINITY));
    const { info, keyCount } = this.#redis;
    // Each database gets a share of Redis's memory, so that their limits add up to one that passes.
    let allKeys = 0;
    for (const [, keys] of info.matchAll(/^db\d+:keys=(\d+)/gm)) allKeys += Number(keys);
    const share = keyCount / Math.max(1, keyCount, allKeys);
    // Once append-only data grows, a refusal knows no figure of Redis, and names a higher limit.
    return limitsFor(this.#sizesWith(this.#isAppendOnly ? 0 : share * this.#usedBytes));
  }

  #neededDisk(rdbBytes: number): number {
    const appendOnly = this.#isAppendOnly;
    const aofBytes = appendOnly ? Number(this.#field("aof_current_size") ?? 0) : 0;
    const sizes = { loadedBytes: aofBytes || rdbBytes, allBytes: aofBytes + rdbBytes };
    return diskFor(this.#disk, { ...sizes, appendOnly, compresses: true });
  }

  #outcomeWith(maxmemory: number, rdbBytes: number): keyof typeof OUTCOMES {
    const sizes = this.#sizesWith(this.#mayRecordMemory(rdbBytes) ? this.#usedBytes : 0);
    const persists = this.#redis.saves || this.#isAppendOnly;
    const shortage = shortageAt(sizes, { limitBytes: maxmemory || Infinity, persists });
    if (shortage === undefined) return "fits";
    const redis = { eviction: this.#eviction, maxmemory, usedBytes: this.#usedBytes };
    if (this.#evicts && !isFullCache(redis)) return shortage;
    if (shortage === "headroom") return "fits";
    return this.#evicts ? "drops" : "full";
  }

  /**
   * Whether Redis's files may tell what memory these keys take. Append-only files do not if the
   * data has grown since their base. INFO shows only the size of that base.
   */
  #mayRecordMemory(rdbBytes: number): boolean {
    if (!this.#isAppendOnly) return true;
    const baseBytes = Number(this.#field("aof_base_size"));
    const hasCommands = Number(this.#field("aof_current_size")) > baseBytes;
    return this.#redis.hasPreamble && !(hasCommands && rdbBytes > ENCODING_RATIO * baseBytes);
  }

  #sizesWith(redisBytes: number) {
    return { dataBytes: this.#bytes, estimatedBytes: this.#bytes, redisBytes };
  }

  get #eviction() {
    return nearestPolicy(this.#field("maxmemory_policy") ?? "") ?? "none";
  }

  /** Whether the policy may evict any of Redis's keys. */
  get #evicts(): boolean {
    const hasTtls = /^db\d+:.*\bexpires=[1-9]/m.test(this.#redis.info);
    return this.#eviction === "lru" || (this.#eviction !== "none" && hasTtls);
  }

  get #usedBytes(): number {
    return Number(this.#field("used_memory") ?? 0);
  }

  get #isAppendOnly(): boolean {
    return this.#field("aof_enabled") === "1";
  }

  #field(name: string): string | undefined {
    return new RegExp(`^${name}:(\\S+)`, "m").exec(this.#redis.info)?.[1];
  }
}

/** Returns a placeholder expiry time. Its value does not affect the size estimates. */
function expiryOf(expiresAtMs: number | undefined): number | undefined {
  return expiresAtMs === undefined ? undefined : Number.MAX_SAFE_INTEGER;
}
