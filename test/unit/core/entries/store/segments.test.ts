import { expect, test } from "bun:test";
import { Segments } from "#core/entries/store/segments.ts";

test("a large record reuses the memory of a freed one of about its size", () => {
  const segments = new Segments();
  const [first, live] = [segments.allocate(2_000_000), segments.allocate(2_000_000)];
  const [freed, used] = [segments.at(first).bytes.buffer, segments.at(live).bytes.buffer];
  segments.free(first, 2_000_000);
  const next = [3_000_000, 2_000_016, 2_000_016].map((size) =>
    segments.at(segments.allocate(size)),
  );
  expect(next.map(({ bytes }) => bytes.buffer === freed)).toEqual([false, true, false]);
  expect(next.some(({ bytes }) => bytes.buffer === used)).toBe(false);
  expect([next[1]?.bytes.length, segments.garbage]).toEqual([2_000_016, 0]);
});
