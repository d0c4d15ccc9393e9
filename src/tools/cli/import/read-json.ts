/** Reads JSON and JSON Lines as entries. Each value keeps the exact text it has in the file. */
import { isObject, tryParse } from "#base/encoding/json-text.ts";
import type { Range } from "./byte-file.ts";
import { type InputFile, selectsColumns, WrongFile } from "./input-file.ts";
import { isDumped, isRecord, type JsonDocument, recognizeDocument } from "./json-documents.ts";
import { JsonFile, type JsonValue, SMALL_BYTES_MAX } from "./json-file.ts";
import { readRecord, recordOf } from "./json-record.ts";
import { RecordEntries } from "./record-entries.ts";

const PEEK_BYTES = 64;

/** Without a format, the content decides between JSON and JSON Lines. */
export function readJson(file: InputFile, format: "json" | "jsonl" | undefined): void {
  new JsonReader(file).read(format);
}

/** The first character of a range that is not whitespace; empty if there is none. */
export function firstCharacter({ text }: InputFile, range: Range): string {
  for (let { start } = range; start < range.end; start += PEEK_BYTES) {
    const end = Math.min(range.end, start + PEEK_BYTES);
    const [character] = text.text({ start, end }).trimStart();
    if (character !== undefined) return character;
  }
  return "";
}

class JsonReader {
  readonly #file: InputFile;
  readonly #json: JsonFile;
  readonly #records: RecordEntries;
  readonly #whole: Range;

  constructor(file: InputFile) {
    this.#file = file;
    this.#json = new JsonFile(file);
    this.#records = new RecordEntries(file);
    this.#whole = { start: file.start, end: file.text.size };
  }

  read(format: "json" | "jsonl" | undefined): void {
    const mayBeLines = format === undefined && !this.#file.options.plainObject;
    if (format === "jsonl" || (mayBeLines && this.#hasObjectLines())) this.#readLines();
    else this.#readDocument(mayBeLines);
    this.#records.end();
  }

  /** An array of records, an object of keys and values, or a response that wraps records. */
  #readDocument(mayBeLine: boolean): void {
    const json = this.#json;
    const root = json.parse(this.#whole);
    if (root instanceof WrongFile) {
      if (!this.#hasObjectLines()) throw root;
      throw new WrongFile("this looks like JSON Lines; use --format jsonl.");
    }
    if (json.isArray(root)) this.#addRecords(root);
    else this.#readObject(root, mayBeLine);
  }

  #readObject(root: JsonValue, mayBeLine: boolean): void {
    const json = this.#json;
    const { options, entries } = this.#file;
    const object = json.outline(root);
    if (!isObject(object)) {
      throw new WrongFile("expected an object, or an array of objects with key and value.");
    }
    const { keyColumn, plainObject } = options;
    const isEntry =
      keyColumn === undefined
        ? isRecord(object) || "functionLibrary" in object
        : keyColumn in object;
    const document = plainObject ? undefined : recognizeDocument(object);
    if (mayBeLine && isEntry && this.#filledLines().drop(1).next().done) {
      this.#records.add(this.#recordOf(root));
    } else if (document !== undefined) {
      this.#addDocument(document, root);
    } else if (selectsColumns(options)) {
      throw new WrongFile(
        "the column options need an array of objects, but this is one object; put [ ] around it, " +
          "or extract the array with jq.",
      );
    } else {
      for (const member of json.children(root)) {
        entries.add({ key: json.name(member), value: json.text(member), at: member.at });
      }
    }
  }

  /** One record on each line, or one response that wraps records. */
  #readLines(): void {
    for (const line of this.#filledLines()) {
      // Most lines are small records, which JSON.parse checks much faster.
      const text = line.end - line.start <= SMALL_BYTES_MAX ? this.#file.text.text(line) : "";
      const parsed = tryParse(text);
      if (isObject(parsed) && this.#documentOfLine(parsed) === undefined) {
        this.#records.add(readRecord(text, line.start));
      } else {
        this.#readLine(line);
      }
    }
  }

  #readLine(line: Range): void {
    const json = this.#json;
    const value = json.parse(line);
    if (value instanceof WrongFile && json.parse(this.#whole) instanceof WrongFile) throw value;
    if (value instanceof WrongFile || json.isArray(value)) {
      const advice = "for a single JSON document use --format json.";
      throw new WrongFile(`expected one object on each line; ${advice}`, line.start);
    }
    this.#addDocument(this.#documentOfLine(json.outline(value)) ?? { kind: "record" }, value);
  }

  #documentOfLine(value: unknown): JsonDocument | undefined {
    const keyField = this.#file.options.keyColumn ?? "key";
    return isObject(value) && !(keyField in value) ? recognizeDocument(value) : undefined;
  }

  /** Whether the first line is a whole object, and the next one starts another. */
  #hasObjectLines(): boolean {
    const [first, second] = this.#filledLines();
    if (first === undefined || second === undefined) return false;
    const startsObject = (line: Range) => firstCharacter(this.#file, line) === "{";
    return [first, second].every(startsObject) && !(this.#json.parse(first) instanceof WrongFile);
  }

  #filledLines() {
    const { text, start } = this.#file;
    return text.lines(start).filter((line) => firstCharacter(this.#file, line) !== "");
  }

  #addDocument(document: JsonDocument, value: JsonValue): void {
    const json = this.#json;
    switch (document.kind) {
      case "refused":
        throw new WrongFile(document.problem, value.at);
      case "record":
        this.#records.add(this.#recordOf(value));
        return;
      case "dump":
        this.#file.notes.add("Read as the response of /dump.");
        for (const member of json.children(value)) {
          // Only the first members of a large object were seen when it was recognized.
          if (!isDumped(json.outline(member))) {
            const what = "this member is not an entry of /dump like those before it";
            throw new WrongFile(`${what}; use --plain-object to store each as a key.`, member.at);
          }
          const record = this.#recordOf(member);
          record.fields.set("key", JSON.stringify(json.name(member)));
          this.#records.add(record);
        }
        return;
      case "list":
        for (const member of json.children(value)) {
          if (json.name(member) === document.field && json.isArray(member))
            this.#addRecords(member);
        }
    }
  }

  #addRecords(array: JsonValue): void {
    for (const element of this.#json.children(array)) this.#records.add(this.#recordOf(element));
  }

  #recordOf(value: JsonValue) {
    return recordOf(this.#json, value, selectsColumns(this.#file.options));
  }
}
