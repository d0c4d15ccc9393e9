/** Reads the fields of JSON objects as text, so that numbers keep all their digits. */
import { eachMember } from "#base/encoding/json-text.ts";
import { quote } from "../io/quote.ts";
import { WrongFile } from "./input-file.ts";
import type { JsonFile, JsonValue } from "./json-file.ts";

/** One object of the input that describes an entry. */
export interface JsonRecord {
  /** The JSON text of each field. */
  readonly fields: Map<string, string>;
  /** The elements of a large array in the field "members", whose text in `fields` is then `[]`. */
  readonly members?: Iterable<unknown>;
  /** Its offset in the file. */
  readonly at: number;
}

/** Keeps a large object of keys and values from being collected as one record. */
const FIELDS_MAX = 100_000;

/** `text` must be valid JSON. Throws WrongFile unless it is an object with unique names. */
export function readRecord(text: string, at: number): JsonRecord {
  if (!text.trimStart().startsWith("{")) throw notRecord(text.trim(), at);
  const record = { fields: new Map(), at };
  eachMember(text, (name, value) => addField(record, name, value));
  return record;
}

/** Like `readRecord`, for a value of any size. Unless `isSelected`, it may be a collection. */
export function recordOf(json: JsonFile, value: JsonValue, isSelected: boolean): JsonRecord {
  const { at } = value;
  if (value.children === undefined) return readRecord(json.text(value), at);
  if (json.isArray(value)) throw notRecord(JSON.stringify(json.outline(value)), at);
  if (value.children.length > FIELDS_MAX) {
    const advice = "to store each of its members as a key, use --format json.";
    throw new WrongFile(`this object has too many fields for an entry; ${advice}`, at);
  }
  const record = { fields: new Map(), at };
  let members: Iterable<unknown> | undefined;
  for (const field of json.children(value)) {
    const name = json.name(field);
    const isStreamed = name === "members" && !isSelected && field.children && json.isArray(field);
    if (isStreamed) members = json.children(field).map((it) => JSON.parse(json.text(it)));
    addField(record, name, isStreamed ? "[]" : json.text(field));
  }
  return { ...record, ...(members && { members }) };
}

/** The parsed value of a field; null if it is missing. */
export function fieldOf({ fields }: JsonRecord, name: string): unknown {
  const text = fields.get(name);
  return text === undefined ? null : JSON.parse(text);
}

function addField({ fields, at }: JsonRecord, name: string, value: string): void {
  if (fields.has(name)) {
    throw new WrongFile(`the field ${quote(name)} appears twice; keep only one.`, at);
  }
  fields.set(name, value);
}

function notRecord(text: string, at: number): WrongFile {
  return new WrongFile(`expected an object with "key" and "value", but found ${quote(text)}.`, at);
}
