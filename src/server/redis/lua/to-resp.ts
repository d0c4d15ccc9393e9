/** Converts the result of a script to RESP, by Redis's rules. */
import { TYPE } from "./abi.ts";
import { trimLineBreaks } from "./from-resp.ts";
import type { Machine } from "./machine.ts";
import { numberText } from "./number-text.ts";
import type { LuaTables } from "./tables.ts";

/** The deepest nesting of a reply. A cyclic table reaches it. */
const MAX_DEPTH = 1000;
const TOO_DEEP = new Error("reached lua stack limit");

/** The memory that one piece of a concatenated string takes, besides its text. */
export const REPLY_PIECE_BYTES = 64;

/** Returns an error reply that cannot break the framing, whatever the message contains. */
export function scriptErrorReply(message: string): string {
  return `${oneLine(trimLineBreaks(`-${untilZero(message)}`))}\r\n`;
}

/** Redis handles status and error messages as C strings. */
export function untilZero(text: string): string {
  const zero = text.indexOf("\0");
  return zero < 0 ? text : text.slice(0, zero);
}

function oneLine(text: string): string {
  if (!text.includes("\r") && !text.includes("\n")) return text;
  // `replace` would take seconds for millions of line breaks.
  const bytes = Buffer.from(text, "latin1");
  for (let i = 0; i < bytes.length; i++) if (bytes[i] === 10 || bytes[i] === 13) bytes[i] = 32;
  return bytes.toString("latin1");
}

export class ReplyEncoder {
  readonly #machine: Machine;
  readonly #tables: LuaTables;
  #resp3 = false;
  #hasBooleans = false;
  #bytes = 0;
  #elements = 0;

  constructor(machine: Machine, tables: LuaTables) {
    this.#machine = machine;
    this.#tables = tables;
  }

  /**
   * Encodes the value in a cell for a client of this protocol. The protocol that the script chose
   * affects only booleans. The reply's size is limited, because one table may occur in it many
   * times.
   */
  encode(cell: number, protocol: 2 | 3, scriptProtocol: 2 | 3): string {
    this.#resp3 = protocol === 3;
    this.#hasBooleans = scriptProtocol === 3;
    this.#bytes = 0;
    this.#elements = 0;
    try {
      return this.#value(cell, 0);
    } catch (error) {
      if (error !== TOO_DEEP) throw error;
      return scriptErrorReply(`ERR ${TOO_DEEP.message}`);
    }
  }

  #value(cell: number, depth: number): string {
    const machine = this.#machine;
    this.#spend(REPLY_PIECE_BYTES);
    if (++this.#elements % 64 === 0) machine.checkDeadline();
    switch (machine.typeAt(cell)) {
      case TYPE.number:
        return `:${integerOf(machine.double(cell))}\r\n`;
      case TYPE.string:
        return bulk(this.#string(cell));
      case TYPE.table:
        return this.#table(machine.int(cell), depth + 1);
      case TYPE.boolean: {
        const value = machine.int(cell) !== 0;
        if (this.#hasBooleans && this.#resp3) return value ? "#t\r\n" : "#f\r\n";
        if (value) return ":1\r\n";
        if (this.#hasBooleans) return ":0\r\n";
      }
    }
    return this.#resp3 ? "_\r\n" : "$-1\r\n";
  }

  #table(table: number, depth: number): string {
    if (depth > MAX_DEPTH) throw TOO_DEEP;
    const tables = this.#tables;
    const typed = tables.hasFields(table) ? this.#typed(table, depth) : undefined;
    if (typed !== undefined) return typed;
    let elements = "";
    for (let count = 0; ; count++) {
      const cell = tables.element(table, count + 1);
      if (this.#machine.typeAt(cell) === TYPE.nil) return `*${count}\r\n${elements}`;
      elements += this.#value(cell, depth);
    }
  }

  /** Encodes a table such as `{ok = "…"}`. The order of the checks is Redis's. */
  #typed(table: number, depth: number): string | undefined {
    const machine = this.#machine;
    const tables = this.#tables;
    const error = tables.field(table, "err", TYPE.string);
    if (error !== 0) return scriptErrorReply(this.#string(error));
    const status = tables.field(table, "ok", TYPE.string);
    if (status !== 0) return `+${oneLine(untilZero(this.#string(status)))}\r\n`;
    const double = tables.field(table, "double", TYPE.number);
    if (double !== 0) return this.#scalar(",", numberText(machine.double(double)));
    const big = tables.field(table, "big_number", TYPE.string);
    if (big !== 0) return this.#scalar("(", oneLine(this.#string(big)));
    const verbatim = tables.field(table, "verbatim_string", TYPE.table);
    const text = verbatim === 0 ? undefined : this.#verbatim(machine.int(verbatim));
    if (text !== undefined) return text;
    const map = tables.field(table, "map", TYPE.table);
    if (map !== 0) return this.#pairs(machine.int(map), "%", depth);
    const set = tables.field(table, "set", TYPE.table);
    return set === 0 ? undefined : this.#pairs(machine.int(set), "~", depth);
  }

  #scalar(kind: string, text: string): string {
    return this.#resp3 ? `${kind}${text}\r\n` : bulk(text);
  }

  #verbatim(table: number): string | undefined {
    const format = this.#tables.field(table, "format", TYPE.string);
    const string = this.#tables.field(table, "string", TYPE.string);
    if (format === 0 || string === 0) return undefined;
    const text = this.#string(string);
    if (!this.#resp3) return bulk(text);
    const letters = untilZero(this.#string(format)).slice(0, 3).padEnd(3);
    return `=${text.length + 4}\r\n${letters}:${text}\r\n`;
  }

  #pairs(table: number, kind: "%" | "~", depth: number): string {
    let count = 0;
    let elements = "";
    // Check the deadline, because a table whose entries were removed is slow to visit, although it
    // has no elements.
    this.#machine.checkDeadline();
    this.#tables.forEach(table, (key, value) => {
      count++;
      elements += this.#value(key, depth);
      if (kind === "%") elements += this.#value(value, depth);
    });
    if (this.#resp3) return `${kind}${count}\r\n${elements}`;
    return `*${kind === "%" ? 2 * count : count}\r\n${elements}`;
  }

  #string(cell: number): string {
    const text = this.#machine.stringAt(cell);
    this.#spend(text.length);
    return text;
  }

  #spend(bytes: number): void {
    this.#bytes += bytes;
    this.#machine.checkSize(this.#bytes);
  }
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

/** Truncates like C on x86-64, where whatever does not fit becomes the lowest integer. */
function integerOf(value: number): number | bigint {
  const whole = Math.trunc(value);
  if (Number.isSafeInteger(whole)) return whole;
  return Math.abs(whole) < 2 ** 63 ? BigInt(whole) : -(2n ** 63n);
}
