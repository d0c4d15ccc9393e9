import { expect, test } from "bun:test";
import { ExpiryTotals } from "../../../src/entries/expiry-totals.ts";

test("the total TTL is exact after a million distant expiry times have come and gone", () => {
  const totals = new ExpiryTotals();
  totals.add(1_500);
  for (const change of ["add", "remove"] as const) {
    for (let key = 0; key < 1_000_000; key++) totals[change](3e11 + 7.3 * key);
  }
  expect(totals.at(() => 500)).toEqual({ keys: 1, totalTtlMs: 1_000 });
  expect(totals.at(() => 2_000)).toEqual({ keys: 1, totalTtlMs: 0 });
});
