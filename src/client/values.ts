/** Encodes and decodes raw bytes, which the API carries in a `base64` field instead of `value`. */
import type { Bytes, Member, Operation } from "./types.ts";

/** The fields of a response that hold a key's value. */
interface ValueFields {
  readonly value?: unknown;
  readonly base64?: unknown;
}

/** Keeps each `String.fromCharCode` call within the runtime's limit on arguments. */
const CHUNK = 8_192;

/** Whether it is a Uint8Array or Buffer, even of another realm (a frame, a test runner). */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === "Uint8Array";
}

/** Converts an operation to the API's format. */
export function sentOperation(operation: Operation): object {
  if (!("put" in operation) || !isBytes(operation.value)) return operation;
  const { value, ...others } = operation;
  return { ...others, base64: toBase64(value) };
}

/** Replaces a `base64` field with its decoded bytes in `value`. */
export function withBytes<Answer extends ValueFields>(answer: Answer): Omit<Answer, "base64"> {
  const { base64, ...others } = answer;
  return typeof base64 === "string" ? { ...others, value: fromBase64(base64) } : others;
}

/** Decodes the bytes and the score of a member in the API's format. */
export function memberOf({ score, fields, ...others }: Record<string, unknown>): Member {
  const member = Object.entries(others).map(([name, json]) => [name, bytesOf(json)]);
  const scored = score === "inf" ? Infinity : score === "-inf" ? -Infinity : score;
  return {
    ...Object.fromEntries(member),
    ...(scored !== undefined && { score: scored }),
    ...(Array.isArray(fields) && { fields: fields.map(bytesOf) }),
  };
}

function bytesOf(json: unknown): Bytes {
  return typeof json === "string" ? json : fromBase64((json as { base64: string }).base64);
}

function toBase64(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += CHUNK) {
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK));
  }
  return btoa(text);
}

function fromBase64(base64: string): Uint8Array {
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}
