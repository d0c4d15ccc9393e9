/**
 * Converts between bytes and values as the HTTP API shows them. A string loses its quotes; other
 * JSON stays as it is.
 */
import { isUtf8Between } from "./utf8.ts";

export interface JsonValue {
  /** The value as JSON. Raw bytes are a base64 string. */
  readonly value: string;
  readonly raw?: true;
}

/** Stores well-formed UTF-8 as a string, and anything else as raw bytes. */
export function fromBytes(bytes: Buffer): JsonValue {
  if (isUtf8Between(bytes, 0, bytes.length)) return { value: JSON.stringify(bytes.toString()) };
  return { value: `"${bytes.toString("base64")}"`, raw: true };
}

/** Returns the value's bytes. A string result represents its UTF-8 encoding. */
export function toBytes(value: string, raw: true | undefined): string | Buffer<ArrayBuffer> {
  if (!value.startsWith('"')) return value;
  const text: string = value.includes("\\") ? JSON.parse(value) : value.slice(1, -1);
  return raw ? Buffer.from(text, "base64") : text;
}
