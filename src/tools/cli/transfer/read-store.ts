/** Reads all entries for an export: from a backup or, for a token with a prefix, page by page. */

import { isBinaryKey, keyIn, keyToBase64Url } from "#base/encoding/binary-keys.ts";
import { elementTexts, memberTexts } from "#base/encoding/json-text.ts";
import { hasScores } from "#base/keyspace/collection-types.ts";
import { linesOf } from "#base/net/lines.ts";
import { pushAll } from "#base/structures/arrays.ts";
import { readMs } from "#base/text/duration.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { bytesFromJson, memberToJson } from "#core/entries/collections/member-json.ts";
import { historyIn } from "#core/entries/collections/stream-history.ts";
import type { Query } from "../../client/keys.ts";
import { printNote } from "../io/output.ts";
import { ForbiddenError, ignoreForbidden } from "../nodes/errors.ts";
import { keyPath, listPages, type NodeClient, requestKeys } from "../nodes/node-client.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import {
  BackupCheck,
  type BackupCollection,
  expiryIn,
  hasLinesInOrder,
  membersIn,
  type Times,
} from "./backup-format.ts";
import {
  downloadBackup,
  isLeaderless,
  NoLeaderError,
  type StaleOptions,
  warnStale,
} from "./download.ts";
import { untilText } from "./expiry.ts";
import type { Contents, StoredEntry } from "./operations.ts";
import type { SortedBackup } from "./sorted-backup.ts";

export interface ReadOptions extends StaleOptions {
  readonly prefix: string;
}

/**
 * Returns all entries, sorted by key, with values as they were written. The result can be iterated
 * several times, for as long as `backup` is open.
 */
export async function readStore(client: NodeClient, options: ReadOptions, backup: SortedBackup) {
  const read = await downloadSorted(client, options, backup).catch(ignoreForbidden);
  const listed = read === undefined ? await listedEntries(client, options) : [];
  function* entries(): Generator<StoredEntry> {
    for (const entry of read ? backedUpEntries(backup, read) : listed) {
      // A hash whose fields have all expired may not have been removed yet.
      if (entry.collection?.type !== "hash" || entry.collection.members.length > 0) yield entry;
    }
  }
  return { [Symbol.iterator]: entries };
}

/** Fills `backup` with the entries at one moment. With a prefix, it returns no libraries. */
export async function downloadSorted(
  client: NodeClient,
  options: ReadOptions,
  backup: SortedBackup,
) {
  await client.connect();
  const check = new BackupCheck(`The response of ${client.url}`);
  for await (const lines of linesOf(downloadBackup(client, check, options))) {
    for (const line of lines) backup.add(line, options.prefix);
  }
  const libraries = options.prefix === "" ? [...check.libraries.values()] : [];
  return { ...check.times(), libraries };
}

/** For `catch`: explains that RESP and RDB need a backup, which a prefix token may not read. */
export function explainPrefixToken(error: unknown): never {
  if (!(error instanceof ForbiddenError)) throw error;
  throw new ForbiddenError(
    "A token with a prefix can't export as RESP or RDB: use a token without one, and add --prefix.",
  );
}

function* backedUpEntries(backup: SortedBackup, times: Times): Generator<StoredEntry> {
  for (const entry of backup.entries()) {
    const expiry = expiryIn(times, entry);
    const { key, value = "null", raw, collection } = entry;
    if (expiry === null || (entry.value ?? collection) === undefined) continue;
    const contents = collection && { collection: contentsOf(collection, backup, times) };
    yield { key, value, ...(raw && { raw }), ...contents, ...untilText(expiry) };
  }
}

/** Large hashes and sets are sorted by name, and all other collections are in their own order. */
function contentsOf(
  { id, type, ...rest }: BackupCollection,
  backup: SortedBackup,
  times: Times,
): Contents {
  const sortKey = ({ name, value }: CollectionMember) => (hasScores(type) ? value + name : name);
  const live = [...membersIn(times, backup.members(id))];
  if (!hasLinesInOrder(id)) live.sort((one, other) => (sortKey(one) < sortKey(other) ? -1 : 1));
  const members = live.map((member) =>
    JSON.stringify({ ...memberToJson(type, member), ...untilText(member) }),
  );
  return { type, members, ...historyIn(rest) };
}

async function listedEntries(client: NodeClient, { prefix, stale }: ReadOptions) {
  const entries: StoredEntry[] = [];
  const level = await listingLevel(client, stale);
  for await (const page of listPages(client, { limit: 1000, prefix: prefix || null, level })) {
    for (const text of elementTexts(memberTexts(page.text).get("items") ?? "[]")) {
      const isCollection = memberTexts(text).has("type");
      const entry = isCollection ? await readCollection(client, text, level) : entryOf(text);
      if (entry !== undefined) entries.push(entry);
    }
  }
  const [first] = entries;
  // Without automatic failover, a follower lists its own replica without a warning. So test for a
  // leader with a linearizable read.
  if (first !== undefined && level === undefined) {
    const path = pathOfListed(first.key, { level: "linearizable" });
    const reply = await requestAtLeader(client, { path, isLong: true });
    if (isLeaderless(reply) && !stale) throw new NoLeaderError(client, reply);
    if (isLeaderless(reply)) warnStale(client);
  }
  printNote(
    "The token has a prefix, so the keys were read page by page and not at one point in time.",
  );
  return entries;
}

type Level = "local" | undefined;

/** Chooses local reads if the node can't list keys without a leader, and `stale` allows them. */
async function listingLevel(client: NodeClient, stale: boolean | undefined): Promise<Level> {
  const reply = await requestKeys(client, { path: "/kv?limit=1&values=false", isLong: true });
  if (!isLeaderless(reply)) return undefined;
  if (!stale) throw new NoLeaderError(client, reply);
  warnStale(client);
  return "local";
}

/** Undefined if the key was deleted after it was listed. */
async function readCollection(
  client: NodeClient,
  item: string,
  level: Level,
): Promise<StoredEntry | undefined> {
  const key = keyIn(memberTexts(item));
  const { type } = JSON.parse(item) as { type: Contents["type"] };
  const members: string[] = [];
  for (let after: string | undefined; ;) {
    const path = pathOfListed(key, { limit: 1000, after, level });
    const reply = await requestKeys(client, { path, isLong: true });
    if (reply.status === 404) return undefined;
    if (!reply.ok) throw refusal(reply);
    if (reply.body.type === undefined) return entryOf(reply.text);
    if (reply.body.type !== type) return readCollection(client, reply.text, level);
    const page = elementTexts(memberTexts(reply.text).get("members") ?? "[]");
    pushAll(members, type === "hash" ? page.map(withFixedExpiry) : page);
    after = (reply.body.next as string | null) ?? undefined;
    if (after !== undefined) continue;
    if (reply.body.groups) {
      for await (const record of readGroups(client, key, level))
        members.push(JSON.stringify(record));
    }
    return { ...entryOf(reply.text), collection: { type, members, ...historyIn(reply.body) } };
  }
}

/**
 * Yields a stream's consumer groups. Each group's position is read before its pending entries, so
 * that an entry delivered between the two reads is not lost.
 */
async function* readGroups(client: NodeClient, key: string, level: Level): AsyncGenerator<object> {
  async function* rows(part: string, groupBase64?: string) {
    for (let after: string | null | undefined; after !== null;) {
      const path = pathOfListed(key, { part, groupBase64, limit: 1000, after, level });
      const reply = await requestKeys(client, { path });
      if (reply.status === 404) return;
      if (!reply.ok) throw refusal(reply);
      yield* (reply.body.members ?? []) as Record<string, unknown>[];
      after = (reply.body.next ?? null) as string | null;
    }
  }
  for await (const { group, lastId, entriesRead } of rows("groups")) {
    yield { group, lastId, entriesRead };
    const name = btoa(bytesFromJson(group) ?? "");
    const consumers = new Map<unknown, object>();
    const see = (consumer: unknown, seenAtMs: unknown) =>
      consumers.set(bytesFromJson(consumer), { group, consumer, seenAtMs });
    for await (const { id, consumer, deliveredAtMs, deliveries } of rows("pending", name)) {
      yield { group, id, consumer, deliveredAtMs, deliveries };
      // Record the consumer now, because it may be deleted before the consumers are listed.
      see(consumer, deliveredAtMs);
    }
    for await (const { consumer, seenAtMs } of rows("consumers", name)) see(consumer, seenAtMs);
    yield* consumers.values();
  }
}

function pathOfListed(key: string, query: Query): string {
  if (!isBinaryKey(key)) return keyPath(key, query);
  return keyPath(keyToBase64Url(key), { ...query, keyEncoding: "base64" });
}

function entryOf(text: string): StoredEntry {
  const { ttl } = JSON.parse(text) as { ttl?: string };
  const members = memberTexts(text);
  const key = keyIn(members);
  const value = members.get("base64") ?? members.get("value") ?? "null";
  return { key, value, ...(members.has("base64") && { raw: true }), ...untilFromNow(ttl) };
}

function withFixedExpiry(text: string): string {
  const field = JSON.parse(text) as { ttl?: string };
  return JSON.stringify({ ...field, ...untilFromNow(field.ttl) });
}

/** A listing has only the time that is left, which is converted by this machine's clock. */
function untilFromNow(ttl: string | undefined) {
  const leftMs = readMs(ttl);
  return leftMs === undefined ? undefined : untilText({ expiresAtMs: Date.now() + leftMs });
}
