/** Round trips through the compressor. compression.test.ts has those of whole files. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { Compressor, decompress } from "#server/redis-files/rdb/lzf.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { byTier } from "../../../support/runner/tier.ts";

const NOISE = Buffer.from(
  await fc.sample<number>(fc.nat(255), { seed: SEED, numRuns: 9_000, plugins: [fc.unbiased()] }),
).toString("latin1");

/**
 * Returns the compressed size. The string follows a copy of itself, which no match may refer to,
 * and ends with its buffer, so a read past its end throws.
 */
function roundTrip(text: string, pieceBytes = 16_384): number {
  const lzf = new Compressor(Buffer.from(text + text, "latin1"));
  for (const start of [0, text.length]) {
    const end = start + text.length;
    lzf.begin(start, end);
    for (let at = start; at < end; at += pieceBytes) lzf.add(at, Math.min(end, at + pieceBytes));
    if (lzf.size >= text.length) continue;
    expect(decompress(Buffer.from(lzf.bytes), text.length)?.toString("latin1")).toBe(text);
  }
  return lzf.size;
}

test("a copy of any length survives, before any number of last literals", () => {
  for (let length = 0; length < 280; length++) {
    for (let literals = 0; literals < 10; literals++) {
      const size = roundTrip("-".repeat(20 + length) + NOISE.slice(0, literals));
      expect(size).toBeLessThan(20 + literals);
    }
  }
});

test("a run of literals of any length survives between two copies", () => {
  for (let length = 0; length < 100; length++) {
    const text = "-".repeat(100) + NOISE.slice(0, length) + "-".repeat(100);
    expect(roundTrip(text)).toBeLessThan(length + 30);
  }
});

test("random strings survive, whatever the size of their pieces", async () => {
  const noise = fc
    .tuple(fc.nat(40), fc.oneof(fc.nat(12), fc.nat(300), fc.nat(NOISE.length)))
    .map(([from, length]) => NOISE.slice(from, from + length));
  const fewLetters = fc.string({ unit: fc.constantFrom("\0", "\x80", "\xff"), size: "medium" });
  const text = fc.array(fc.oneof(noise, fewLetters)).map((parts) => parts.join(""));
  const property = fc.property(text, fc.constantFrom(32, 96, 16_384), (each, pieceBytes) => {
    expect(roundTrip(each, pieceBytes)).toBeLessThanOrEqual(Math.ceil((each.length * 33) / 32));
  });
  await fc.assert(property, {
    seed: SEED,
    numRuns: byTier({ quick: 300, all: 300, long: 30_000 }),
  });
});
