/** The members of a JSON object as text, so that numbers keep all their digits. */
import { eachMember } from "../../base/json-text.ts";
import { wrongFile } from "../transfer/entry-rows.ts";
import type { InputFile } from "./input-file.ts";
import { quote } from "./quote.ts";

/** One object of the input that describes an entry. */
export interface JsonRecord {
  /** The JSON text of each field. */
  readonly fields: ReadonlyMap<string, string>;
  readonly line: number;
}

/** `text` must be valid JSON. Throws CommandError unless it is an object with unique names. */
export function readRecord(file: InputFile, text: string, line: number): JsonRecord {
  if (!text.trimStart().startsWith("{")) {
    const what = `expected an object with "key" and "value", but found ${quote(text.trim())}.`;
    throw wrongFile(file.name, what, line);
  }
  const fields = new Map<string, string>();
  eachMember(text, (name, value) => {
    if (fields.has(name)) {
      throw wrongFile(file.name, `the field ${quote(name)} appears twice; keep only one.`, line);
    }
    fields.set(name, value);
  });
  return { fields, line };
}

/** The parsed value of a field; null if it is missing. */
export function fieldOf({ fields }: JsonRecord, name: string): unknown {
  return JSON.parse(fields.get(name) ?? "null");
}
