/** Values as strings of bytes: a text without its quotes, raw bytes, other JSON as its text. */
import { isUtf8Between } from "./utf8.ts";

/** A value as it is kept. */
export interface StoredValue {
  /** JSON text; of raw bytes their base64 as a JSON string. */
  readonly value: string;
  readonly raw?: true;
}

/** Well-formed UTF-8 becomes a text, all else raw bytes. */
export function fromBytes(bytes: Buffer): StoredValue {
  if (isUtf8Between(bytes, 0, bytes.length)) return { value: JSON.stringify(bytes.toString()) };
  return { value: `"${bytes.toString("base64")}"`, raw: true };
}

/** A string stands for its UTF-8. */
export function toBytes(value: string, raw: true | undefined): string | Buffer<ArrayBuffer> {
  if (!value.startsWith('"')) return value;
  const text: string = value.includes("\\") ? JSON.parse(value) : value.slice(1, -1);
  return raw ? Buffer.from(text, "base64") : text;
}

/** Their bytes, one behind the other. */
export function concatenated(parts: readonly StoredValue[]): StoredValue {
  return fromBytes(Buffer.concat(parts.map(({ value, raw }) => Buffer.from(toBytes(value, raw)))));
}
