import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { createTextBytes, type TextBytes } from "#base/encoding/utf8.ts";
import { type ReceivedEntry, toEntry } from "#core/entries/formats/entry.ts";
import { storesNext } from "#server/redis/commands/table/table.ts";
import { type Args, Parser, ProtocolError } from "#server/redis/resp/parser.ts";
import { encode } from "../../../redis/wire.ts";

const LARGE = "x".repeat(20_000);
/** Pairs of a chunk size and the number of commands to take before the next chunk. */
const cuts = fc.array(fc.tuple(fc.oneof(fc.nat(5), fc.nat(40), fc.nat(9_000)), fc.nat(2)), {
  size: "medium",
});

function createParser(counts = { commands: 0 }, bytesMax = 0): Parser {
  const refuseSize = (bytes: number) => (bytes > bytesMax ? new Error("too large") : undefined);
  return new Parser({ refuseSize, hasRoom: () => true, storesNext, counts });
}

/** A buffer of its own, as from a socket. Its length becomes 0 when it is freed. */
function bytesOf(text: string): TextBytes {
  const bytes = createTextBytes(text.length);
  bytes.write(text, "latin1");
  return bytes;
}

/** Returns the arguments as strings, and lets the command succeed. */
function run(args: Args, parser: Parser): string[] {
  const words = args.map((arg, at) => args.large?.at(at)?.toString() ?? arg);
  args.large?.succeeded();
  parser.releaseValues();
  return words;
}

function parse(
  text: string,
  steps: readonly (readonly [number, number])[],
  parser = createParser(),
): unknown[] {
  const read = [];
  let rest = text;
  for (const [bytes, commands] of [...steps, [text.length, text.length] as const]) {
    parser.push(bytesOf(rest.slice(0, bytes)));
    rest = rest.slice(bytes);
    for (let taken = 0; taken < commands && parser.peek(); taken++) {
      const next = parser.take();
      read.push(next instanceof Error ? next.message : run(next as Args, parser));
      if (next instanceof ProtocolError) return read;
    }
  }
  return read;
}

test("commands are parsed correctly however the input is split", async () => {
  const word = fc.string({ unit: fc.constantFrom(..."\r\n*$1a\xff\0") });
  const command = fc.oneof(
    fc.array(word, { minLength: 1 }).map((words) => [encode(words), words]),
    fc.constant(['\r\nECHO "a b"\r\n', ["ECHO", "a b"]]),
    fc.constant([encode(["SET", LARGE, "a"]), "too large"]),
  );
  const property = fc.property(fc.array(command), cuts, (commands, steps) => {
    const text = commands.map(([sent]) => sent).join("");
    expect(parse(text, steps)).toEqual(commands.map(([, read]) => read));
  });
  await fc.assert(property, { numRuns: 300 });
});

test("invalid input gives the same result byte by byte as in one chunk", async () => {
  const unit = fc.constantFrom("*1", "*1\r\n", "$1", "\r\n", ...'\r\n*$0-a "');
  const property = fc.property(fc.string({ unit }), (text) => {
    const byteByByte = Array.from(text, () => [1, 1] as const);
    expect(parse(text, byteByByte)).toEqual(parse(text, []));
  });
  await fc.assert(property, { numRuns: 5_000, examples: [["*1\ra$1\r\na\r\n"]] });
});

test("an unterminated line is not buffered forever", () => {
  expect(parse(LARGE.repeat(4), [])).toEqual(["ERR Protocol error: too big inline request"]);
});

test("a command counts once however often it is put back, and a dropped one never", () => {
  const counts = { commands: 0 };
  const parser = createParser(counts);
  parser.push(bytesOf("PING\r\nECHO a\r\nQUIT\r\n"));
  const taken = [parser.take(), parser.take()] as Args[];
  for (const args of taken.toReversed()) parser.putBack(args);
  expect([parser.peek(), counts.commands]).toEqual([["PING"], 0]);
  expect([parser.take(), parser.take()]).toEqual(taken);
  expect([parser.drop(), parser.take(), counts.commands]).toEqual([["QUIT"], undefined, 2]);
});

test("large values are parsed correctly however the input is split", async () => {
  const word = fc
    .tuple(fc.constantFrom(1, 300, 9_000, 16_384, 16_385, 40_000), fc.nat())
    .map(([length, seed]) => "".padEnd(length, `${seed}\r\n$\xff`));
  const name = fc.constantFrom("SET", "mset", "SetEx", "RPUSH");
  const command = fc.tuple(name, fc.array(word, { maxLength: 5 })).map((words) => words.flat());
  const size = fc.oneof(fc.nat(3), fc.nat(9_000), fc.nat(20_000), fc.nat(150_000));
  const reads = fc.array(fc.tuple(size, fc.nat(2)), { size: "medium" });
  const bytesMax = 90_000;
  const property = fc.property(fc.array(command), reads, (commands, steps) => {
    const parser = createParser(undefined, bytesMax);
    const text = commands.map((words) => encode(words)).join("");
    const expected = commands.map((it) => (it.join("").length > bytesMax ? "too large" : it));
    expect(parse(text, steps, parser)).toEqual(expected);
    expect([parser.heldBytes, parser.parsedBytes]).toEqual([0, text.length]);
  });
  await fc.assert(property, { numRuns: 200 });
});

test("only the values that a command's row names stay undecoded", () => {
  const undecoded = (...words: string[]) => {
    const parser = createParser(undefined, Infinity);
    parser.push(bytesOf(encode(words)));
    const args = parser.take() as Args;
    return words.flatMap((_, at) => (args.large?.at(at) === undefined ? [] : at));
  };
  expect(undecoded("SET", LARGE, LARGE, "IFEQ", LARGE)).toEqual([2]);
  expect(undecoded("setex", "k", "10", LARGE)).toEqual([3]);
  expect(undecoded("MSET", LARGE, LARGE, "k", "small", LARGE, LARGE)).toEqual([2, 6]);
  expect(undecoded("APPEND", "k", LARGE)).toEqual([]);
});

test("a buffer is freed when the last of its readers is done", () => {
  const parser = createParser(undefined, Infinity);
  const bytes = bytesOf(encode(["SET", "a", LARGE]) + encode(["SET", "b", LARGE]));
  parser.push(bytes);
  const [first, second] = [parser.take(), parser.take()] as [Args, Args];
  const entry = toEntry({ key: "b", value: second.large?.at(2), type: "string" }, 1, 1);
  run(first, parser);
  run(second, parser);
  expect(entry.value).toBe(LARGE);
  expect(bytes.length).toBeGreaterThan(0);
  (entry as ReceivedEntry).received.release();
  expect(bytes.length).toBe(0);
  expect(() => entry.value).toThrow("after their last reader");
});

test("an incomplete value counts as held, and is freed with the input", () => {
  const parser = createParser(undefined, Infinity);
  const bytes = bytesOf(encode(["MSET", "a", LARGE, "b", LARGE]).slice(0, -100));
  parser.push(bytes);
  expect(parser.peek()).toBeUndefined();
  expect(parser.heldBytes).toBeGreaterThanOrEqual(bytes.length);
  parser.discard();
  expect([parser.heldBytes, bytes.length]).toEqual([0, 0]);
});
