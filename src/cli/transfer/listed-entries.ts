/** Exports page by page, for a token with a prefix, which may not request a backup. */
import { elementTexts, memberTexts } from "../../base/json-text.ts";
import { requestAtLeader } from "../at-leader.ts";
import { type NodeClient, pathOfKey, refusal, requestKeys, withQuery } from "../node-client.ts";
import { printNote } from "../output.ts";
import type { StoredEntry } from "./put-text.ts";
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
    yield* elementTexts(memberTexts(reply.text).get("items") ?? "[]").map(entryOf);
    after = reply.body.next as string | null;
  } while (after !== null);
}

function entryOf(text: string): StoredEntry {
  const { key, ttl } = JSON.parse(text) as { key: string; ttl?: string };
  const members = memberTexts(text);
  const value = members.get("base64") ?? members.get("value") ?? "null";
  return { key, value, ...(members.has("base64") && { raw: true }), ...(ttl && { ttl }) };
}
