/** Values on their way: bytes travel as base64 beside JSON. */
import type { Operation } from "./types.ts";

/** The fields of an answer that say what stands at a key. */
interface Standing {
  readonly value?: unknown;
  readonly base64?: unknown;
}

/** More arguments than this are too many for one call. */
const CHUNK = 8_192;

/** Whether it is a Uint8Array or Buffer, even of another realm (a frame, a test runner). */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === "Uint8Array";
}

/** The operation as nodes read it. */
export function sentOperation(operation: Operation): object {
  if (!("put" in operation) || !isBytes(operation.value)) return operation;
  const { value, ...others } = operation;
  return { ...others, base64: toBase64(value) };
}

/** The answer with its bytes, where it has some. */
export function withBytes<Answer extends Standing>(answer: Answer): Omit<Answer, "base64"> {
  const { base64, ...others } = answer;
  return typeof base64 === "string" ? { ...others, value: fromBase64(base64) } : others;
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
