/** Reads one key. */
import { durationMs, readDuration } from "../../../base/duration.ts";
import { memberTexts } from "../../../base/json-text.ts";
import { count } from "../../../base/words.ts";
import type { Ask, Reply } from "../net/reply.ts";
import { pathOfKey } from "./paths.ts";
import { type Value, valueIn } from "./values.ts";

export interface Entry {
  readonly value: Value;
  readonly version: string;
  /** When it expires, on the clock of `performance.now`. */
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

/** Converts the `ttl` field of a response to milliseconds. */
export function ttlMsOf(ttl: unknown): number | undefined {
  const read = typeof ttl === "string" ? readDuration(ttl) : undefined;
  return read?.unit === undefined ? undefined : durationMs(read.amount, read.unit);
}

/** Converts the `ttl` field of a response that has just arrived to `Entry.expiresAt`. */
export function expiryOf(ttl: unknown): number | undefined {
  const ms = ttlMsOf(ttl);
  return ms === undefined ? undefined : performance.now() + ms;
}
