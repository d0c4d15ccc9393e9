/** Expiry as a Unix time: in the `ttl` of an exported file, and in the members of a `load`. */
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { formatUntil } from "#base/text/until.ts";
import { TTL_MS_MAX } from "#core/contracts/requests/transaction.ts";
import { memberFromJson } from "#core/entries/collections/member-json.ts";

export interface Expiring {
  /** A Unix time. Undefined for what never expires. */
  readonly expiresAtMs?: number | undefined;
}

/** The `ttl` of an export. */
export function untilText({ expiresAtMs }: Expiring): { ttl: string } | undefined {
  return expiresAtMs === undefined ? undefined : { ttl: formatUntil(expiresAtMs) };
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

/** The earliest of the times that `withExpiry` has added to these fields. */
export function earliestExpiryOf(fields: readonly string[]): number | undefined {
  let earliestMs = Infinity;
  for (const text of fields) {
    // Any other field ends with a string or an object.
    if (!/\d/.test(text.at(-2) ?? "")) continue;
    earliestMs = Math.min(earliestMs, Number(text.slice(text.lastIndexOf(":") + 1, -1)));
  }
  return earliestMs === Infinity ? undefined : earliestMs;
}

/** Parses the JSON text of a member of a `load`. Undefined if it is malformed. */
export function parseMember(type: CollectionType, text: string) {
  const { expiresAtMs, ...json } = JSON.parse(text) as Expiring;
  const member = memberFromJson(type, json);
  return member && { ...member, expiresAtMs };
}
