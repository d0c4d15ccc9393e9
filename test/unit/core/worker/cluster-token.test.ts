/** A watcher's position in every partition, encoded as one string. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  formatClusterToken,
  NOWHERE,
  readClusterToken,
} from "#core/worker/watching/cluster-token.ts";
import { forAll } from "../../../support/runner/for-all.ts";

const whole = (max: number) => fc.integer({ min: 0, max });

test("a token survives a round trip and needs no escaping in a URL", async () => {
  const position = fc.record({
    check: whole(2 ** 48 - 1),
    first: whole(65_535),
    positions: fc.array(fc.oneof(whole(300), fc.maxSafeNat()), { minLength: 1, maxLength: 200 }),
  });
  await forAll(100, [position], (known) => {
    const token = formatClusterToken(known);
    expect(token).toMatch(/^[\w-]+$/);
    expect(readClusterToken(token)).toEqual(known);
  });
});

test("a token never becomes too long for a header", () => {
  const tokenOf = (partitions: number) =>
    formatClusterToken({ check: 1, first: 0, positions: Array(partitions).fill(2_000_000) });
  expect(tokenOf(1_450).length).toBeWithin(5_500, 6_001);
  expect(tokenOf(65_536)).toBe(NOWHERE);
  expect(readClusterToken(NOWHERE)).toBeUndefined();
});
