/** The URLs of keys and prefixes, and where a key is in the tree. */
import {
  bytesOfKey,
  EMPTY_KEY,
  isBinaryKey,
  keyFromBytes,
  keyToBase64Url,
  printableKey,
} from "#base/encoding/binary-keys.ts";
import { USUAL_DELIMITERS } from "#base/keyspace/delimiters.ts";

/** The path of a key under `base`, which is empty for the page's own node. */
export function pathOfKey(base: string, key: string, query = ""): string {
  // Browsers resolve dot segments before they send a path, even if the dots are escaped.
  if (key === "." || key === ".." || isBinaryKey(key)) {
    return `${base}/kv/?${keyQuery("key", key)}${query && `&${query}`}`;
  }
  return `${base}/kv/${encodeURIComponent(key)}${query && `?${query}`}`;
}

export function prefixQuery(prefix: string): string {
  return keyQuery("prefix", prefix);
}

export function keyQuery(name: "key" | "prefix", key: string): string {
  if (isBinaryKey(key)) return `${name}=${keyToBase64Url(key)}&keyEncoding=base64`;
  return `${name}=${encodeURIComponent(key)}`;
}

/** How a key or prefix, or a part of one, is shown. */
export function labelOfKey(key: string): string {
  return key === EMPTY_KEY ? "(empty key)" : printableKey(key);
}

export function levelQuery(prefix: string): string {
  const delimiters = USUAL_DELIMITERS.map((one) => `&delimiter=${encodeURIComponent(one)}`);
  return prefixQuery(prefix) + delimiters.join("");
}

export function problemOfKey(key: string): string | undefined {
  if (key === "") return "Enter a key.";
  if (!key.isWellFormed() && keyFromBytes(bytesOfKey(key)) !== key)
    return "The key is not valid Unicode.";
  return undefined;
}

/** The prefixes that lead from `root` to a key, shortest first. */
export function ancestorsOf(key: string, root: string): string[] {
  if (!key.startsWith(root)) return [];
  const ancestors: string[] = [];
  for (let at = root.length; at < key.length; at++) {
    if (USUAL_DELIMITERS.includes(key.charAt(at))) ancestors.push(key.slice(0, at + 1));
  }
  return ancestors;
}

/** The longest prefix of both strings that does not split a character. */
export function commonPrefix(a: string, b: string): string {
  let common = "";
  for (const character of a) {
    if (!b.startsWith(character, common.length)) break;
    common += character;
  }
  return common;
}
