import { expect, test } from "bun:test";
import { DatabaseCounts } from "#core/entries/indexes/database-counts.ts";

test("the total TTL is exact after a million distant expiry times have come and gone", () => {
  const totals = new DatabaseCounts();
  totals.count(1_500, 1);
  for (const sign of [1, -1] as const) {
    for (let key = 0; key < 1_000_000; key++) totals.count(3e11 + 7.3 * key, sign);
  }
  expect(totals.stats(() => 500)).toEqual({ keys: 1, expiring: 1, totalTtlMs: 1_000 });
  expect(totals.stats(() => 2_000)).toEqual({ keys: 1, expiring: 1, totalTtlMs: 0 });
});
