/** Keys as they come in paths, queries and bodies. */
import { checkKey } from "../../api/keys.ts";
import { invalidRequest } from "../request/body.ts";
import { decodeEscapes, queryOf } from "../request/query.ts";

/**
 * The key that stands in a request's path behind `prefix` (such as `/kv/`). It is read from the raw
 * path, since routers turn a broken escape into something else; a key of exactly `.` or `..` can't
 * stand in a path at all, so behind an empty one `?key=` names it.
 */
export function keyOfPath(url: string, prefix: string): string {
  const pathStart = url.indexOf("/", url.indexOf("://") + 3);
  const queryStart = url.indexOf("?", pathStart);
  const keyStart = pathStart + prefix.length;
  const raw = queryStart === -1 ? url.slice(keyStart) : url.slice(keyStart, queryStart);
  if (raw === "") return checkKey(queryOf(url, ["key"]).get("key") ?? "");
  if (queryStart !== -1 && queryOf(url, ["key"]).has("key")) {
    throw invalidRequest("The key stands both in the path and in the query; name it once.", {
      field: "key",
    });
  }
  return checkKey(raw.includes("%") ? decodeEscapes(raw, "key") : raw);
}

/** The path and query that name a key in any call under `prefix`, also `.` and `..`. */
export function pathOfKey(prefix: string, key: string): string {
  const isDotSegment = key === "." || key === "..";
  return isDotSegment ? `${prefix}?key=${key}` : prefix + encodeURIComponent(key);
}
