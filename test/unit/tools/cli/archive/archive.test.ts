/** Finding times in an archive, and reading it despite broken files. */
import { describe, expect, test } from "bun:test";
import { checkArchive } from "#tools/cli/archive/status.ts";
import { LATEST, parseSpan, parseTime, showTime } from "#tools/cli/archive/times.ts";
import { CUT, keysIn, mark, put, written } from "./archives.ts";

const FIRST = [
  ...[put("base"), mark(10_000, true)],
  ...[put("a"), mark(10_400), mark(10_800), CUT],
  ...[put("b"), CUT, put("c"), mark(11_000), CUT],
  ...[put("merged"), mark(15_000, true), mark(19_000), CUT],
  ...[put("d"), mark(19_600, true), put("overlap"), mark(20_100), put("unmarked")],
];
const SECOND = [put("again"), mark(20_000, true), put("e"), mark(20_200), put("unmarked")];

test("only the ends of an archive are listed, up to a complete base", async () => {
  const [incomplete, complete] = [[put("a")], (at: number) => [put("a"), mark(at, true)]];
  const { catalog } = await written(incomplete, ...[1, 2, 3].map(complete), incomplete, incomplete);
  await catalog.refreshEnds();
  expect(catalog.generations.map(({ number }) => number)).toEqual([1, 2, 4, 5, 6]);
});

describe("the state at a time", () => {
  test.each([
    [10_000, 10_000, "base"],
    [10_399, 10_000, "base"],
    [10_999, 10_800, "base a"],
    [11_000, 11_000, "base a b c"],
    [12_000, 11_000, "base a b c"],
    [18_000, 15_000, "base a b c merged"],
    [19_999, 19_600, "base a b c merged d"],
    [20_100, 20_000, "again"],
    [LATEST, 20_200, "again e"],
  ])("%d is that of %d", async (ms, at, keys) => {
    const archive = await (await written(FIRST, SECOND)).open();
    const point = await archive.locate(ms);
    expect(point.mark.at).toBe(at);
    expect((await keysIn(archive.stateAt(point))).join(" ")).toBe(`reset ${keys}`);
  });

  test.each([
    [9_999, `choose a time from ${showTime(10_000)} to ${showTime(20_200)}`],
    [12_001, `a gap from ${showTime(11_000)} to ${showTime(15_000)}`],
    [20_201, "does not have"],
  ])("%d is refused", async (ms, message) => {
    const { open } = await written(FIRST, SECOND);
    const locating = open(ms).then((archive) => archive.locate(ms));
    await expect(locating).rejects.toMatchObject({ exitCode: 2 });
    await expect(locating).rejects.toThrow(message);
  });

  test("the end of a window includes the changes that may precede it", async () => {
    const archive = await (await written(FIRST, SECOND)).open();
    const after = async (ms: number) => (await archive.locate(ms, "after")).mark.at;
    const times = [10_200, 10_390, 11_000, 14_500, 19_100];
    expect(await Promise.all(times.map(after))).toEqual([10_000, 10_400, 11_000, 15_000, 19_600]);
    await expect(after(11_500)).rejects.toThrow("has a gap");
  });

  test("changes go on through a new base, and leave out what no mark proves", async () => {
    const archive = await (await written(FIRST, SECOND)).open();
    const keys = await keysIn(archive.changes(await archive.locate(11_000)));
    expect(keys).toEqual(["merged", "d", "reset", "again", "e"]);
    expect(await keysIn(archive.changes(archive.end))).toEqual([]);
  });

  test("a long generation is searched with few reads, and read in parallel", async () => {
    const lines = Array.from({ length: 300 }, (_, at) => [put(`${at}`), mark(at * 500), CUT]);
    const { store, open } = await written(lines.flat());
    const archive = await open();
    const point = await archive.locate(125_100);
    expect(store.reads).toBeLessThan(20);
    expect(await keysIn(archive.stateAt(point))).toHaveLength(252);
    expect(store.parallelReads).toBeGreaterThan(16);
  });
});

describe("a broken file", () => {
  test("is named, or changes no state that is restored", async () => {
    const { store, open } = await written(FIRST, SECOND);
    const foreign = (await written(FIRST, SECOND)).store.files;
    const stateAt = async (ms: number) => {
      const archive = await open(ms);
      return await keysIn(archive.stateAt(await archive.locate(ms)));
    };
    const times = [10_000, 10_900, 11_000, 18_000, 20_200];
    const states = await Promise.all(times.map(stateAt));
    let named = 0;
    for (const [name, bytes] of [...store.files]) {
      const flipped = Buffer.from(bytes.map((byte, at) => (at === 80 ? byte ^ 1 : byte)));
      const other = store.files.get(name.replace(/\d\.kvlog/, (it) => `${+!+it[0]!}.kvlog`));
      for (const broken of [undefined, flipped, bytes.subarray(0, -1), other, foreign.get(name)]) {
        if (broken === undefined) store.files.delete(name);
        else store.files.set(name, broken);
        for (const [at, ms] of times.entries()) {
          const result = await stateAt(ms).catch((error) => error);
          if (Array.isArray(result)) expect(result).toEqual(states[at] as string[]);
          else expect(result).toMatchObject({ exitCode: 2 });
          if (result.message?.includes(name)) named += 1;
        }
        if (broken !== undefined) {
          expect((await checkArchive(await open())).problems).toHaveLength(1);
        }
      }
      store.files.set(name, bytes);
    }
    expect(named).toBeGreaterThan(40);
  });

  test("at the end only ends the archive earlier", async () => {
    const { store, open } = await written(FIRST, SECOND);
    store.files.delete("00000002/00000001.kvlog");
    expect((await open()).end.mark.at).toBe(20_000);
  });
});

test("the ranges that can be restored end at each gap", async () => {
  const { open } = await written(FIRST, [put("incomplete")], SECOND, [mark(30_000, true)]);
  const ranges = [
    { from: 10_000, to: 11_000 },
    { from: 15_000, to: 20_200 },
    { from: 30_000, to: 30_000 },
  ];
  expect(await checkArchive(await open())).toEqual({ ranges, problems: [] });
});

describe("a time", () => {
  test.each([
    "2027-01-31T12:00:00Z",
    "2027-01-31T13:00+01:00",
    "2027-01-31 07:00:00 -0500",
    "2027-01-31T14:00:00,000+02",
    " 2027-01-31 12:00:00 UTC ",
  ])("%p is noon", (text) => {
    expect(showTime(parseTime(text))).toBe("2027-01-31T12:00:00.000Z");
  });

  test.each(["2027-01-31T12:00:00", "2027-01-31", "2027-02-30T12:00Z", "10m", "10 ago", ""])(
    "%p is refused",
    (text) => expect(() => parseTime(text)).toThrow("is not a time with a zone"),
  );

  test("may be a duration before now", () => {
    const before = Date.now();
    expect(parseTime("1d 2h ago") + 26 * 3_600_000).toBeWithin(before, Date.now() + 1);
    expect(["7d", "2 days", "90s"].map(parseSpan)).toEqual([604_800_000, 172_800_000, 90_000]);
    for (const text of ["0d", "7", "-1h"]) expect(() => parseSpan(text)).toThrow("not a duration");
  });
});
