/** The resident memory, as measured through a file that stays open. */
import { expect, test } from "bun:test";
import { residentBytes } from "#base/net/open-files.ts";

test("the resident memory equals the runtime's figure, also after it has grown", () => {
  const ratio = () => residentBytes() / process.memoryUsage.rss();
  expect(ratio()).toBeWithin(0.9, 1.1);
  const held = Buffer.alloc(Math.min(residentBytes(), 128 * 1024 ** 2), 1);
  expect(ratio()).toBeWithin(0.9, 1.1);
  expect(held.at(-1)).toBe(1);
});
