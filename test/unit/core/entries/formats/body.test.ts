/** The bytes of an entry's body are a stored format, and convert to the old one without loss. */
import { expect, test } from "bun:test";
import type { TextBytes } from "#base/encoding/utf8.ts";
import { bodyLength, entryOfBody, isValidBody, writeBody } from "#core/entries/formats/body.ts";
import { type DecodedWrite, type Entry, toEntry } from "#core/entries/formats/entry.ts";
import { bytesOf, toJson } from "#core/entries/formats/value.ts";
import { hashedValueOf } from "#core/entries/indexes/digest.ts";
import { fromSealed, type SealedEntry } from "#core/storage/migrations/sealed-value.ts";
import { arbitraryBody } from "../../../../support/data/arbitrary-writes.ts";
import { forAll } from "../../../../support/runner/for-all.ts";
import { cases } from "../../../../support/runner/tier.ts";

const VERSION = { epoch: 1, sequence: 2 };

function encoded(write: Omit<DecodedWrite, "key">): TextBytes {
  const bytes = Buffer.alloc(bodyLength({ key: "", ...write })) as TextBytes;
  expect(writeBody({ key: "", ...write }, bytes, 0)).toBe(bytes.length);
  return bytes;
}

const whole = (bytes: Buffer) => ({
  bytes: bytes as TextBytes,
  bodyStart: 0,
  bodyEnd: bytes.length,
});

test.each<[Omit<DecodedWrite, "key">, string]>([
  [{ value: undefined }, "0000"],
  [{ value: '"é"' }, "010022c3a922"],
  [{ value: "\xff", type: "string", expiresAtMs: 2 }, "02010000000000000040ff"],
  [{ value: "", type: "bytes", clientVersion: VERSION }, "0302000000000000f03f0000000000000040"],
])("the body of %j is %s", (write, hex) => {
  expect(encoded(write).toString("hex")).toBe(hex);
});

test("a body decodes to the write that it was made from", async () => {
  await forAll(cases(1_000), [arbitraryBody], (write) => {
    const body = whole(encoded(write));
    expect(isValidBody(body)).toBe(true);
    expect(entryOfBody(body, "k", VERSION)).toEqual({ key: "k", ...write, ...VERSION });
  });
});

test.each([
  ["no header", "01"],
  ["a type of a later release", "0400"],
  ["another database", "011031"],
  ["a truncated expiry time", "01010000"],
  ["an expiry time that is not a number", "0101000000000000f87f31"],
  ["a tombstone with a value", "000031"],
  ["JSON that is not UTF-8", "0100ff"],
])("a body with %s is invalid", (_, hex) => {
  expect(isValidBody(whole(Buffer.from(hex, "hex")))).toBe(false);
});

test("HTTP, Redis and digests see no change after a trip through the old format", async () => {
  const seen = (entry: Entry) => {
    return [toJson(entry), bytesOf(entry), entry.expiresAtMs, entry.clientVersion, toSealed(entry)];
  };
  await forAll(cases(1_000), [arbitraryBody], (write) => {
    const entry = toEntry({ key: "k", ...write }, 1, 2);
    expect(seen(fromSealed(toSealed(entry)))).toEqual(seen(entry));
  });
});

function toSealed(entry: Entry): SealedEntry {
  const { key, epoch, sequence } = entry;
  return {
    key,
    value: entry.value === undefined ? undefined : hashedValueOf(entry),
    epoch,
    sequence,
  };
}
