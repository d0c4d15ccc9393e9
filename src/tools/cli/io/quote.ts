/** Quotes the user's text and keys in messages. */
import { isUtf8 } from "node:buffer";

export function quote(text: string): string {
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text);
}

export const QUOTED_MAX = 12;

export function quoteAll(texts: readonly string[]): string {
  return (
    texts.slice(0, QUOTED_MAX).map(quote).join(", ") + (texts.length > QUOTED_MAX ? ", …" : "")
  );
}

/** A key in quotes; one that is not UTF-8 with `\xff` escapes, as redis-cli shows it. */
export function showKeyBytes(key: Buffer): string {
  if (isUtf8(key)) return quote(key.toString());
  const escaped = (byte: string) => `\\x${byte.charCodeAt(0).toString(16)}`;
  return quote(key.toString("latin1")).replace(/[\x80-\xff]/g, escaped);
}
