/** Compares a few keys with their copies, which shows a flush even if a client has refilled it. */
import { COLLECTION_TYPES, type CollectionType } from "#base/keyspace/collection-types.ts";
import { KeyChangedError, type RedisCommand, type RedisConnection } from "../redis/connection.ts";
import { readKeys, type ScannedCollection, scanNames } from "../redis/scan.ts";
import type { ListedKey, Target } from "../target.ts";
import { bytesOf, DRIFT_MS, inParts, type Mirror } from "./mirror.ts";

const SAMPLE_KEYS = 32;
/** Only strings below this size are compared by value. */
const VALUE_BYTES = 1024;

const SIZE_COMMANDS: Record<CollectionType, string> = {
  hash: "hlen",
  set: "scard",
  zset: "zcard",
  list: "llen",
  stream: "xlen",
};

/** SCAN's order is that of a hash table, so its first names are as good as random ones. */
async function drawSample(redis: RedisConnection): Promise<string[]> {
  for await (const keys of scanNames(redis, SAMPLE_KEYS)) {
    if (keys.length > 0) return keys.map((key) => key.toString("latin1"));
  }
  return [];
}

/**
 * A flush between two chunks of a large key leaves its name, with only the later members. So all
 * large keys are compared after a loss. The first ones always are, because a flush during their
 * copy may have found no other key to remove.
 */
function largeKeysToCompare({ large }: Mirror, isAfterLoss: boolean): Set<string> {
  return new Set(isAfterLoss ? large.keys() : large.keys().take(SAMPLE_KEYS));
}

/**
 * Returns the sampled names whose copy is absent or differs, except those that have changed in
 * Redis since they were copied.
 */
export async function compareSample(mirror: Mirror, target: Target, isAfterLoss: boolean) {
  const { source, skipped } = mirror;
  const large = largeKeysToCompare(mirror, isAfterLoss);
  const names = [...large.union(new Set(await drawSample(source.redis)))];
  const compare = async ({ name, type }: { name: string; type: string }) => {
    const [content] = await source.redis.pipeline([contentCommand(bytesOf(name), type)]);
    const isShort = Buffer.isBuffer(content) && content.length < VALUE_BYTES;
    const copy = await target.find(name, { values: isShort });
    if (copy === undefined) return "absent";
    if ((copy.type ?? "string") !== type) return "different";
    if (isShort) return content.equals(storedBytes(copy)) ? "equal" : "different";
    const { size = 0 } = copy;
    const hasSize = typeof content === "number" && (type !== "hash" || large.has(name));
    if (!hasSize || content === size) return "equal";
    if (type !== "hash" || size > content || !source.isUnchanged(name)) return "different";
    // The size of a hash includes expired fields until each server removes them.
    return size < (await countLastingFields(source.redis, name)) ? "different" : "equal";
  };
  const found = { absent: [] as string[], different: [] as string[], equal: [] as string[] };
  for (const part of inParts(names, SAMPLE_KEYS)) {
    // A listing can't find the empty name by its prefix.
    const keys = await mirror.lookUp(part.filter((name) => name !== "" && !skipped.has(name)));
    await Promise.all(keys.map(async (key) => found[await compare(key)].push(key.name)));
  }
  await source.sync();
  const isUnchanged = (name: string) => source.isUnchanged(name);
  return {
    absent: found.absent.filter(isUnchanged),
    different: found.different.filter(isUnchanged),
  };
}

/** How many fields of a hash can't have expired in its copy. Zero if the key has been replaced. */
async function countLastingFields(redis: RedisConnection, name: string): Promise<number> {
  try {
    for await (const [hash] of readKeys(redis, [bytesOf(name)])) {
      if (hash?.kind === "collection") return await countLasting(hash);
    }
  } catch (error) {
    if (!(error instanceof KeyChangedError)) throw error;
  }
  return 0;
}

async function countLasting({ first, fetch }: ScannedCollection): Promise<number> {
  const soonMs = Date.now() + DRIFT_MS;
  let lasting = 0;
  for (let page = first; ; page = await fetch(page.next)) {
    lasting += (page.expiresAtMs?.filter((ms) => ms >= soonMs) ?? page.fields).length;
    if (page.next === undefined) return lasting;
  }
}

function contentCommand(key: Buffer, type: string): RedisCommand {
  const collection = COLLECTION_TYPES.find((each) => each === type);
  return collection ? [SIZE_COMMANDS[collection], key] : ["getrange", key, "0", `${VALUE_BYTES}`];
}

function storedBytes({ value, base64 }: ListedKey): Buffer {
  if (base64 !== undefined) return Buffer.from(base64, "base64");
  return Buffer.from(typeof value === "string" ? value : JSON.stringify(value ?? null));
}
