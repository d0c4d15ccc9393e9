/** Compares the fast path for GET replies with the general path. */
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

test("a plain string of up to 512 bytes takes the fast path", () => {
  for (let length = 0; length <= 512; length++) {
    const text = "x".repeat(length);
    expect(quickReply(`"${text}"`)).toBe(`$${length}\r\n${text}\r\n`);
  }
});

test("the fast path either declines a JSON value or gives the same reply", () => {
  const texts = fc.string({ size: "large" }).map((text) => JSON.stringify(text));
  const property = fc.property(fc.oneof(texts, fc.json({ stringUnit: "binary" })), (value) => {
    expect([bulk(toBytes(value, undefined)), undefined]).toContain(quickReply(value));
  });
  fc.assert(property, { numRuns: 500 });
});

test.each([
  ["a deleted value", undefined],
  ["a value with a TTL", seal("1", { expiresAtMs: 5 })],
  ["raw bytes", seal('"/w=="', { raw: true })],
  ["a long value", "1".repeat(1_000)],
])("the general path handles %s", (_, value) => {
  expect(quickReply(value)).toBeUndefined();
});
