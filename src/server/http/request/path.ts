/** Reads a request's path, and converts between keys and paths. */

import { isBinaryKey, keyToBase64Url } from "#base/encoding/binary-keys.ts";
import { checkKey } from "#core/contracts/requests/keys.ts";
import { invalidField } from "./body.ts";
import { keyReaderOf } from "./key-encoding.ts";
import { decodeEscapes, queryOf } from "./query.ts";

export type Fetch = (request: Request) => Response | Promise<Response>;

/** Returns a URL's path as routers match it: not decoded, and without the query. */
export function pathOf(url: string): string {
  const start = url.indexOf("/", "https://".length);
  const query = url.indexOf("?", start);
  return query === -1 ? url.slice(start) : url.slice(start, query);
}

/** Like `pathOf`, for a URL as it was received, whose host may be short or missing. */
export function receivedPathOf(url: string): string {
  return url.replace(/^https?:\/\/[^/]*|\?.*/gs, "");
}

/** Whether the URL's path starts with `/kv/`. It allocates nothing, unlike `pathOf`. */
export function isKeyUrl(url: string): boolean {
  return url.startsWith("/kv/", url.indexOf("/", "https://".length));
}

/**
 * Returns the key that follows `prefix` (such as `/kv/`) in a request's path. It decodes the raw
 * path itself, because routers turn an invalid escape into a different key. The keys `.` and `..`
 * can't appear in a path, so they are given as `?key=` after an empty key.
 */
export function keyOfPath(url: string, prefix: string): string {
  const pathStart = url.indexOf("/", url.indexOf("://") + 3);
  const queryStart = url.indexOf("?", pathStart);
  const keyStart = pathStart + prefix.length;
  const raw = queryStart === -1 ? url.slice(keyStart) : url.slice(keyStart, queryStart);
  const read = queryStart === -1 ? checkKey : keyReaderOf(url);
  if (raw === "") return read(queryOf(url, ["key"]).get("key") ?? "");
  if (queryStart !== -1 && queryOf(url, ["key"]).has("key")) {
    throw invalidField(
      "key",
      "The key appears in both the path and the query; specify it only once.",
    );
  }
  return read(raw.includes("%") ? decodeEscapes(raw, "key") : raw);
}

/** Returns the path and query for a key under `prefix`. Handles `.` and `..`. */
export function pathOfKey(prefix: string, key: string): string {
  if (isBinaryKey(key)) return `${prefix}?key=${keyToBase64Url(key)}&keyEncoding=base64`;
  const isDotSegment = key === "." || key === "..";
  return isDotSegment ? `${prefix}?key=${key}` : prefix + encodeURIComponent(key);
}

/** Rejects a write to `/kv`. */
export function failWithoutKey(): never {
  throw invalidField("key", "The key is missing; put it in the path: /kv/{key}.");
}
