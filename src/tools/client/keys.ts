/** Keys in requests and responses: their paths, and their order. */
import { invalid } from "./errors.ts";
import type { Bytes, CommonPrefix, Operation } from "./types.ts";
import { isBytes, toBase64 } from "./values.ts";

type Parameter = string | number | boolean | readonly string[] | null | undefined;
export type Query = Readonly<Record<string, Parameter>>;

/** Builds a path with a query. An array repeats its parameter; null and undefined omit it. */
export function pathWith(path: string, parameters: Query): string {
  const query = new URLSearchParams();
  for (const [name, given] of Object.entries(parameters)) {
    for (const value of [given ?? []].flat()) query.append(name, String(value));
  }
  const text = String(query);
  return text === "" ? path : `${path}${path.includes("?") ? "&" : "?"}${text}`;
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

/** The keys `.` and `..` cannot appear in a path, so they use a query. */
export function pathOfKey(key: Bytes): string {
  if (isBytes(key)) {
    const urlSafe = toBase64(key).replaceAll("+", "-").replaceAll("/", "_");
    return pathWith("/kv/", { key: urlSafe, keyEncoding: "base64" });
  }
  if (key === "." || key === "..") return `/kv/?key=${key}`;
  try {
    return `/kv/${encodeURIComponent(key)}`;
  } catch {
    throw invalid("The key is not valid Unicode.");
  }
}

export function keyOf(operation: Operation): Bytes {
  if ("put" in operation) return operation.put;
  if ("delete" in operation) return operation.delete;
  if ("get" in operation) return operation.get;
  return "add" in operation ? operation.add : operation.renew;
}

const KEY_FIELD = /^(?:key|put|delete|get|add|renew)$/;

/** Gives the key of a condition or operation in base64. */
export function withEncodedKey(item: object): object {
  const fields = Object.entries(item).map(([name, value]) => [
    name,
    KEY_FIELD.test(name) ? encodedKey(value) : value,
  ]);
  return Object.fromEntries(fields);
}

function encodedKey(key: Bytes): string {
  if (isBytes(key)) return toBase64(key);
  if (typeof key === "string" && !/\p{Surrogate}/u.test(key)) {
    return toBase64(new TextEncoder().encode(key));
  }
  throw invalid("A key must be a Uint8Array or a string of valid Unicode.");
}
