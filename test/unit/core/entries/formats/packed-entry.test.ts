/**
 * Entries received from other nodes hold bytes. A replica treats them the same as entries that hold
 * strings.
 */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { TextBytes } from "#base/encoding/utf8.ts";
import { isUtf8Between } from "#base/encoding/utf8.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { bodyLength, writeBody } from "#core/entries/formats/body.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { PackedEntry, unpacked } from "#core/entries/formats/packed-entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { arbitraryBody } from "../../../../support/data/arbitrary-writes.ts";
import { forAll } from "../../../../support/runner/for-all.ts";

/** Packs the entry in the middle of a larger buffer, as in a received message. */
function packed(entry: Entry): PackedEntry {
  const before = `before${entry.key}between`;
  const bytes = Buffer.from(`${before}${" ".repeat(bodyLength(entry))}after`) as TextBytes;
  const bodyStart = Buffer.byteLength(before);
  const bodyEnd = writeBody(entry, bytes, bodyStart);
  const key = { keyStart: "before".length, keyLength: Buffer.byteLength(entry.key) };
  return new PackedEntry({ bytes, ...key, bodyStart, bodyEnd }, entry.epoch, entry.sequence);
}

const keyAndVersion = fc.record({
  key: fc.oneof(
    fc.constantFrom("a", "b", "ä", "€", "𝄞", "\ufeff", "\u0000"),
    fc.string({ unit: "binary", minLength: 1, maxLength: 70 }),
  ),
  epoch: fc.nat(3),
  sequence: fc.integer({ min: 1, max: 40 }),
});

const arbitraryEntry: fc.Arbitrary<Entry> = fc
  .tuple(keyAndVersion, arbitraryBody)
  .map(([head, body]) => ({ ...head, ...body }));

describe("a packed entry", () => {
  test("returns the fields that it was built from", async () => {
    await forAll(1_000, [arbitraryEntry], (entry) => {
      const { key, value, type, expiresAtMs, clientVersion, epoch, sequence } = packed(entry);
      expect(entry).toEqual({ key, value, type, expiresAtMs, clientVersion, epoch, sequence });
      expect(unpacked(packed(entry))).toEqual(entry);
    });
  });

  test("has the same effect on a replica as a string entry, when both are mixed", async () => {
    const given = fc.array(fc.record({ entry: arbitraryEntry, asBytes: fc.boolean() }), {
      maxLength: 60,
    });
    await forAll(500, [given, fc.boolean()], (entries, replaces) => {
      const [mixed, plain] = [new Replica(), new Replica()];
      for (const { entry, asBytes } of entries) {
        const came = asBytes ? packed(entry) : entry;
        if (replaces) {
          mixed.replace(came);
          plain.replace(entry);
        } else {
          expect(mixed.apply(came)).toBe(plain.apply(entry));
        }
      }
      expect([...mixed.all()]).toEqual([...plain.all()]);
      expect(runAtOnce(mixed.digesting())).toEqual(runAtOnce(plain.digesting()));
      expect([mixed.keys, mixed.tombstones]).toEqual([plain.keys, plain.tombstones]);
    });
  });
});

test("bytes are well-formed UTF-8 exactly when a strict decoder accepts them", async () => {
  const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  const text = fc.string({ unit: "binary", maxLength: 80 }).map((it) => Buffer.from(it));
  const noise = fc.uint8Array({ maxLength: 5 });
  await forAll(2_000, [text, noise, text], (before, between, after) => {
    const bytes = Buffer.concat([Buffer.of(0xff), before, between, after, Buffer.of(0xff)]);
    let takes = true;
    try {
      strict.decode(bytes.subarray(1, -1));
    } catch {
      takes = false;
    }
    expect(isUtf8Between(bytes, 1, bytes.length - 1)).toBe(takes);
  });
});
