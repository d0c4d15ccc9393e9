import { expect, test } from "bun:test";
import { UnusedMemory } from "#base/memory/unused-memory.ts";

const MIB = 1024 ** 2;

/** Returns the checks that collected. Each reading is the data and the resident memory in MiB. */
function collectionsAt(isQuiet: boolean, readings: readonly (readonly [number, number])[]) {
  const collections: number[] = [];
  let now = 0;
  const unused = new UnusedMemory(() => collections.push(now));
  for (const [data, resident] of readings) {
    unused.check({ dataBytes: data * MIB, residentBytes: resident * MIB, isQuiet });
    now += 1;
  }
  return collections;
}

const repeat = (data: number, resident: number) =>
  Array.from({ length: 10 }, () => [data, resident] as const);

test("a busy process collects once when its data has shrunk, and never for other garbage", () => {
  expect(collectionsAt(false, [...repeat(400, 500), ...repeat(380, 900)])).toEqual([]);
  expect(collectionsAt(false, [...repeat(400, 500), ...repeat(40, 500)])).toEqual([10]);
});

test("a quiet process collects a dropped replica of the same size", () => {
  const readings = [...repeat(400, 500), [400, 900] as const, ...repeat(400, 500)];
  expect(collectionsAt(true, readings)).toEqual([10]);
});

test("a quiet process does not collect again if that freed nothing", () => {
  expect(collectionsAt(true, [...repeat(400, 500), ...repeat(400, 900)])).toEqual([10]);
});

test("a mass delete of gigabytes is collected in parts while it lasts", () => {
  let collections = 0;
  const unused = new UnusedMemory(() => collections++);
  for (let data = 4_096; data >= 0; data -= 64) {
    unused.observe({ dataBytes: data * MIB, residentBytes: 4_200 * MIB });
  }
  expect(collections).toBe(8);
});
