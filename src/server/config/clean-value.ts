/**
 * Cleans up a setting's raw value. `docker run --env-file`, systemd units, YAML and pasted text
 * keep things that a shell would strip: quotes, comments and invisible characters.
 */
import { withoutPasswords } from "./setting.ts";

/** Maps each opening quote to its possible closing quotes, including typographic ones. */
const QUOTES: Readonly<Record<string, string>> = {
  '"': '"',
  "'": "'",
  "`": "`",
  "“": "”“",
  "”": "”",
  "„": "“”",
  "‘": "’‘",
  "’": "’",
  "‚": "‘’",
  "«": "»",
  "»": "«",
};

const QUOTE = /["'`“”„‘’‚«»]/u;

/** All whitespace, byte order marks and text direction marks. */
const INVISIBLE_AT_ENDS = /^[\s\p{Cf}]+|[\s\p{Cf}]+$/gu;

export function trimAll(text: string): string {
  return text.replace(INVISIBLE_AT_ENDS, "");
}

/** Removes a pair of quotes that encloses the whole string, if there is one. */
export function withoutQuotes(text: string): string {
  const opening = text.charAt(0);
  const closing = text.charAt(text.length - 1);
  const inner = text.slice(1, -1);
  const paired = text.length > 1 && QUOTES[opening]?.includes(closing);
  // `"a","b"` is two quoted strings, not one.
  return paired && !inner.includes(opening) && !inner.includes(closing) ? trimAll(inner) : text;
}

/** Removes enclosing quotes and trailing comments. Only a path can legitimately contain ` #`. */
export function cleanValue(text: string): string {
  let cleaned = trimAll(text);
  for (;;) {
    const next = trimAll(withoutQuotes(cleaned).replace(/(^|\s)#.*$/gm, ""));
    if (next === cleaned) return cleaned;
    cleaned = next;
  }
}

/**
 * Points out a character in a rejected value that is easy to overlook, such as a full-width digit,
 * a long dash or an unmatched quote. Returns a message suffix, or an empty string.
 */
export function suspiciousCharacterHint(given: string): string {
  const text = withoutPasswords(given).replaceAll("…@", "@");
  if (QUOTE.test(text) && !text.startsWith("[")) return "; it contains a stray quote";
  const [character] = /[^\p{ASCII}\p{Cc}]/u.exec(text) ?? [];
  if (character === undefined) return "";
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  const plain = character.normalize("NFKC");
  const looks = /^[!-~]$/.test(plain) ? ` is not an ASCII ${plain}` : " is not allowed";
  return `; the character U+${code}${looks}`;
}
