/** Builds results. They all have the same shape, which keeps property access fast. */

import type { Failure, OperationResult } from "../contracts/requests/operations.ts";
import type { Version } from "../entries/formats/version.ts";
import type { Item, View } from "./view.ts";

export type DraftResult = { -readonly [Field in keyof OperationResult]: OperationResult[Field] };

/** A placeholder for the version of the request's own batch, which the leader assigns later. */
export const OWN_VERSION: Version = { epoch: 0, sequence: 0 };

export function absent(key: string): DraftResult {
  return {
    key,
    value: undefined,
    type: undefined,
    version: null,
    ttlMs: undefined,
    existed: undefined,
    tombstone: undefined,
    failed: undefined,
    written: undefined,
    messages: undefined,
  };
}

export function failed(key: string, failure: Failure): DraftResult {
  const result = absent(key);
  result.failed = failure;
  return result;
}

/** The version and TTL of a key, without its value. */
export function described(
  { key, clientVersion, expiresAtMs }: Omit<Item, "value">,
  view: View,
): DraftResult {
  const result = absent(key);
  result.version = clientVersion ?? OWN_VERSION;
  if (expiresAtMs !== undefined) result.ttlMs = Math.max(0, expiresAtMs - view.clockMs);
  return result;
}

/** Like `described`, with the value. */
export function shown(item: Item, view: View): DraftResult {
  const result = described(item, view);
  result.value = item.value;
  result.type = item.type;
  return result;
}

export function assignVersion(results: readonly DraftResult[], version: Version | null): void {
  for (const result of results) {
    if (result.version === OWN_VERSION) result.version = version;
    if (result.tombstone === OWN_VERSION) result.tombstone = version ?? undefined;
    if (result.written === OWN_VERSION) result.written = version ?? undefined;
  }
}
