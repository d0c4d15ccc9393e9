/** Without these events, the seeds would prove nothing of bulk transfer. */
import { expect, test } from "bun:test";
import { HAS_SEEDS_OF_PUSH } from "../forwarded/sharing-test.ts";
import type { BulkSums } from "./transfers.ts";

/** `runs` is filled by the tests before this one. */
export function testBulkTransfer(runs: readonly BulkSums[]): void {
  test.if(HAS_SEEDS_OF_PUSH)("those seeds take every step of a bulk transfer", () => {
    const steps = ["acceptedOffers", "images", "files", "startsFromFile"] as const;
    expect(steps.filter((step) => runs.every((sums) => sums[step] === 0))).toEqual([]);
  });
  test.if(HAS_SEEDS_OF_PUSH)("those seeds adopt and cancel checkpoints into files", () => {
    const steps = ["adoptedCheckpoints", "canceledCheckpoints"] as const;
    expect(steps.filter((step) => runs.every((sums) => sums[step] === 0))).toEqual([]);
  });
}
