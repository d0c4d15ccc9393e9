/** Compares the record of recent changes with a simple model. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { Entry } from "#core/entries/formats/entry.ts";
import { Recent } from "#core/entries/indexes/recent.ts";
import { forAll } from "../../../../support/runner/for-all.ts";

const KEYS = ["a", "b", "c"];

/** Every write has one to three keys, and one in four raises the floor to an earlier write. */
const COURSE = fc.array(
  fc.record({
    keys: fc.subarray(KEYS, { minLength: 1 }),
    settles: fc.option(fc.nat(), { freq: 3 }),
  }),
  { maxLength: 200 },
);

describe("recent writes", () => {
  test("give each key's value at every sequence number above the floor", async () => {
    await forAll(100, [COURSE], (course) => {
      const recent = new Recent(0);
      const states: Record<string, Entry>[] = [{}];
      let floor = 0;
      for (const [index, { keys, settles }] of course.entries()) {
        const sequence = index + 1;
        const before = states[index] ?? {};
        const written = keys.map((key) => ({ key, value: `${index}`, epoch: 1, sequence }));
        for (const entry of written) recent.put(entry, before[entry.key]);
        states.push({
          ...before,
          ...Object.fromEntries(written.map((each) => [each.key, each])),
        });
        expect(recent.write(sequence)).toEqual(written);
        if (settles !== null) {
          floor = Math.max(floor, settles % (sequence + 1));
          recent.raise(floor);
        }
        const now = states[sequence] ?? {};
        for (const then of [floor, Math.floor((floor + sequence) / 2), sequence]) {
          const stood = states[then] ?? {};
          const found = KEYS.map((key) => recent.at(key, then, now[key]));
          expect(found).toEqual(KEYS.map((key) => stood[key]));
          const changed = KEYS.filter((key) => now[key] !== stood[key]);
          const replaced = changed.flatMap((key) => stood[key] ?? []);
          expect([...recent.changedSince(then)].map(({ key }) => key).toSorted()).toEqual(
            replaced.map(({ key }) => key).toSorted(),
          );
        }
      }
    });
  });

  test("include a write that was overwritten, but none that never arrived", () => {
    const recent = new Recent(10);
    const entry = (sequence: number): Entry => ({ key: "a", value: "1", epoch: 1, sequence });
    recent.put(entry(500), undefined);
    expect(recent.write(499)).toBeUndefined();
    recent.put({ ...entry(499), key: "b" }, undefined);
    expect(recent.write(499)?.map(({ key }) => key)).toEqual(["b"]);
    recent.raise(600);
    expect(recent.write(500)).toBeUndefined();
    expect(recent.at("a", 600, entry(500))).toEqual(entry(500));
  });
});
