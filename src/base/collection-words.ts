/** How the CLI and the console name collections. */
import { count } from "./words.ts";

/** Each type's name, and that of one and several of its members. */
const WORDS = {
  hash: ["hash", "field", "fields"],
  set: ["set", "member", "members"],
  zset: ["sorted set", "member", "members"],
  list: ["list", "element", "elements"],
  stream: ["stream", "entry", "entries"],
} as const;

export type CollectionKind = keyof typeof WORDS;

/** For example `3 fields`. */
export function countMembers(type: CollectionKind, size: number): string {
  const [, one, several] = WORDS[type];
  return count(size, one, several);
}

/** For example `hash, 3 fields`. */
export function describeCollection(type: CollectionKind, size: number): string {
  return `${WORDS[type][0]}, ${countMembers(type, size)}`;
}
