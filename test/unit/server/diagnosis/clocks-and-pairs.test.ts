/** The warnings that compare one node with another. */
import { expect, test } from "bun:test";
import { clockWarnings } from "#server/diagnosis/clocks.ts";
import { pairWarnings } from "#server/diagnosis/pairs.ts";

function seen(node: string, timeMs: number, askedMs: readonly [number, number] = [0, 0]) {
  return { node, time: new Date(timeMs).toISOString(), askedMs };
}

test("clocks that differ by more than five seconds get a warning", () => {
  const nodes = [seen("db1", 3_000), seen("db2", 6_000), seen("db3", 0), { node: "old" }];
  expect(clockWarnings(nodes)).toMatchObject([
    { message: expect.stringContaining("The clock of db2 is 6.0 s ahead of that of db3") },
  ]);
  expect(clockWarnings([seen("db1", 0), seen("db2", 5_000)])).toEqual([]);
});

test("neither a slow request nor a late one counts as a difference", () => {
  const nodes = [seen("db1", 0), seen("db2", 9_000, [0, 9_000]), seen("db3", 9e3, [9e3, 9e3])];
  expect(clockWarnings(nodes)).toEqual([]);
});

test("a pair is named unless its other end is down or has just started", () => {
  const unreachable = { b: "no response", c: "refused", d: "refused" };
  const notes = pairWarnings([
    { name: "db1", address: "a", status: { unreachable, uptimeMs: 60_000 } },
    { name: "old", address: "b", status: {} },
    { name: "down", address: "c" },
    { name: "new", address: "d", status: { uptimeMs: 100 } },
  ]);
  expect(notes).toMatchObject([
    { message: expect.stringContaining("db1 can't connect to old at b (no response)") },
  ]);
});
