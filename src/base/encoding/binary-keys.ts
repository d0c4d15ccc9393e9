/**
 * Keys of any bytes, as strings. Valid UTF-8 is the text that it encodes, and any other byte is an
 * *escape*: a lone low surrogate, which no text contains. So every key has exactly one string, and
 * prefixes, delimiters and hash tags work on it as on text. See src/core/entries/DESIGN.md.
 *
 * Bytes are passed as byte strings. The console uses this file too, so it imports nothing.
 */

export const KEY_BYTES_MAX = 16 * 1024;
/** The limit for a key that HTTP takes and shows as text. */
export const TEXT_KEY_BYTES_MAX = 1024;

/**
 * The first of the 256 UTF-16 units that serve as escapes. The first 128 of them stand for the
 * bytes 0x80 to 0xff.
 */
export const FIRST_ESCAPE = 0xdc00;
const ESCAPED_ZERO = "\udc80";
/** Stands for a client's empty key, because the empty string itself is an internal key. */
export const EMPTY_KEY = "\udc81";
/**
 * Marks a key that was truncated because it was too long, and precedes the key's original size; see
 * src/core/contracts/requests/keys.ts.
 */
export const CUT_OFF = " \udc82";
/** Appended to a prefix, this sorts after every key that starts with it. */
export const PAST_ALL_KEYS = "\udcff";

/**
 * The prefix of internal keys. If a client's key starts with it, the prefix's last byte is escaped.
 */
export const RESERVED = "\u0000kvnode\u0000";

/**
 * Matches a UTF-8 character of two to four bytes (RFC 3629, section 4), or else one byte above
 * ASCII.
 */
const NOT_ASCII = new RegExp(
  [
    /[\xc2-\xdf][\x80-\xbf]/,
    /(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]/,
    /(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}/,
    /[\x80-\xff]/,
  ]
    .map(({ source }) => source)
    .join("|"),
  "g",
);

const encoder = new TextEncoder();

export function isEscape(codePoint: number): boolean {
  return codePoint >> 8 === FIRST_ESCAPE >> 8;
}

export function keyFromBytes(bytes: string): string {
  return bytes === "" ? EMPTY_KEY : unreserved(bytes.replace(NOT_ASCII, characterOf));
}

function characterOf(bytes: string): string {
  const first = bytes.charCodeAt(0);
  if (bytes.length === 1) return String.fromCharCode(FIRST_ESCAPE + (first ^ 0x80));
  let code = first & (0x7f >> bytes.length);
  for (let at = 1; at < bytes.length; at++) code = (code << 6) | (bytes.charCodeAt(at) & 0x3f);
  return String.fromCodePoint(code);
}

/** Keeps a client's key or prefix out of the range of the internal keys. */
export function unreserved(name: string): string {
  if (name.charCodeAt(0) !== 0 || !name.startsWith(RESERVED)) return name;
  return RESERVED.slice(0, -1) + ESCAPED_ZERO + name.slice(RESERVED.length);
}

export function bytesOfKey(key: string): string {
  if (!/[\x80-\uffff]/.test(key)) return key;
  if (key === EMPTY_KEY) return "";
  let bytes = "";
  for (const character of key) {
    const code = character.codePointAt(0) as number;
    if (code < 0x80) bytes += character;
    else if (isEscape(code)) bytes += String.fromCharCode(byteOf(code));
    else bytes += utf8Of(code);
  }
  return bytes;
}

function byteOf(escaped: number): number {
  return (escaped - FIRST_ESCAPE) ^ 0x80;
}

/**
 * Encodes a code point above ASCII as UTF-8, in a byte string. A TextEncoder would allocate an
 * array for each character.
 */
function utf8Of(code: number): string {
  const following = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  let bytes = String.fromCharCode(((0xf80 >> following) & 0xff) | (code >> (6 * following)));
  for (let left = following - 1; left >= 0; left--) {
    bytes += String.fromCharCode(0x80 | ((code >> (6 * left)) & 0x3f));
  }
  return bytes;
}

/**
 * Whether HTTP needs base64 for this key or prefix, because it is not valid UTF-8 or is too long.
 */
export function isBinaryKey(key: string): boolean {
  if (key.length > TEXT_KEY_BYTES_MAX || !key.isWellFormed()) return true;
  return 3 * key.length > TEXT_KEY_BYTES_MAX && encoder.encode(key).length > TEXT_KEY_BYTES_MAX;
}

export function keyToBase64(key: string): string {
  return btoa(bytesOfKey(key));
}

/** Like `keyToBase64`, in the base64url alphabet, which needs no escaping in a URL. */
export function keyToBase64Url(key: string): string {
  return keyToBase64(key).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/**
 * Decodes a key from base64 or base64url, padded or not. Returns undefined for other text, or if
 * the key is too long.
 */
export function keyFromBase64(base64: string): string | undefined {
  if (!/^[\w+/-]*={0,2}$/.test(base64)) return undefined;
  try {
    const bytes = atob(base64.replaceAll("-", "+").replaceAll("_", "/"));
    return bytes.length > KEY_BYTES_MAX ? undefined : keyFromBytes(bytes);
  } catch {
    return undefined;
  }
}

/**
 * Returns a key for display. In a key that is not valid UTF-8, invalid bytes, control characters
 * and backslashes are written like `\xac`.
 */
export function printableKey(key: string): string {
  if (key.isWellFormed()) return key;
  if (key === EMPTY_KEY) return "";
  let shown = "";
  for (const character of key) {
    const code = character.charCodeAt(0);
    const isPlain = code >= 0x20 && code !== 0x5c && code !== 0x7f && !isEscape(code);
    const byte = isEscape(code) ? byteOf(code) : code;
    shown += isPlain ? character : `\\x${byte.toString(16).padStart(2, "0")}`;
  }
  return shown;
}

/** The fields that name a key in JSON. */
export function keyFields(key: string): { key: string; keyBase64?: string } {
  return isBinaryKey(key) ? { key: printableKey(key), keyBase64: keyToBase64(key) } : { key };
}

/** The opposite of `keyFields`, for a key or prefix that a node has sent. */
export function exactKey(shown: string, base64: string | undefined): string {
  return base64 === undefined ? shown : keyFromBytes(atob(base64));
}

/** Like `exactKey`, given an object's members as unparsed JSON texts. */
export function keyIn(members: ReadonlyMap<string, string>): string {
  return exactKey(JSON.parse(members.get("key") ?? '""'), members.get("keyBase64")?.slice(1, -1));
}

/**
 * Marks a cursor that has a key in base64. It starts with the highest code point, which Unicode
 * reserves for a program's internal use.
 */
const CURSOR_TAG = "\u{10ffff}base64:";

/**
 * Encodes a position among the keys as valid text, such as a listing's `next`. The cursor of a text
 * key is the key itself.
 */
export function toKeyCursor(position: string): string {
  if (!isBinaryKey(position) && !position.includes(CURSOR_TAG)) return position;
  if ([...position.slice(-2)].at(-1) !== PAST_ALL_KEYS) {
    return CURSOR_TAG + keyToBase64Url(position);
  }
  // The position is past all keys with some prefix. Earlier releases do not decode this cursor, and
  // take it as a literal key. That works too, because CURSOR_TAG makes it sort after the keys with
  // the prefix.
  const prefix = position.slice(0, -1);
  return `${isBinaryKey(prefix) ? "" : prefix}${CURSOR_TAG}${keyToBase64Url(prefix)}~`;
}

export function fromKeyCursor(cursor: string): string {
  const at = cursor.lastIndexOf(CURSOR_TAG);
  const isPast = cursor.endsWith("~");
  if (at === -1 || (at > 0 && !isPast)) return cursor;
  const key = keyFromBase64(cursor.slice(at + CURSOR_TAG.length, isPast ? -1 : undefined));
  return key === undefined ? cursor : key + (isPast ? PAST_ALL_KEYS : "");
}
