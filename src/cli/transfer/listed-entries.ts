/** Entries by pages of the list, for a token with a prefix: that may ask for no backup. */
import { elementTexts, memberTexts } from "../../base/json-text.ts";
import { type NodeClient, refusal, requestKeys, withQuery } from "../node-client.ts";
import type { StoredEntry } from "./put-text.ts";

/** In the order of the keys, with values as they were written. */
export async function* listedEntries(
  client: NodeClient,
  prefix: string,
): AsyncGenerator<StoredEntry> {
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
