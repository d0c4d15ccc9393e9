/** The hash that the key table uses. */
import { expect, test } from "bun:test";
import { KeyProbe } from "#core/entries/store/key-probe.ts";

function hashOf(key: string): number {
  const probe = new KeyProbe();
  probe.set(key);
  return probe.hash;
}

test("a key has the same hash each time", () => {
  expect(hashOf("key")).toBe(hashOf("key"));
});

test("keys crafted to collide do not, because the hash function is secret", () => {
  // With the publicly known multiplier, all combinations of these pairs collide for many seeds.
  const pairs = [
    ["pjplka", "cboeab"],
    ["imcfga", "bpjpab"],
    ["kpmfga", "bodpab"],
  ] as const;
  const keys = Array.from({ length: 8 }, (_, way) =>
    pairs.map((pair, at) => pair[(way >> at) & 1]).join(""),
  );
  // Two of them may collide by chance, in about 1 process in 100,000.
  expect(new Set(keys.map(hashOf)).size).toBeGreaterThan(4);
});
