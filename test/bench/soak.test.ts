import { describe, expect, test } from "bun:test";
import { causeOf, readLeaderLog } from "../../bench/soak/leader-log.ts";
import { type MemorySample, slopeOf } from "../../bench/soak/slope.ts";

/** Shortened output of the runtime's GC log. */
const FULL_COLLECTION = [
  "[GC<0x5a1>: START M 32417kb => FullCollection, a=0kb i#1:N<CsMsm(0)> p=5.0ms (max 5.0ms)",
  "[GC<0x5a1>: M a=342kb hf=0.043 o=1 b=2 0+2 p=20.5ms (max 20.5ms)...]",
  "[GC<0x5a1>: M a=975kb hf=0.2 i#5:Msm(2) => 11686kb, p=1.5ms (max 20.5ms), cycle 31.25ms END]",
  "GC END!",
].join("\n");
const EDEN_COLLECTION =
  "[GC<0x5a1>: START M 10546kb => EdenCollection, i#7:P<Cs>Pbc => 9000kb, p=0.5ms (max 1ms), " +
  "cycle 1.2ms END]";

describe("the leader's log", () => {
  test("entries between two ticks belong to the second tick", () => {
    const before = `\n@1000.0 5.10 1.00\n${FULL_COLLECTION}\n`;
    const text = `${before}\n@1035.2 35.20 30.00\n\n@1040.2 5.00 2.00\n`;
    const { turns, collections } = readLeaderLog(text);
    expect(turns.map(({ ms, pausedMs, collection }) => [ms, pausedMs, collection])).toEqual([
      [5.1, 0, undefined],
      [35.2, 27, "full"],
      [5, 0, undefined],
    ]);
    expect(collections).toEqual([
      { kind: "full", pausedMs: 27, pausedMsMost: 20.5, endedAtMs: 1035.2 },
    ]);
  });

  test("a collection that spans ticks is counted once, with its pauses in each turn", () => {
    const [first = "", ...others] = FULL_COLLECTION.split("\n");
    const rest = `${others.join("\n")}\n${EDEN_COLLECTION}`;
    const text = `${first}\n@10.0 6.0 1.0\n${rest}\n@40.0 30.0 1.0\n`;
    const { turns, collections } = readLeaderLog(text);
    expect(turns.map(({ pausedMs }) => pausedMs)).toEqual([5, 22.5]);
    expect(collections.map(({ kind, pausedMs }) => [kind, pausedMs])).toEqual([
      ["full", 27],
      ["eden", 0.5],
    ]);
  });

  test("a profiler line belongs only to the next tick", () => {
    const text = "#9 of 10 samples in filter < add\n@50.0 12.0 11.0\n@55.0 5.0 1.0\n";
    const { turns } = readLeaderLog(text);
    expect(turns.map(({ sampled }) => sampled)).toEqual([
      "9 of 10 samples in filter < add",
      undefined,
    ]);
  });
});

test.each([
  ["garbage", { pausedMs: 31.2, collection: "full" }],
  ["waiting", { cpuMs: 3 }],
  ["work", {}],
] as const)("the cause of a stall is %s if that took most of its time", (cause, fields) => {
  const turn = { endedAtMs: 0, ms: 40, cpuMs: 38, pausedMs: 0, collection: undefined };
  expect(causeOf({ ...turn, sampled: undefined, ...fields })).toBe(cause);
});

describe("the slope of memory", () => {
  const sampled = (bytes: (writes: number) => number): MemorySample[] =>
    Array.from({ length: 101 }, (_, at) => {
      const writes = at * 100_000;
      return { writes, nodes: [bytes(writes)] };
    });

  test("is the growth per ten million writes, as a percentage of the second half's mean", () => {
    // 0.5 bytes per write add 5 MB to 100 MB; the mean of the second half is 103.75 MB.
    const growing = sampled((writes) => 1e8 + writes / 2);
    expect(slopeOf(growing, 0)).toBeCloseTo((100 * 5) / 103.75, 6);
  });

  test("ignores growth in the first half", () => {
    const leveling = sampled((writes) => Math.min(writes, 5e6));
    expect(slopeOf(leveling, 0)).toBeCloseTo(0, 6);
  });

  test("is unknown after too few writes", () => {
    const few = sampled((writes) => writes).slice(0, 10);
    expect(slopeOf(few, 0)).toBeNaN();
  });
});
