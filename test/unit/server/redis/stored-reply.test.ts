/** Compares the fast path for GET replies with the general path. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { type DecodedWrite, toEntry } from "#core/entries/formats/entry.ts";
import { bytesOf } from "#core/entries/formats/value.ts";
import { Replica } from "#core/entries/replica.ts";
import { storedBulk } from "#server/redis/commands/strings/stored-reply.ts";
import { echoed } from "#server/redis/resp/reply.ts";
import { arbitraryBody } from "../../../support/data/arbitrary-writes.ts";

const replica = new Replica();

function quickReply(write: Omit<DecodedWrite, "key">): string | undefined {
  replica.apply(toEntry({ key: "clé", ...write }, 1, replica.newest + 1));
  const stored = replica.peek("clé");
  return stored && storedBulk(stored)?.toString("latin1");
}

test("a string of any length takes the fast path", () => {
  for (const length of [...Array(1_100).keys(), 9_999, 10_000, 100_000]) {
    const text = "x".repeat(length);
    const reply = `$${length}\r\n${text}\r\n`;
    expect(quickReply({ value: `"${text}"` })).toBe(reply);
    expect(quickReply({ value: text, type: "string", expiresAtMs: 5 })).toBe(reply);
  }
});

test("the fast path gives the same reply, and declines only tombstones and escapes", async () => {
  const property = fc.property(arbitraryBody, (write) => {
    const { value, type } = write;
    const declines = value === undefined || (type === undefined && /^".*\\/s.test(value));
    const reply = Buffer.from(echoed(bytesOf(write))).toString("latin1");
    expect(quickReply(write)).toBe(declines ? undefined : reply);
  });
  await fc.assert(property, { numRuns: 1_000 });
});
