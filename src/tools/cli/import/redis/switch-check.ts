/** Tells a dry run how much memory the keys need, and what a change of image would do with them. */
import { roundBytes } from "#base/bytes.ts";
import { nearestPolicy } from "#base/eviction.ts";
import { memberFromJson } from "#core/entries/collections/member-json.ts";
import { CONTAINER_BYTES_MIN } from "#server/config/max-memory.ts";
import { memoryOf } from "#server/redis-files/load-sizes.ts";
import { isFullCache, limitsFor } from "#server/redis-server/files/load-limits.ts";
import { printNote } from "../../io/output.ts";
import {
  type Chunk,
  type CollectionKey,
  type StoredEntry,
  valueBytesOf,
} from "../../transfer/operations.ts";
import type { KeySink } from "./entry-sink.ts";

const MIB = 1024 ** 2;

/** What `kvnode redis-server` would do with Redis's limit, by its name in --json. */
const OUTCOMES = {
  fits: undefined,
  full: "start full, and refuse writes that add data",
  drops: "drop the keys that do not fit, because Redis is a full cache",
  refuses: "refuse to start, because it would evict keys that Redis has room for",
};

/** It takes the place of a node, and only adds up sizes. */
export class MemoryCheck implements KeySink {
  readonly #info: string;
  #bytes = 0;

  /** `info` is Redis's reply to INFO, or empty. */
  constructor(info: string) {
    this.#info = info;
  }

  async add(entry: StoredEntry): Promise<boolean> {
    const key = { db: 0, key: entry.key, expiresAtMs: expiryOf(entry.ttl) };
    this.#bytes += memoryOf({ kind: "string", ...key, value: "" }) + valueBytesOf(entry);
    return true;
  }

  async addChunk({ key, type }: CollectionKey, chunk: Chunk, isWhole: boolean): Promise<boolean> {
    const members = chunk.members.flatMap((text) => {
      const member = memberFromJson(type, JSON.parse(text));
      return member ? { ...member, expiresAtMs: expiryOf(member.ttlMs) } : [];
    });
    const part = { type, members, isFirst: chunk.isFirst, isLast: isWhole };
    const expiresAtMs = expiryOf(chunk.ttl);
    this.#bytes += memoryOf({ kind: "members", db: 0, key, expiresAtMs, ...part });
    return true;
  }

  async remove(): Promise<void> {}

  async flush(): Promise<void> {}

  async flushIfDue(): Promise<void> {}

  /** Prints the findings, and returns them as fields for --json. */
  report() {
    const { maxmemoryMib, containerMib } = limitsFor(this.#bytes);
    const container = roundBytes(Math.max(CONTAINER_BYTES_MIN, containerMib * MIB));
    if (this.#bytes > 0) {
      printNote(
        "For the keys of this database, kvnode redis-server needs a maxmemory of about " +
          `${maxmemoryMib}mb, and a container with ${container} of memory.`,
      );
    }
    const maxmemory = Number(this.#field("maxmemory") ?? 0);
    const outcome = this.#outcomeWith(maxmemory);
    if (OUTCOMES[outcome] !== undefined) {
      printNote(
        `With Redis's limit of ${roundBytes(maxmemory)}, it would ${OUTCOMES[outcome]}; raise ` +
          "maxmemory before you switch.",
      );
    }
    return { neededMaxmemory: maxmemoryMib * MIB, ...(this.#info && { switchOutcome: outcome }) };
  }

  #outcomeWith(maxmemory: number): keyof typeof OUTCOMES {
    if (maxmemory === 0 || this.#bytes < maxmemory) return "fits";
    const eviction = nearestPolicy(this.#field("maxmemory_policy") ?? "") ?? "none";
    const hasTtls = /^db\d+:.*\bexpires=[1-9]/m.test(this.#info);
    if (eviction === "none" || (eviction !== "lru" && !hasTtls)) return "full";
    const usedBytes = Number(this.#field("used_memory"));
    return isFullCache({ eviction, maxmemory, usedBytes }) ? "drops" : "refuses";
  }

  #field(name: string): string | undefined {
    return new RegExp(`^${name}:(\\S+)`, "m").exec(this.#info)?.[1];
  }
}

/** Every expiry time takes the same memory. */
function expiryOf(ttl: string | number | undefined): number | undefined {
  return ttl === undefined ? undefined : Number.MAX_SAFE_INTEGER;
}
