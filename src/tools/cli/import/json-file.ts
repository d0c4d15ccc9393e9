/**
 * Finds the values of a JSON text of any size. A streaming parser checks the syntax and gives the
 * offsets, so each value can be read from the file exactly as it is written, with all its digits.
 */
import { Tokenizer, TokenParser, TokenType } from "@streamparser/json";
import { MAX_NESTING } from "#base/encoding/json-text.ts";
import { VALUE_BYTES_MAX } from "#base/encoding/value-bytes.ts";
import type { ByteFile, Range } from "./byte-file.ts";
import { type InputFile, WrongFile } from "./input-file.ts";
import { findSyntaxProblem } from "./json-syntax.ts";
import { emptyList, type List, type Scratch } from "./scratch.ts";

/** The range of a valid value, which may end with whitespace. */
export interface JsonValue {
  /** The offset of its name if it is a member of an object, or else `start`. */
  readonly at: number;
  start: number;
  end: number;
  /** Set for a large array or object, which is read piece by piece. */
  children?: List<JsonValue>;
}

/** A text up to this size is parsed whole. */
export const SMALL_BYTES_MAX = 64 * 1024;
/** Roughly the size of a `JsonValue` as JSON. */
const CHILD_BYTES = 48;
/** Keeps the parser's stack small. The exact limit of a value is checked later. */
const DEPTH_MAX = 2 * MAX_NESTING;
/** How many members of a large object `outline` keeps, at the top and below it. */
const OUTLINED_MEMBERS = { top: 100, nested: 16 };

/** The tokenizer skips a byte-order mark until it has read a literal, but JSON.parse does not. */
const PRELUDE = "null ";

/** An array or object whose end the parser has not reached. */
interface Open {
  readonly isArray: boolean;
  readonly children: List<JsonValue>;
  /** The child that is being parsed. */
  child: JsonValue | undefined;
}

export class JsonFile {
  readonly #text: ByteFile;
  readonly #scratch: Scratch;

  constructor({ text, scratch }: InputFile) {
    this.#text = text;
    this.#scratch = scratch;
  }

  /** Returns the only value in a range, or its syntax error. */
  parse(range: Range): JsonValue | WrongFile {
    const index = new Index(this.#scratch, range);
    const tokenizer = new Tokenizer({ stringBufferSize: SMALL_BYTES_MAX });
    // It only checks the grammar, so it is not given the tokens' values.
    const grammar = new TokenParser({ paths: [], keepStack: false });
    tokenizer.onToken = () => {};
    tokenizer.write(PRELUDE);
    tokenizer.onToken = ({ token, offset }) => {
      grammar.write({ token, value: "" });
      index.add(token, range.start + offset - PRELUDE.length);
    };
    let end = range.start;
    try {
      for (const bytes of this.#text.chunks(range)) {
        end += bytes.length;
        tokenizer.write(bytes);
      }
      tokenizer.end();
    } catch (error) {
      // Errors with a code are those of the disk.
      if (error instanceof WrongFile || "code" in (error as Error)) throw error;
      return this.#explain(index, Math.min(range.end, end + SMALL_BYTES_MAX));
    }
    return index.root() ?? this.#explain(index, range.end);
  }

  isArray({ start }: JsonValue): boolean {
    return this.#text.text({ start, end: start + 1 }) === "[";
  }

  /** The value's JSON text. */
  text(value: JsonValue): string {
    if (value.children && value.end - value.start > VALUE_BYTES_MAX) {
      const what = `this value is over ${VALUE_BYTES_MAX} bytes long, which no node accepts`;
      throw new WrongFile(`${what}; split it, or extract the entries with jq.`, value.at);
    }
    return this.#text.text(value).trimEnd();
  }

  /** The name of an object's member. */
  name({ at, start }: JsonValue): string {
    const withColon = this.#text.text({ start: at, end: start }).trimEnd();
    return JSON.parse(withColon.slice(0, -1));
  }

  /** The elements of an array, or the members of an object. */
  children(value: JsonValue): Generator<JsonValue> {
    const children = value.children ?? (this.#reparse(value).children as List<JsonValue>);
    return this.#scratch.items(children);
  }

  /**
   * The parsed value, if it is small. Of a large one, only enough to recognize a document: the
   * first element of an array, and the first members of an object, down to the fields of a record.
   */
  outline(value: JsonValue, depth = 0): unknown {
    if (value.end - value.start <= SMALL_BYTES_MAX) return JSON.parse(this.text(value));
    if (value.children === undefined) return "";
    const isArray = this.isArray(value);
    const most = depth === 0 ? OUTLINED_MEMBERS.top : OUTLINED_MEMBERS.nested;
    const first = this.children(value).take(depth > 2 ? 0 : isArray ? 1 : most);
    if (isArray) return Array.from(first, (child) => this.outline(child, depth + 1));
    return Object.fromEntries(first.map((it) => [this.name(it), this.outline(it, depth + 1)]));
  }

  #reparse(value: JsonValue): JsonValue {
    const parsed = this.parse(value);
    if (parsed instanceof WrongFile) throw parsed;
    return parsed;
  }

  #explain(index: Index, end: number): WrongFile {
    const { context, start } = index.resumption();
    const text = context + this.#text.text({ start, end });
    const { at, cause } = findSyntaxProblem(text);
    const offset = start + Buffer.byteLength(text.slice(0, at)) - context.length;
    return new WrongFile(`invalid JSON: ${cause}.`, offset);
  }
}

/** Turns the tokens of one value into the ranges of its parts. */
class Index {
  readonly #scratch: Scratch;
  readonly #range: Range;
  /** Its child is the whole value. */
  readonly #outside: Open = { isArray: true, children: emptyList(), child: undefined };
  readonly #open: Open[] = [];
  /** The last bracket or comma. */
  #lastToken: TokenType | undefined;
  #lastTokenEnd: number;

  constructor(scratch: Scratch, range: Range) {
    this.#scratch = scratch;
    this.#range = range;
    this.#lastTokenEnd = range.start;
  }

  add(token: TokenType, at: number): void {
    if (token === TokenType.COLON) return;
    const parent = this.#open.at(-1) ?? this.#outside;
    if (token === TokenType.COMMA) this.#endChild(parent, at);
    else if (token === TokenType.RIGHT_BRACE || token === TokenType.RIGHT_BRACKET) {
      this.#endChild(parent, at);
      this.#close(parent, at);
    } else {
      // A member's first token is its name, and its second starts its value.
      parent.child ??= { at, start: at, end: at };
      parent.child.start = at;
      const isArray = token === TokenType.LEFT_BRACKET;
      if (!isArray && token !== TokenType.LEFT_BRACE) return;
      if (this.#open.push({ isArray, children: emptyList(), child: undefined }) > DEPTH_MAX) {
        throw new WrongFile(`a value is nested more than ${MAX_NESTING} levels deep.`, at);
      }
    }
    this.#lastToken = token;
    this.#lastTokenEnd = at + 1;
  }

  /** Undefined if the value is missing or incomplete. */
  root(): JsonValue | undefined {
    const { child } = this.#outside;
    return child && this.#open.length === 0 ? { ...child, end: this.#range.end } : undefined;
  }

  /** A short JSON text that leaves a parser in the state that this one had at `start`. */
  resumption(): { context: string; start: number } {
    const open = this.#open.map(({ isArray }) => (isArray ? "[" : '{"":')).join("");
    const start = this.#lastTokenEnd;
    switch (this.#lastToken) {
      case undefined:
      case TokenType.LEFT_BRACKET:
        return { context: open, start };
      case TokenType.LEFT_BRACE:
        return { context: open.replace(/"":$/, ""), start };
      case TokenType.COMMA:
        return { context: `${open}[],`, start };
      default:
        return { context: `${open}[]`, start };
    }
  }

  #endChild(parent: Open, end: number): void {
    const { child } = parent;
    if (child === undefined) return;
    child.end = end;
    parent.child = undefined;
    this.#scratch.push(parent.children, child, CHILD_BYTES + (child.children?.tailBytes ?? 0));
  }

  #close({ children }: Open, end: number): void {
    this.#open.pop();
    const value = (this.#open.at(-1) ?? this.#outside).child as JsonValue;
    if (this.#open.length === 0 || end - value.start > SMALL_BYTES_MAX) value.children = children;
  }
}
