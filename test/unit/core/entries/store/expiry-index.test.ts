/** The expiry index, against a sorted list and at the size of a large session store. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { ExpiryIndex } from "#core/entries/store/expiry-index.ts";
import { forAll } from "../../../../support/runner/for-all.ts";
import { FULL_SUITE } from "../../../../support/runner/tier.ts";

const DAY_MS = 86_400_000;

test("returns the same expiry times as a sorted list, whatever is added and removed", async () => {
  const change = fc.record({
    record: fc.integer({ min: 1, max: 80 }),
    expiresAtMs: fc.option(fc.nat(50), { nil: undefined, freq: 2 }),
    nowMs: fc.nat(60),
    limit: fc.nat(40),
  });
  await forAll(50, [fc.array(change, { maxLength: 400, size: "max" })], (changes) => {
    const index = new ExpiryIndex();
    const model = new Map<number, number>();
    for (const { record, expiresAtMs, nowMs, limit } of changes) {
      index.remove(record);
      model.delete(record);
      if (expiresAtMs !== undefined) {
        index.add(record, expiresAtMs);
        model.set(record, expiresAtMs);
      }
      const due = [...model.values()].filter((atMs) => atMs <= nowMs).sort((a, b) => a - b);
      const found = [...new Set(ExpiryIndex.expiredIn([index], nowMs, limit))];
      expect(found.map((each) => model.get(each))).toEqual(due.slice(0, limit));
      expect(index.size).toBe(model.size);
    }
  });
});

test.if(FULL_SUITE)(
  "a follower elected after a month finds the earliest of a million sessions",
  () => {
    const index = new ExpiryIndex();
    const sessions = 1_000_000;
    // A follower never asks for expired keys, so nothing was cleaned up since its first session.
    index.add(1, 1_000);
    index.remove(1);
    for (let record = 1; record <= sessions; record++) {
      index.add(record, 30 * DAY_MS + 1_000 * (sessions - record));
    }
    expect(ExpiryIndex.expiredIn([index], 30 * DAY_MS - 1, 10)).toEqual([]);
    expect(ExpiryIndex.expiredIn([index], 30 * DAY_MS + 2_000, 10)).toEqual([
      sessions,
      sessions - 1,
      sessions - 2,
    ]);
  },
);

test("a million keys that expire in the same millisecond are all returned, in batches", () => {
  const index = new ExpiryIndex();
  for (let record = 1; record <= 1_000_000; record++) index.add(record, DAY_MS);
  let batches = 0;
  for (; index.size > 0; batches++) {
    for (const record of ExpiryIndex.expiredIn([index], DAY_MS, 2_000)) index.remove(record);
  }
  expect(batches).toBe(500);
});
