/** An export as the commands that recreate each key in Redis 7. Arguments are byte strings. */

import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { pushAll } from "#base/structures/arrays.ts";
import { parseRecord } from "#core/entries/collections/group-records.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { isRecord, memberToJson } from "#core/entries/collections/member-json.ts";
import { formatId, idOfName, splitFields } from "#core/entries/collections/stream-entry.ts";
import type { HistoryJson } from "#core/entries/collections/stream-history.ts";
import { bytesOf, fromJson } from "#core/entries/formats/value.ts";
import { PART_MAX } from "#server/redis-files/parts.ts";
import { printNote } from "../io/output.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { expiryIn, membersIn, type Times } from "./backup-format.ts";
import { downloadSorted, explainPrefixToken, type ReadOptions } from "./read-store.ts";
import { encoded } from "./save-as.ts";
import { SortedBackup } from "./sorted-backup.ts";

type Members = Iterable<CollectionMember>;

/** The latest expiry of a hash field. Redis refuses one after the year 4199. */
const FIELD_EXPIRY_MS_MAX = 2 ** 46 - 1;

const ADDERS = {
  hash: ["HSET", ({ name, value }) => [name, value]],
  set: ["SADD", ({ name }) => [name]],
  zset: ["ZADD", (member) => [`${memberToJson("zset", member).score}`, member.name]],
  list: ["RPUSH", ({ value }) => [value]],
} satisfies Record<string, [string, (member: CollectionMember) => string[]]>;

/** Yields only once the backup is complete, so a failed download leaves Redis unchanged. */
export async function* redisCommands(client: NodeClient, options: ReadOptions, onKey: () => void) {
  using backup = new SortedBackup();
  const read = await downloadSorted(client, options, backup).catch(explainPrefixToken);
  const loads = read.libraries.map((it) => ["FUNCTION", "LOAD", "REPLACE", it.toString("latin1")]);
  yield* encoded(inResp(loads), "latin1");
  yield* encoded(inResp(commandsOf(backup, read, onKey)), "latin1");
}

function* commandsOf(backup: SortedBackup, times: Times, onKey: () => void) {
  for (const entry of backup.entries()) {
    const { value, collection } = entry;
    const key = bytesOfKey(entry.key);
    const expiry = expiryIn(times, entry);
    if (expiry === null) continue;
    const at = expiry.expiresAtMs?.toString();
    if (collection !== undefined) {
      const { type, id } = collection;
      yield ["DEL", key];
      if (type === "stream") yield* streamCommands(key, backup.members(id), collection);
      else yield* addCommands(key, membersIn(times, backup.members(id)), type);
      // Set last, so that the key can't expire and then be created again in part.
      if (at) yield ["PEXPIREAT", key, at];
    } else if (value !== undefined) {
      yield ["SET", key, bytesOf(fromJson({ ...entry, value })), ...(at ? ["PXAT", at] : [])];
    } else continue;
    onKey();
  }
}

function* addCommands(key: string, members: Members, type: keyof typeof ADDERS) {
  const [command, argumentsOf] = ADDERS[type];
  let waiting: string[] = [];
  let bytes = 0;
  const timed: CollectionMember[] = [];
  for (const member of members) {
    if (waiting.length >= PART_MAX.members || bytes >= PART_MAX.bytes) {
      yield* [[command, key, ...waiting], ...expiryCommands(key, timed.splice(0))];
      [waiting, bytes] = [[], 0];
    }
    pushAll(waiting, argumentsOf(member));
    bytes += member.name.length + member.value.length;
    if (member.expiresAtMs) timed.push(member);
  }
  if (waiting.length > 0) yield* [[command, key, ...waiting], ...expiryCommands(key, timed)];
}

/**
 * Yields one HPEXPIREAT for each distinct time. Redis puts a field in front of the other fields
 * with the same expiry time, so the names are sent in reverse to preserve their order.
 */
function* expiryCommands(key: string, fields: readonly CollectionMember[]) {
  const byTime = Map.groupBy(fields, (it) => Math.min(it.expiresAtMs ?? 0, FIELD_EXPIRY_MS_MAX));
  for (const [atMs, group] of byTime) {
    const names = group.map(({ name }) => name).reverse();
    yield ["HPEXPIREAT", key, `${atMs}`, "FIELDS", `${names.length}`, ...names];
  }
}

/**
 * Yields the commands that recreate a stream and its consumer groups. XCLAIM needs an existing
 * entry, so a pending entry that was deleted is added as a placeholder, claimed, and removed.
 */
function* streamCommands(key: string, members: Members, history: HistoryJson) {
  // This creates an empty stream.
  yield ["XGROUP", "CREATE", key, "", "0", "MKSTREAM"];
  yield ["XGROUP", "DESTROY", key, ""];
  const positions: string[][] = [];
  let size = 0;
  let addedId = "";
  let removal: string[][] = [];
  for (const member of members) {
    const record = isRecord("stream", member) ? parseRecord(member) : undefined;
    if (record === undefined) {
      [size, addedId] = [size + 1, formatId(idOfName(member.name))];
      yield* removal.splice(0);
      yield ["XADD", key, addedId, ...splitFields(member.value)];
    } else if ("id" in record) {
      const { group, consumer, id, deliveredAtMs, deliveries } = record;
      if (id !== addedId) {
        yield* [...removal, ["XADD", key, id, "", ""]];
        // Remove the placeholder with XTRIM if the stream is otherwise empty. XDEL would raise the
        // stream's greatest deleted ID, which XSETID can't set back to 0-0.
        [addedId, removal] = [id, [size > 0 ? ["XDEL", key, id] : ["XTRIM", key, "MAXLEN", "0"]]];
      }
      const delivery = ["TIME", `${deliveredAtMs}`, "RETRYCOUNT", `${deliveries}`];
      yield ["XCLAIM", key, group, consumer, "0", id, ...delivery, "FORCE", "JUSTID"];
    } else if ("consumer" in record) {
      yield ["XGROUP", "CREATECONSUMER", key, record.group, record.consumer];
    } else {
      const { group, lastId, entriesRead = -1 } = record;
      yield ["XGROUP", "CREATE", key, group, "0"];
      positions.push(["XGROUP", "SETID", key, group, lastId, "ENTRIESREAD", `${entriesRead}`]);
    }
  }
  yield* removal;
  const { lastId, entriesAdded = size, maxDeletedId = "0-0" } = history;
  const counters = ["ENTRIESADDED", `${entriesAdded}`, "MAXDELETEDID", `${maxDeletedId}`];
  yield* [["XSETID", key, `${lastId}`, ...counters], ...positions];
}

function* inResp(commands: Iterable<string[]>): Generator<string> {
  let hasFieldTtls = false;
  for (const words of commands) {
    if (words[0] === "HPEXPIREAT" && !hasFieldTtls) {
      hasFieldTtls = true;
      printNote("This export needs Redis 7.4 or Valkey 9; older servers drop its fields' TTLs.");
    }
    yield `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
  }
}
