/** Redis's patterns, over bytes: `*`, `?`, `[a-z]`, `[^a]` and `\`. */
import { MAX_KEY_BYTES } from "../api/keys.ts";

/** Every other part takes a byte at least, so no key matches so many, whatever follows. */
const PARTS_MAX = 2 * (MAX_KEY_BYTES + 1);
const PART = /\*+|\?|\[(\^?)((?:\\.|[^\]\\]-.|[^\]])*)\]?|\\?(.)/gs;
const RANGE = /\\(.)|(.)-(.)|(.)/gs;

/** Undefined stands for `*`. */
type Part = ((unit: string) => boolean) | undefined;

/** A test that takes pattern × word steps at most; as a regular expression it could take years. */
export function compileGlob(pattern: string): (word: string) => boolean {
  const parts = Array.from(pattern.matchAll(PART).take(PARTS_MAX), partOf);
  return (word) => {
    let [part, at, star, starAt] = [0, 0, -1, 0];
    while (at < word.length) {
      if (part < parts.length && parts[part] === undefined) [star, starAt] = [++part, at];
      else if (parts[part]?.(word.charAt(at))) [part, at] = [part + 1, at + 1];
      else if (star < 0) return false;
      else [part, at] = [star, ++starAt];
    }
    return part === parts.length || (part === parts.length - 1 && parts[part] === undefined);
  };
}

/** ASCII with which every match begins. */
export function prefixOfGlob(pattern: string): string {
  return pattern.slice(0, pattern.search(/[*?[\\\x80-\xff]|$/));
}

function partOf([whole, not, ranges, literal]: RegExpMatchArray): Part {
  if (literal !== undefined) return (unit) => unit === literal;
  if (ranges === undefined) return whole === "?" ? () => true : undefined;
  const members = new Uint8Array(256);
  for (const [, escaped, from, to, single] of ranges.matchAll(RANGE)) {
    const ends = [from, to].map((end) => (end ?? escaped ?? single ?? "").charCodeAt(0));
    members.fill(1, Math.min(...ends), Math.max(...ends) + 1);
  }
  return (unit) => (members[unit.charCodeAt(0)] === 1) === (not === "");
}
