/** The quick way to GET's reply beside the general one. */
import { expect, test } from "bun:test";
import fc from "fast-check";
import { toBytes } from "../../../src/base/value-bytes.ts";
import { Replica } from "../../../src/entries/replica.ts";
import { seal } from "../../../src/entries/sealed-value.ts";
import { bulk } from "../../../src/redis/reply.ts";
import { storedBulk } from "../../../src/redis/stored-reply.ts";

const replica = new Replica();

function quickReply(value: string | undefined): string | undefined {
  replica.apply({ key: "clé", value, epoch: 1, sequence: replica.newest + 1 });
  const stored = replica.peek("clé");
  return stored && storedBulk(stored)?.toString();
}

test("a plain text of up to 512 bytes goes the quick way", () => {
  for (let length = 0; length <= 512; length++) {
    const text = "x".repeat(length);
    expect(quickReply(`"${text}"`)).toBe(`$${length}\r\n${text}\r\n`);
  }
});

test("any JSON has the same reply both ways, or none the quick way", () => {
  const texts = fc.string({ size: "large" }).map((text) => JSON.stringify(text));
  const property = fc.property(fc.oneof(texts, fc.json({ stringUnit: "binary" })), (value) => {
    expect([bulk(toBytes(value, undefined)), undefined]).toContain(quickReply(value));
  });
  fc.assert(property, { numRuns: 500 });
});

test.each([
  ["a removed value", undefined],
  ["one that ends", seal("1", { expiresAtMs: 5 })],
  ["raw bytes", seal('"/w=="', { raw: true })],
  ["a long one", "1".repeat(1_000)],
])("the general way is left %s", (_, value) => {
  expect(quickReply(value)).toBeUndefined();
});
