/**
 * Recognizes JSON objects that wrap entries or report something. Read as plain objects, their field
 * names ("items", "header") would become keys.
 */

import { isObject } from "#base/encoding/json-text.ts";
import { COLLECTION_TYPES } from "#base/keyspace/collection-types.ts";
import { kvnode } from "#base/text/terms.ts";
import { HISTORY_FIELDS } from "#core/entries/collections/stream-history.ts";

type JsonObject = Readonly<Record<string, unknown>>;

export type JsonDocument =
  /** The array in `field`, if there is one, holds a record for each entry. */
  | { readonly kind: "list"; readonly field: string }
  /** The object itself is the record of one entry. */
  | { readonly kind: "record" }
  /** Each member is a key with its record, as `GET /dump` returns them. */
  | { readonly kind: "dump" }
  | { readonly kind: "refused"; readonly problem: string };

/** Names under which APIs commonly return their records. */
const LIST_FIELDS = ["items", "entries", "data", "kvs", "rows", "records", "results", "first"];
const useExport = () => `import the output of ${kvnode("export")} instead.`;
const OR_PLAIN = "or use --plain-object to store each member of the object as a key.";

/** Undefined for a plain object of keys and values. */
export function recognizeDocument(object: JsonObject): JsonDocument | undefined {
  return kvnodeDocument(object) ?? etcdDocument(object) ?? ambiguousDocument(object);
}

function kvnodeDocument(object: JsonObject): JsonDocument | undefined {
  const { items, next, key, version, error, message, store } = object;
  const isPage = Array.isArray(items) && (next === null || typeof next === "string");
  if (isPage && (Array.isArray(object.prefixes) || items.some(lacksValue))) {
    return refused(`this listing leaves out values or the keys below a prefix; ${useExport()}`);
  }
  if (isPage && items.every(isRecord) && hasOnly(object, ["items", "next", "warning", "node"])) {
    if (next === null) return { kind: "list", field: "items" };
    return refused(
      'this is one page of a listing, and "next" says that more keys follow; use ' +
        `${kvnode("list --all --json")}, or pipe it through jq .items to import only this page.`,
    );
  }
  if (typeof key === "string" && version !== undefined && typeof object.node === "string") {
    return { kind: "record" };
  }
  const isError = typeof error === "string" && typeof message === "string";
  if (isError && /^[a-z_]+$/.test(error)) {
    return refused(`this is an error response (${error}); fetch the data again, ${OR_PLAIN}`);
  }
  if ("epoch" in object && "watermark" in object && "role" in object) {
    return refused(`this is a node's status, which lacks TTLs and may lack keys; ${useExport()}`);
  }
  if (isObject(store) && hasOnly(object, ["store"])) {
    return refused(
      `this may be the response of /admin/store; use ${kvnode("export")}, ${OR_PLAIN}`,
    );
  }
  const members = Object.values(object);
  return members.length > 0 && members.every(isDumped) ? { kind: "dump" } : undefined;
}

function etcdDocument(object: JsonObject): JsonDocument | undefined {
  const { header, kvs, more, count = 0, action, node } = object;
  const exportAll = 'export the keys with etcdctl get "" --prefix -w json.';
  if (typeof action === "string" && isObject(node) && ("modifiedIndex" in node || node.dir)) {
    return refused(`this is a response of etcd's v2 API, which kvnode cannot read; ${exportAll}`);
  }
  if (!isObject(header) || !("cluster_id" in header || "raft_term" in header)) return undefined;
  if (more === true) {
    return refused(
      'this etcd export is incomplete ("more" is true); export it without --limit, or pipe it ' +
        "through jq .kvs to import only these keys.",
    );
  }
  const isEmptyRange = Number(count) === 0 && hasOnly(object, ["header", "count", "more"]);
  if (Array.isArray(kvs) || isEmptyRange) return { kind: "list", field: "kvs" };
  return refused(`this etcd response contains no keys; ${exportAll}`);
}

function ambiguousDocument(object: JsonObject): JsonDocument | undefined {
  const fields = "members" in object ? ["type", "members", ...HISTORY_FIELDS] : ["value", "base64"];
  const isEntry =
    isCollection(object) || hasOnly(object, ["key", "keyBase64", "ttl", "version", ...fields]);
  if (isRecord(object) && isEntry) {
    return refused(`this may be one entry or several keys; put [ ] around one entry, ${OR_PLAIN}`);
  }
  const field = LIST_FIELDS.find((name) => {
    const list = object[name];
    return Array.isArray(list) && list.length > 0 && list.every(isRecord);
  });
  if (field === undefined) return undefined;
  return refused(`the entries seem to be in "${field}"; pipe it through jq .${field}, ${OR_PLAIN}`);
}

export function isRecord(value: unknown): boolean {
  return isObject(value) && "key" in value && hasContents(value);
}

function hasContents(object: JsonObject): boolean {
  return "value" in object || "base64" in object || isCollection(object);
}

/** Whether the object looks like a collection, even if its `members` are misnamed or omitted. */
function isCollection(object: JsonObject): boolean {
  const hasList = Object.values(object).some((value) => typeof value === "object");
  return COLLECTION_TYPES.some((type) => type === object.type) && (hasList || "size" in object);
}

/** An item of a listing with `values=false`. */
function lacksValue(item: unknown): boolean {
  return isObject(item) && "key" in item && "bytes" in item && !isRecord(item);
}

export function isDumped(value: unknown): boolean {
  if (!isObject(value) || typeof value.version !== "number") return false;
  return typeof value.epoch === "number" && hasContents(value);
}

function hasOnly(object: JsonObject, names: readonly string[]): boolean {
  return Object.keys(object).every((name) => names.includes(name));
}

function refused(problem: string): JsonDocument {
  return { kind: "refused", problem };
}
