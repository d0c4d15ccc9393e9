/** Builds the requests on all keys with a prefix, and reads their responses. */
import type { Answer } from "./exchange.ts";
import type { CommonPrefix } from "./types.ts";

type Parameter = string | number | boolean | readonly string[] | null | undefined;

/** Builds a path with a query. An array repeats its parameter; null and undefined omit it. */
export function pathWith(path: string, parameters: Readonly<Record<string, Parameter>>): string {
  const query = new URLSearchParams();
  for (const [name, given] of Object.entries(parameters)) {
    for (const value of [given ?? []].flat()) query.append(name, String(value));
  }
  return `${path}?${query}`;
}

/** Merges a page's keys and common prefixes into code point order, which each list has already. */
export function inKeyOrder<Item extends { readonly key: string }>(
  items: readonly Item[],
  prefixes: readonly string[] = [],
): (Item | CommonPrefix)[] {
  const merged: (Item | CommonPrefix)[] = [];
  let at = 0;
  for (const prefix of prefixes) {
    for (let item = items[at]; item && precedes(item.key, prefix); item = items[++at]) {
      merged.push(item);
    }
    merged.push({ prefix });
  }
  return [...merged, ...items.slice(at)];
}

function precedes(a: string, b: string): boolean {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at += 1;
  return (a.codePointAt(at) ?? -1) < (b.codePointAt(at) ?? -1);
}

/** Whether this is how an older node rejects a delimiter, `values=false` or a prefix delete. */
export function isFromOlderNode(path: string, { error, field, message }: Answer): boolean {
  if (error !== "invalid_request" || !path.startsWith("/kv?")) return false;
  return field === "key" || /"(delimiter|values)" is unknown/.test(String(message));
}

/** Whether this is how an older node rejects `?db=`. */
export function lacksDatabases({ error, message }: Answer): boolean {
  return error === "invalid_request" && String(message).includes('parameter "db" is unknown');
}
