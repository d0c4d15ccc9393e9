/**
 * Converts a stream's history (its last ID and counters) to and from the JSON fields next to its
 * members, and the form in the `load` operation.
 */
import { type CollectionType, hasIds } from "#base/keyspace/collection-types.ts";
import { isCount } from "./group-records.ts";
import { parseMetadata } from "./metadata.ts";
import { formatId, idNameFromJson, parseHistory } from "./stream-entry.ts";

export const HISTORY_FIELDS = ["lastId", "entriesAdded", "maxDeletedId"] as const;
export const HISTORY_RULE =
  '"lastId" is only for a stream, and must be an ID such as "5-0"; with it, "entriesAdded" may ' +
  'be a count and "maxDeletedId" an ID';

type Field = (typeof HISTORY_FIELDS)[number];
export type HistoryJson = { readonly [Name in Field]?: unknown };

/**
 * Picks the history's fields from the JSON. The counters are left out if they follow from the
 * stream's `size`, as they do until an entry is removed.
 */
export function historyIn(json: HistoryJson, size?: number): HistoryJson {
  const { lastId, entriesAdded, maxDeletedId } = json;
  const isImplied = entriesAdded === size && maxDeletedId === "0-0";
  return isImplied ? { lastId } : { lastId, entriesAdded, maxDeletedId };
}

export function historyToJson(type: CollectionType, metadata: string): HistoryJson {
  if (!hasIds(type)) return {};
  const { extra, size } = parseMetadata(metadata);
  const history = parseHistory(extra, size);
  const [lastId, maxDeletedId] = [history.lastId, history.maxDeletedId].map(formatId);
  return historyIn({ ...history, lastId, maxDeletedId }, size);
}

/**
 * Returns the JSON fields for a collection's type and history, such as
 * `"type":"stream","lastId":"5-0"`.
 */
export function typeFields(type: CollectionType, metadata: string): string {
  return JSON.stringify({ type, ...historyToJson(type, metadata) }).slice(1, -1);
}

/** Reads a stream's history from an object's fields, which are given as unparsed JSON texts. */
export function readHistory(fields: ReadonlyMap<string, string>): HistoryJson {
  const read = (name: Field) => [name, JSON.parse(fields.get(name) ?? "null") ?? undefined];
  return Object.fromEntries(HISTORY_FIELDS.map(read));
}

/**
 * A stream's history in a `load` operation. The IDs are in the form of member names (`nameOfId`).
 * Either both optional fields are set, or neither.
 */
export interface LoadedHistory {
  readonly lastId: string;
  readonly entriesAdded?: number;
  readonly maxDeletedId?: string;
}

/**
 * Parses a stream's history. Returns undefined if the JSON has none, and null if its fields break
 * HISTORY_RULE.
 */
export function historyFromJson(
  type: CollectionType,
  json: HistoryJson,
): LoadedHistory | undefined | null {
  const hasMore = json.entriesAdded !== undefined || json.maxDeletedId !== undefined;
  if (json.lastId === undefined && !hasMore) return undefined;
  const [lastId, maxDeletedId] = [json.lastId, json.maxDeletedId ?? "0-0"].map(idNameFromJson);
  const entriesAdded = json.entriesAdded ?? 0;
  if (!hasIds(type) || !lastId || !maxDeletedId || !isCount(entriesAdded)) return null;
  return hasMore ? { lastId, entriesAdded, maxDeletedId } : { lastId };
}
