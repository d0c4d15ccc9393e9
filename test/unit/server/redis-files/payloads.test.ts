/** A short form of the fuzzer's campaign on RESTORE. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { arbitraryPayload, SAMPLE_VALUES, tryRestore } from "../../../fuzz/payload-property.ts";
import { sealed } from "../../../support/data/dump-payloads.ts";
import { SEED } from "../../../support/runner/seed.ts";

test("a real server's value is restored, unless a byte is missing or follows", () => {
  for (const { body, version } of SAMPLE_VALUES) {
    expect(tryRestore(sealed(body, version))).toBe("accepted");
    expect(tryRestore(sealed(body.subarray(0, -1), version))).toBe("refused");
    expect(tryRestore(sealed(Buffer.of(...body, 0), version))).toBe("refused");
  }
});

test("a damaged payload is refused, or gives a valid value", async () => {
  const outcomes = (await fc.sample(arbitraryPayload, { seed: SEED, numRuns: 500 })).map(
    tryRestore,
  );
  expect(new Set(outcomes)).toEqual(new Set(["accepted", "refused"]));
});
