import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { type Args, Parser, ProtocolError } from "#server/redis/resp/parser.ts";
import { encode } from "../../../redis/wire.ts";

const LARGE = "x".repeat(20_000);
/** Pairs of a chunk size and the number of commands to take before the next chunk. */
const cuts = fc.array(fc.tuple(fc.oneof(fc.nat(5), fc.nat(40), fc.nat(9_000)), fc.nat(2)), {
  size: "medium",
});

function createParser(counts = { commands: 0 }): Parser {
  return new Parser({ refuseSize: () => new Error("too large"), hasRoom: () => true, counts });
}

function parse(text: string, steps: readonly (readonly [number, number])[]): unknown[] {
  const parser = createParser();
  const read = [];
  let rest = text;
  for (const [bytes, commands] of [...steps, [text.length, text.length] as const]) {
    parser.push(rest.slice(0, bytes));
    rest = rest.slice(bytes);
    for (let taken = 0; taken < commands && parser.peek(); taken++) {
      const next = parser.take();
      read.push(next instanceof Error ? next.message : next);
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
  parser.push("PING\r\nECHO a\r\nQUIT\r\n");
  const taken = [parser.take(), parser.take()] as Args[];
  for (const args of taken.toReversed()) parser.putBack(args);
  expect([parser.peek(), counts.commands]).toEqual([["PING"], 0]);
  expect([parser.take(), parser.take()]).toEqual(taken);
  expect([parser.drop(), parser.take(), counts.commands]).toEqual([["QUIT"], undefined, 2]);
});
