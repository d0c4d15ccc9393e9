/** Glob patterns. `test/redis/replies.test.ts` also compares short ones with a real Redis. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { compileGlob } from "#base/keyspace/glob.ts";

test.each([
  ["h?llo", "hello", "hllo"],
  ["h[ae]llo", "hallo", "hillo"],
  ["h[^e]llo", "hallo", "hello"],
  ["h[c-a]llo", "hbllo", "hdllo"],
  ["[a-zb-c]", "y", "A"],
  ["[\\]]", "]", "\\"],
  ["a\\*", "a*", "ab"],
  ["a\\", "a\\", "a"],
  ["[ab", "b", "["],
  ["\xff**", "\xff", "\xfe"],
])("%p matches %p but not %p", (pattern, match, other) => {
  expect([match, other].map(compileGlob(pattern))).toEqual([true, false]);
});

test("long patterns match as the equivalent regular expression does", async () => {
  const chunk = fc.string({
    unit: fc.constantFrom("a", "a", "a", "?"),
    maxLength: 70,
    size: "max",
  });
  await fc.assert(
    fc.property(fc.array(chunk, { maxLength: 3 }), fc.nat(3), fc.nat(200), (chunks, gap, flip) => {
      const pattern = chunks.join("*");
      const near = chunks.join("b".repeat(gap)).replaceAll("?", "b");
      const expression = new RegExp(`^${pattern.replaceAll("?", ".").replaceAll("*", ".*")}$`);
      const matches = compileGlob(pattern);
      for (const word of [near, `${near.slice(0, flip)}c${near.slice(flip + 1)}`, `${near}a`]) {
        expect(matches(word)).toBe(expression.test(word));
      }
    }),
    { numRuns: 1_000 },
  );
});

test("each byte of a key is read once, even for a pattern that makes a matcher backtrack", () => {
  const key = "a".repeat(1_024);
  let reads = 0;
  const counted = {
    length: key.length,
    charCodeAt(at: number) {
      reads += 1;
      return key.charCodeAt(at);
    },
  };
  expect(compileGlob(`*${"a".repeat(500)}b`)(counted as string)).toBe(false);
  expect(reads).toBe(key.length);
});

test("a pattern of megabytes compiles, and one longer than any key matches nothing", () => {
  const key = "a".repeat(1_024);
  expect(compileGlob(`[${"\x00-\xff".repeat(1_000_000)}]${"*".repeat(1_000_000)}`)(key)).toBe(true);
  expect(compileGlob("?".repeat(1_024))(key)).toBe(true);
  expect(compileGlob("?*".repeat(1_000_000))(key)).toBe(false);
});
