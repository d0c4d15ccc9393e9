/** Exports page by page, for a token with a prefix, which may not request a backup. */
import { pushAll } from "../../base/arrays.ts";
import { elementTexts, memberTexts } from "../../base/json-text.ts";
import { requestAtLeader } from "../at-leader.ts";
import { type NodeClient, pathOfKey, refusal, requestKeys, withQuery } from "../node-client.ts";
import { printNote } from "../output.ts";
import type { Contents, StoredEntry } from "./put-text.ts";
import { isLeaderless, NoLeaderError, type StaleOptions, warnStale } from "./stale.ts";

/** Sorted by key, with values as they were written. */
export async function listedEntries(
  client: NodeClient,
  { prefix, stale }: StaleOptions & { readonly prefix: string },
): Promise<readonly StoredEntry[]> {
  const entries = await Array.fromAsync(readPages(client, prefix));
  const [first] = entries;
  // A follower lists its own replica without a warning, so test for a leader with a linearizable
  // read.
  if (first !== undefined) {
    const path = withQuery(pathOfKey(first.key), { level: "linearizable" });
    const reply = await requestAtLeader(client, { path });
    if (isLeaderless(reply) && !stale) throw new NoLeaderError(client, reply);
    if (isLeaderless(reply)) warnStale(client);
  }
  printNote(
    "The token has a prefix, so the keys were read page by page and not at one point in time.",
  );
  return entries;
}

async function* readPages(client: NodeClient, prefix: string): AsyncGenerator<StoredEntry> {
  let after: string | null = null;
  do {
    const query = { limit: "1000", ...(prefix && { prefix }), ...(after && { after }) };
    const reply = await requestKeys(client, { path: withQuery("/kv", query) });
    if (!reply.ok) throw refusal(reply);
    for (const text of elementTexts(memberTexts(reply.text).get("items") ?? "[]")) {
      const entry = memberTexts(text).has("type")
        ? await readCollection(client, text)
        : entryOf(text);
      if (entry !== undefined) yield entry;
    }
    after = reply.body.next as string | null;
  } while (after !== null);
}

/** Undefined if the key was deleted after it was listed. */
async function readCollection(client: NodeClient, item: string): Promise<StoredEntry | undefined> {
  const { key, type } = JSON.parse(item) as { key: string; type: Contents["type"] };
  const members: string[] = [];
  for (let query: Record<string, string> = { limit: "1000" }; ; ) {
    const reply = await requestKeys(client, { path: withQuery(pathOfKey(key), query) });
    if (reply.status === 404) return undefined;
    if (!reply.ok) throw refusal(reply);
    if (reply.body.type === undefined) return entryOf(reply.text);
    if (reply.body.type !== type) return readCollection(client, reply.text);
    pushAll(members, elementTexts(memberTexts(reply.text).get("members") ?? "[]"));
    const { next, lastId } = reply.body as { next: string | null; lastId?: string };
    if (next === null) return { ...entryOf(reply.text), collection: { type, members, lastId } };
    query = { ...query, after: next };
  }
}

function entryOf(text: string): StoredEntry {
  const { key, ttl } = JSON.parse(text) as { key: string; ttl?: string };
  const members = memberTexts(text);
  const value = members.get("base64") ?? members.get("value") ?? "null";
  return { key, value, ...(members.has("base64") && { raw: true }), ...(ttl && { ttl }) };
}
