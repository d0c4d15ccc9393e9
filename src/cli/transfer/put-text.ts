/** Formats an entry as the `put` operation of a batch. */

import type { CollectionType } from "../../entries/value.ts";

/** What a collection holds. */
export interface Contents {
  readonly type: CollectionType;
  /** As JSON text, in order; see entries/collections/member-json.ts. */
  readonly members: readonly string[];
  readonly lastId?: string | undefined;
}

export interface StoredEntry {
  readonly key: string;
  /** JSON text, or base64 in a JSON string for raw bytes. */
  readonly value: string;
  readonly raw?: true;
  /** In the API's format, such as `30s`. */
  readonly ttl?: string;
  /** Set for a collection, whose `value` is `null`. */
  readonly collection?: Contents;
}

export function putText(entry: StoredEntry): string {
  return `{"put":${JSON.stringify(entry.key)},${fieldsOf(entry)}}`;
}

/** Everything but the key, as members of a JSON object. */
export function fieldsOf({ value, raw, ttl }: StoredEntry): string {
  const expiry = ttl === undefined ? "" : `,"ttl":${JSON.stringify(ttl)}`;
  return `"${raw ? "base64" : "value"}":${value}${expiry}`;
}
