/** Expiry as a Unix time: in the `ttl` of an exported file, and in the members of a `load`. */
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { TTL_MS_MAX } from "#core/contracts/requests/transaction.ts";
import { memberFromJson } from "#core/entries/collections/member-json.ts";

export interface Expiring {
  /** A Unix time. Undefined for what never expires. */
  readonly expiresAtMs?: number | undefined;
}

/** A spreadsheet would round a bare number, and reformat a bare date. */
export const UNTIL = "until:";
const TIME = /^((?:\+\d\d)?\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** The `ttl` of an export, such as `until:2030-01-31T12:00:00.000Z`. */
export function untilText({ expiresAtMs }: Expiring): { ttl: string } | undefined {
  if (expiresAtMs === undefined) return undefined;
  return { ttl: UNTIL + new Date(expiresAtMs).toISOString() };
}

/** The Unix time in a file's `ttl`. Undefined for anything else, such as a time without a zone. */
export function readUntil(ttl: unknown): number | undefined {
  if (typeof ttl !== "string" || !ttl.startsWith(UNTIL)) return undefined;
  const [time = "", day = ""] = TIME.exec(ttl.slice(UNTIL.length)) ?? [];
  const unixMs = Date.parse(time);
  if (Number.isNaN(unixMs)) return undefined;
  // The runtime reads February 30 as a day in March.
  return new Date(day).toISOString().startsWith(day) ? unixMs : undefined;
}

/** The TTL that is left, for a preview. A time that has passed gives 1 ms. */
export function ttlLeftOf({ expiresAtMs }: Expiring): { ttl: string } | undefined {
  if (expiresAtMs === undefined) return undefined;
  return { ttl: `${Math.min(Math.max(1, expiresAtMs - Date.now()), TTL_MS_MAX)}ms` };
}

/** Adds an expiry time to the JSON text of a field or an operation. */
export function withExpiry(text: string, expiresAtMs: number | undefined): string {
  return expiresAtMs === undefined ? text : `${text.slice(0, -1)},"expiresAtMs":${expiresAtMs}}`;
}

/** Parses the JSON text of a member of a `load`. Undefined if it is malformed. */
export function parseMember(type: CollectionType, text: string) {
  const { expiresAtMs, ...json } = JSON.parse(text) as Expiring;
  const member = memberFromJson(type, json);
  return member && { ...member, expiresAtMs };
}
