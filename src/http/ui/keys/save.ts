/** Writes a value, unless somebody else has changed the key. */
import { count, duration } from "../../../base/words.ts";
import type { Ask, Call, Reply } from "../net/reply.ts";
import { type Entry, readKey } from "./entry.ts";
import { pathOfKey } from "./paths.ts";
import type { Plain } from "./values.ts";

export interface Save {
  readonly key: string;
  readonly value: Plain;
  /** The version to replace. Null if the key must not exist. */
  readonly version: string | null;
  /** A duration, or empty to keep the key's TTL. */
  readonly ttl: string;
}

export type Saved =
  | { readonly outcome: "answered" | "not sent"; readonly reply: Reply }
  /** `theirs` is null if the key no longer exists. */
  | { readonly outcome: "conflict"; readonly theirs: Entry | null };

export async function saveKey(ask: Ask, base: string, save: Save): Promise<Saved> {
  const current = () => readKey(ask, base, save.key, "level=linearizable");
  let { ttl } = save;
  if (ttl === "" && save.version !== null) {
    // A PUT replaces the TTL, and If-Match does not notice a renewal, which keeps the version.
    const { reply, entry } = await current();
    if (entry === undefined) return { outcome: "not sent", reply };
    if (entry?.version !== save.version) return { outcome: "conflict", theirs: entry };
    ttl = String(reply.body.ttl ?? "");
  }
  const reply = await ask(putOf(base, { ...save, ttl }));
  if (reply.body.error === "condition_failed") {
    const { entry } = await current();
    if (entry !== undefined) return { outcome: "conflict", theirs: entry };
  }
  return { outcome: "answered", reply };
}

function putOf(base: string, { key, value, version, ttl }: Save): Call {
  const headers = version === null ? { "if-none-match": "*" } : { "if-match": `"${version}"` };
  if (value.type === "bytes") {
    const path = pathOfKey(base, key, `raw${ttl && `&ttl=${encodeURIComponent(ttl)}`}`);
    const binary = { ...headers, "content-type": "application/octet-stream" };
    return { method: "PUT", path, headers: binary, body: value.bytes };
  }
  const json = value.type === "string" ? JSON.stringify(value.text) : value.text;
  const body = `{"value":${json}${ttl && `,"ttl":${JSON.stringify(ttl)}`}}`;
  return { method: "PUT", path: pathOfKey(base, key), headers, body };
}

/** Says who confirmed an acknowledged write. The count leaves out the leader or primary. */
export function confirmedText({ body, ms }: Reply, partitioned: boolean): string {
  const by = count(Number(body.acks), partitioned ? "other replica" : "follower");
  return (
    `Version ${body.version}, confirmed by ${by} (${body.required} required) and acknowledged ` +
    `by ${body.node} in ${duration(ms)}.`
  );
}
