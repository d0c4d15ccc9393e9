/**
 * Distinguishes client writes from expiries. CLIENT TRACKING reports a key in both cases. But a
 * write also raises the call count of a command in Redis's statistics, even inside a script. A
 * node of kvnode does not count the writes over HTTP or at other nodes, so its counts prove little.
 */
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import { selectedDatabase } from "../../nodes/database.ts";
import type { OwnWrites } from "../../transfer/own-writes.ts";
import type { RedisConnection } from "../redis/connection.ts";

/** A command in one of these ACL categories changes no hash. */
const OTHER_TYPES = /@(string|list|set|sortedset|stream|bitmap|hyperloglog|geo)\b/;

type CommandInfo = [name: Buffer, arity: number, flags: Buffer[], ...unknown[]];

export type Activity = Awaited<ReturnType<typeof readActivity>>;

export async function readActivity(redis: RedisConnection) {
  const sections = ["server", "commandstats", "persistence", "keyspace"];
  const info = (await Promise.all(sections.map((it) => redis.call("info", it)))).join("");
  const counts = info.matchAll(/^cmdstat_(.+?):calls=(\d+)/gm);
  const databases = Array.from(info.matchAll(/^db(\d+):/gm), ([, db]) => Number(db));
  return {
    isKvnode: /^kvnode_version:/m.test(info),
    calls: new Map(Array.from(counts, ([, name = "", calls]) => [name, calls])),
    changes: /^rdb_changes_since_last_save:\d+/m.exec(info)?.[0],
    isShared: databases.some((db) => db !== (redis.target.database ?? 0)),
  };
}

/**
 * Returns a function that takes a changed key with its current TYPE, and tells whether a client may
 * have written the key since `before`.
 */
export async function writesSince(redis: RedisConnection, before: Activity, copies: OwnWrites) {
  const now = await readActivity(redis);
  const called = [...now.calls.keys()].filter((it) => now.calls.get(it) !== before.calls.get(it));
  const replies = await redis.pipeline(called.map((name) => ["command", "info", name]));
  // A command that Redis does not describe may write anything.
  const categories = replies.flatMap((reply) => {
    const info = Array.isArray(reply) ? (reply[0] as CommandInfo | null) : null;
    return info && !info[2].map(String).includes("write") ? [] : String(info?.[6]);
  });
  // If not even INFO was counted, this server keeps no statistics. Assume that anything may have
  // been written.
  if (called.length === 0 || now.isKvnode) categories.push("");
  const db = selectedDatabase();
  // An absent key without a copy may belong to another database. It may also have expired while a
  // client was polling with a write command that changed nothing, which Redis counts as no change.
  const isRemoved = (key: string) => {
    if (copies.isLasting(db, key)) return true;
    if (now.isKvnode) return !now.isShared && !copies.mayHaveExpired(db, key);
    return !now.isShared && now.changes !== before.changes;
  };
  return ({ name, type }: { name: string; type: string }): boolean => {
    if (type === "hash") return categories.some((it) => !OTHER_TYPES.test(it));
    return categories.length > 0 && (type !== "none" || isRemoved(keyOfBytes(name)));
  };
}
