/** Commands on the bits of a string. They check their arguments in the same order as Redis 7.4. */

import { madeProgress } from "#base/work/progress.ts";
import { checkValueBytes, valueTooLarge } from "#core/contracts/requests/transaction.ts";
import { bytesOfItem, StringValue } from "#core/engine/types/strings.ts";
import type { View } from "#core/engine/view.ts";
import { isCollection, sliceOf } from "#core/entries/formats/value.ts";
import { RefusalWithSentence, syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, fail, integer, nil, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import {
  type BitRange,
  bitAt,
  combine,
  countBits,
  findBit,
  flipped,
  OPERATORS,
  readBits,
} from "../../values/bitmap.ts";
import { toInteger, toKey } from "../toolkit/arguments.ts";
import { edits, needsWrite, stores } from "../toolkit/events.ts";
import { inGroup, readString, reads, writes } from "../toolkit/shapes.ts";

const BAD_OFFSET = "bit offset is not an integer or out of range";
const BAD_TYPE =
  "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but " +
  "i64 is.";

export const BITMAPS = inGroup("bitmap", {
  getbit: {
    summary: "Returns one bit of a value.",
    syntax: "key offset",
    since: "2.2.0",
    fast: true,
    ...reads(3, ([, name, at], session, view) => {
      const offset = toOffset(at);
      return integer(bitAt(readString(name, session, view) ?? "", offset));
    }),
  },
  setbit: {
    summary: "Stores one bit and returns the one it replaces.",
    syntax: "key offset value",
    since: "2.2.0",
    ...writes(4, edits("$ setbit"), ([, name, at, bit], session, view) => {
      const start = toOffset(at);
      if (bit !== "0" && bit !== "1") fail("bit is not an integer or out of range");
      const field: Field = { verb: "SET", start, width: 1, operand: BigInt(bit) };
      return runFields(name, [field], session, view)[0] as Reply;
    }),
  },
  bitcount: {
    summary: "Counts the bits that are 1.",
    syntax: "key [start end [BYTE | BIT]]",
    since: "2.6.0",
    ...reads(-2, bitCount),
  },
  bitpos: {
    summary: "Returns the offset of the first 0 or 1.",
    syntax: "key bit [start [end [BYTE | BIT]]]",
    since: "2.8.7",
    ...reads(-3, bitPosition),
  },
  bitop: {
    summary: "Stores the AND, OR, XOR or NOT of values.",
    syntax: "operation destination key [key ...]",
    since: "2.6.0",
    keyFlags: ["OW update", "RO access"],
    ...writes(-4, stores("$ set"), bitOperation, { keys: [2, -1, 1] }),
  },
  bitfield: {
    summary: "Reads and changes integers within a value.",
    syntax:
      "key [<GET encoding offset | SET encoding offset value " +
      "| INCRBY encoding offset increment | OVERFLOW mode> [operation ...]]",
    since: "3.2.0",
    keyFlags: (args) => [onlyGets(args) ? "RO access" : "RW access update"],
    ...writes(-2, edits("$ setbit"), (args, session, view) =>
      array(runFields(args[1], toFields(args), session, view)),
    ),
  },
  bitfield_ro: {
    summary: "Reads integers in a value.",
    syntax: "key [GET encoding offset [GET encoding offset ...]]",
    since: "6.0.0",
    fast: true,
    ...reads(-2, (args, session, view) => {
      const fields = toFields(args);
      if (endOfWrites(fields) === 0) return array(runFields(args[1], fields, session, view));
      fail("BITFIELD_RO only supports the GET subcommand");
    }),
  },
});

function toOffset(arg: string | undefined, unitBits = 1): number {
  const offset = toInteger(arg, `ERR ${BAD_OFFSET}`) * unitBits;
  if (offset < 0 || offset >= 2 ** 32) fail(BAD_OFFSET);
  return offset;
}

/**
 * Parses `[start [end [BYTE | BIT]]]` into a function that returns the bit range for a string of
 * the given length, or undefined if the range is empty.
 */
function toRange([first = "0", last = "-1", unit = "BYTE"]: Args) {
  const from = toInteger(first);
  if (!/^(bit|byte)$/i.test(unit)) throw syntaxError();
  const to = toInteger(last);
  const unitBits = /^bit$/i.test(unit) ? 1 : 8;
  return (length: number): BitRange | undefined => {
    const bitOf = (index: number) => Math.max(0, unitBits * index + (index < 0 ? 8 * length : 0));
    const [start, end] = [bitOf(from), Math.min(8 * length, bitOf(to) + unitBits)];
    return start < end ? [start, end] : undefined;
  };
}

function bitCount([, name, ...words]: Args, session: Session, view: View): Reply {
  if (words.length === 1 || words.length > 3) throw syntaxError();
  const [first = 0, last = -1] = words.slice(0, 2).map((word) => toInteger(word));
  const rangeIn = toRange(words);
  const bytes = readString(name, session, view) ?? "";
  const range = last < first && first < 0 ? undefined : rangeIn(bytes.length);
  return integer(range ? countBits(bytes, range, view.work) : 0);
}

function bitPosition([, name, wanted, ...words]: Args, session: Session, view: View): Reply {
  const bit = toInteger(wanted);
  if (bit !== 0 && bit !== 1) fail("The bit argument must be 1 or 0.");
  if (words.length > 3) throw syntaxError();
  const rangeIn = toRange(words);
  const bytes = readString(name, session, view);
  if (bytes === undefined) return integer(bit === 0 ? 0 : -1);
  const range = rangeIn(bytes.length);
  if (range === undefined) return integer(-1);
  // A range without an end includes the zeros after the string.
  return integer(
    findBit(bytes, range, bit, view.work) ?? (bit === 0 && words.length < 2 ? range[1] : -1),
  );
}

function bitOperation([, word = "", target, ...names]: Args, session: Session, view: View): Reply {
  const operator = OPERATORS.find((each) => each === word.toUpperCase());
  if (operator === undefined) throw syntaxError();
  if (operator === "NOT" && names.length > 1) {
    fail("BITOP NOT must be called with a single source key.");
  }
  const sources = names.map((name) => readString(name, session, view) ?? "");
  const length = sources.reduce((longest, bytes) => Math.max(longest, bytes.length), 0);
  checkValueBytes(length, session.server.maxValueBytes);
  const result = combine(operator, sources, length, view.work);
  const key = toKey(target, session);
  if (length === 0) {
    if (view.has(key)) view.delete(key);
  } else if (needsWrite(view, "$ set") || !isStoredWithoutTtl(key, result, view)) {
    view.put(key, { value: result.toString("latin1"), type: "string" });
  }
  return integer(length);
}

function isStoredWithoutTtl(key: string, bytes: Buffer, view: View): boolean {
  const item = view.live(view.header(key));
  if (item === undefined || item.expiresAtMs !== undefined || isCollection(item.type)) return false;
  const old = bytesOfItem(view, item);
  return old.length === bytes.length && sliceOf(old, 0, old.length) === bytes.toString("latin1");
}

/** One subcommand of BITFIELD. */
interface Field {
  readonly verb: "GET" | "SET" | "INCRBY";
  readonly start: number;
  readonly width: number;
  readonly operand: bigint;
  readonly isSigned?: boolean;
  readonly overflow?: string;
}

function toFields(args: Args): Field[] {
  const fields: Field[] = [];
  let overflow = "WRAP";
  let at = 2;
  const next = () => args[at++] ?? "";
  while (at < args.length) {
    madeProgress();
    const verb = next().toUpperCase();
    if (verb === "OVERFLOW" && at < args.length) {
      overflow = next().toUpperCase();
      if (["WRAP", "SAT", "FAIL"].includes(overflow)) continue;
      fail("Invalid OVERFLOW type specified");
    }
    const type = next();
    const offset = next();
    const operand = verb === "GET" ? "0" : next();
    if (at > args.length || (verb !== "GET" && verb !== "SET" && verb !== "INCRBY"))
      throw syntaxError();
    const isSigned = type[0] === "i";
    const width = Number(type.slice(1));
    if (!/^[iu][1-9]\d?$/.test(type) || width > (isSigned ? 64 : 63))
      throw new ReplyError(BAD_TYPE);
    const start = offset[0] === "#" ? toOffset(offset.slice(1), width) : toOffset(offset);
    toInteger(operand);
    fields.push({ verb, start, width, operand: BigInt(operand), isSigned, overflow });
  }
  return fields;
}

function endOfWrites(fields: readonly Field[]): number {
  return fields.reduce(
    (end, { verb, start, width }) => Math.max(end, verb === "GET" ? 0 : start + width),
    0,
  );
}

function runFields(
  name: string | undefined,
  fields: readonly Field[],
  session: Session,
  view: View,
): Reply[] {
  const key = toKey(name, session);
  const length = Math.ceil(endOfWrites(fields) / 8);
  const read = length > 0 ? undefined : readString(name, session, view);
  const string = new StringValue(view, key, read);
  const { maxValueBytes } = session.server;
  if (length > maxValueBytes)
    throw new RefusalWithSentence(BAD_OFFSET, valueTooLarge(length, maxValueBytes));
  // The string grows even if no bit changes.
  if (length > string.bytes.length) string.write(length, "");
  return fields.map((field) => {
    madeProgress();
    const { verb, start, width, isSigned } = field;
    const bits = readBits(string.bytes, [start, start + width]);
    const old = isSigned ? BigInt.asIntN(width, bits) : bits;
    const value = verb === "GET" ? old : updated(old, field);
    if (value === undefined) return nil(session.protocol);
    if (value !== old) {
      const mask = BigInt.asUintN(width, value ^ old);
      string.write(start >>> 3, flipped(string.bytes, [start, start + width], mask));
    }
    return `:${verb === "SET" ? old : value}\r\n`;
  });
}

/** Returns the field's new value, or undefined if it overflows under OVERFLOW FAIL. */
function updated(old: bigint, { verb, width, operand, isSigned, overflow }: Field) {
  const wrap = isSigned ? BigInt.asIntN : BigInt.asUintN;
  // Redis treats a negative value in an unsigned field as an overflow, not an underflow.
  const exact = verb === "SET" ? wrap(64, operand) : old + operand;
  const wrapped = wrap(width, exact);
  if (wrapped === exact || overflow === "WRAP") return wrapped;
  if (overflow === "FAIL") return undefined;
  const max = (1n << BigInt(isSigned ? width - 1 : width)) - 1n;
  return exact > max ? max : wrap(width, max + 1n);
}

/** Whether a BITFIELD has no operation that writes. Unlike `toFields`, it never throws. */
function onlyGets(args: Args): boolean {
  let at = 2;
  while (/^(get|overflow)$/i.test(args[at] ?? "")) at += args[at]?.length === 3 ? 3 : 2;
  return at === args.length;
}
