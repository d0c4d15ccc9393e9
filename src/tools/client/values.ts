/**
 * Values in the API's format. Raw bytes travel in a `base64` field instead of `value`. What
 * `JSON.stringify` would silently lose, such as NaN or a Map, is refused; `toJSON`, undefined
 * properties and class instances work as usual.
 */
import { invalid, KvnodeError } from "./errors.ts";
import type { Bytes, Member, Operation } from "./types.ts";

/** The fields of a response that hold a key's value. */
interface ValueFields {
  readonly value?: unknown;
  readonly base64?: unknown;
}

/** Keeps each `String.fromCharCode` call within the runtime's limit on arguments. */
const CHUNK = 8_192;

/** Whether the value is a Uint8Array or Buffer, even of another realm (a frame, a test runner). */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === "Uint8Array";
}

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

export function toBase64(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += CHUNK) {
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK));
  }
  return btoa(text);
}

function fromBase64(base64: string): Uint8Array {
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

/** An object or array that is being serialized, and its name in its parent. */
interface Step {
  readonly holder: object;
  readonly name: string;
}

const TO_PLAIN = "convert it to a plain object, array or string first";
const TO_BYTES = "pass bytes as a Uint8Array that is the whole value of a put, or as base64 text";

/** Built-in types that may have visible properties, but keep their content elsewhere. */
const OPAQUE = /^(?:(?:Weak)?(?:Map|Set)|Promise|Error|RegExp|Arguments|Blob|File|Date)$/;

/** The JSON text of a request. Throws `invalid_request` for a value that JSON would lose. */
export function bodyOf(request: object): string {
  const path: Step[] = [];
  function check(this: object, name: string, value: unknown): unknown {
    while (path.length > 0 && path.at(-1)?.holder !== this) path.pop();
    const loss = lossOf(value, this, name);
    if (loss !== undefined) throw invalid(`${placeOf(path, name)} ${loss}.`);
    if (typeof value === "object" && value !== null) path.push({ holder: value, name });
    return value;
  }
  try {
    return JSON.stringify(request, check);
  } catch (error) {
    if (error instanceof KvnodeError) throw error;
    // A cycle, too much nesting, or a getter or toJSON that throws.
    const [reason] = String(error instanceof Error ? error.message : error).split("\n");
    throw invalid(`The value can't be sent as JSON (${reason}); ${TO_PLAIN}.`);
  }
}

/** Why JSON would lose `value`, which is `holder[name]` after `toJSON`; undefined if it is kept. */
function lossOf(value: unknown, holder: object, name: string): string | undefined {
  switch (typeof value) {
    case "number":
      return Number.isFinite(value) ? undefined : lost(String(value), "use a finite number");
    case "bigint":
      return lost("a BigInt", "convert it to a string or a number first");
    case "function":
    case "symbol":
      return lost(`a ${typeof value}`, "leave it out");
    case "undefined":
      return Array.isArray(holder) ? lost("undefined or missing", "use null in arrays") : undefined;
    case "object":
      if (value !== null) return lossOfObject(value);
      return typeOf(Reflect.get(holder, name)) === "Date"
        ? lost("an invalid Date", "use a valid one, or null")
        : undefined;
    default:
      return undefined;
  }
}

function lossOfObject(value: object): string | undefined {
  if (Array.isArray(value)) {
    // `Object.keys` lists indexes before named properties, so only the last key needs checking.
    return /^\d*$/.test(Object.keys(value).at(-1) ?? "")
      ? undefined
      : lost("an array with named properties", "copy its elements with [...array]");
  }
  const type = typeOf(value);
  if (type === "Number") return lossOf(Number(value), value, "");
  if (type === "String" || type === "Boolean") return undefined;
  if (ArrayBuffer.isView(value) || type.endsWith("ArrayBuffer")) {
    return lost(`of type ${type}`, TO_BYTES);
  }
  if (OPAQUE.test(type) || value instanceof Error) return lost(`of type ${type}`, TO_PLAIN);
  if (isPlain(value) && type === "Object") {
    const symbols = Object.getOwnPropertySymbols(value);
    return symbols.some((symbol) => Object.prototype.propertyIsEnumerable.call(value, symbol))
      ? lost("an object with symbols as keys", "use strings as keys")
      : undefined;
  }
  if (Object.keys(value).length > 0 || (type === "Object" && !hidesState(value))) return undefined;
  return lost(`of type ${type === "Object" ? value.constructor?.name : type}`, TO_PLAIN);
}

/** Unlike `instanceof`, this also recognizes objects of other realms (frames, test runners). */
function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function isPlain(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Whether an object without own properties has getters, inherited values or private fields. */
function hidesState(value: object): boolean {
  for (let at = value; !isPlain(at);) {
    at = Object.getPrototypeOf(at);
    const members = Object.values(Object.getOwnPropertyDescriptors(at));
    const isState = ({ get, enumerable, value }: PropertyDescriptor) =>
      get !== undefined || (enumerable === true && typeof value !== "function");
    if (members.some(isState) || String(at.constructor).includes("this.#")) return true;
  }
  return false;
}

function lost(what: string, advice: string): string {
  return `is ${what}, which JSON can't represent; ${advice}`;
}

/**
 * Returns a path such as `do[2].value.price`. For a single-key call, the batch prefix is omitted.
 */
function placeOf(path: readonly Step[], last: string): string {
  const names = [...path.slice(1).map(({ name }) => name), last];
  const isOnlyOperation = names[0] === "do" && (path[1]?.holder as unknown[])?.length === 1;
  const shown = names.slice(isOnlyOperation && names.length > 2 ? 2 : 0);
  return shown
    .map((name, at) => (/^\d+$/.test(name) ? `[${name}]` : at === 0 ? name : `.${name}`))
    .join("");
}
