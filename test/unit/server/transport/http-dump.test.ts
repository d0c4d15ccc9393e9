import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { DumpReader } from "#server/transport/http-dump.ts";

test("a dump gives the same entries wherever it is cut into pieces", async () => {
  const text = fc.string({ unit: fc.constantFrom(...'a"\\,{}[]:é😀') });
  const dumps = fc.uniqueArray(fc.tuple(text, fc.oneof(text, fc.jsonValue())), {
    selector: ([key]) => key,
  });
  const property = fc.property(dumps, fc.integer({ min: 1, max: 60 }), (pairs, pieceBytes) => {
    const entries = pairs.map(([key, value], sequence) => {
      return { key, value: JSON.stringify(value), epoch: 1, sequence };
    });
    const members = entries.map(({ key, value, sequence }) => {
      return `${JSON.stringify(key)}:{"value":${value},"version":${sequence},"epoch":1}`;
    });
    const bytes = Buffer.from(`{${members.join()}}`);
    const reader = new DumpReader();
    const pieces = Array.from({ length: Math.ceil(bytes.length / pieceBytes) }, (_, at) =>
      bytes.subarray(at * pieceBytes, (at + 1) * pieceBytes),
    );
    expect([...pieces, undefined].flatMap((piece) => reader.take(piece))).toEqual(entries);
  });
  await fc.assert(property, { numRuns: 300 });
});
