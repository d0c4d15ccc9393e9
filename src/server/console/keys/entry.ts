/** Reads one key, and writes it unless somebody else has changed it. */

import { memberTexts } from "#base/encoding/json-text.ts";
import { formatDuration, readMs, readSpan } from "#base/text/duration.ts";
import { count, duration } from "#base/text/words.ts";
import type { ApiRequest, Ask, Reply } from "../net/requests.ts";
import { pathOfKey } from "./paths.ts";
import { type Plain, type Value, valueIn } from "./values.ts";

export interface Entry {
  readonly value: Value;
  readonly version: string;
  /** When the key expires, on the clock of `performance.now`. */
  readonly expiresAt: number | undefined;
}

export interface Read {
  readonly reply: Reply;
  /** Null if there is no such key, and undefined if the read failed. */
  readonly entry: Entry | null | undefined;
}

export async function readKey(ask: Ask, base: string, key: string, query: string): Promise<Read> {
  const reply = await ask({ path: pathOfKey(base, key, query) });
  const { version, ttl } = reply.body;
  const value = reply.ok && version !== undefined ? valueIn(memberTexts(reply.text)) : undefined;
  if (value === undefined) return { reply, entry: isAbsent(reply) ? null : undefined };
  return { reply, entry: { value, version: String(version), expiresAt: expiryOf(ttl) } };
}

/** Whether the key does not exist. An unknown node is also `not_found`, but names no key. */
export function isAbsent({ body }: Reply): boolean {
  return body.error === "not_found" && "key" in body;
}

/** Says whether local reads at several nodes agree. */
export function verdictOf(reads: readonly Pick<Read, "entry">[]): string {
  const answered = reads.filter(({ entry }) => entry !== undefined);
  const versions = new Set(answered.map(({ entry }) => entry?.version));
  if (versions.size > 1) return "The versions differ: some replicas are behind.";
  if (answered.length === 0) return "No node responded.";
  return `${answered.length} of ${count(reads.length, "node")} responded, and they agree.`;
}

/** Converts the `ttl` field of a response that has just arrived to `Entry.expiresAt`. */
export function expiryOf(ttl: unknown): number | undefined {
  const ms = readMs(ttl);
  return ms === undefined ? undefined : performance.now() + ms;
}

/**
 * Converts a typed TTL for the API, which knows neither days nor the page's spelling `5 h 30 min`.
 * Invalid input stays as it is, so that the node's error quotes it.
 */
export function toApiTtl(typed: string): string {
  const ms = readSpan(typed.replace(/(?<=\d) (?=[a-z])/gi, ""));
  return ms === undefined ? typed : formatDuration(ms);
}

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
  let ttl = toApiTtl(save.ttl);
  if (ttl === "" && save.version !== null) {
    // Read the TTL now to keep it. A PUT replaces the TTL, and If-Match does not notice a renewal,
    // which keeps the version.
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

function putOf(base: string, { key, value, version, ttl }: Save): ApiRequest {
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
