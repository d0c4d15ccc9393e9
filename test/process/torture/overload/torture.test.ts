/** One round of `npm run torture -- --overload` for a group and for a cluster. */
import { expect, test } from "bun:test";
import { SEED } from "../../../support/runner/seed.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { readOptions } from "../options.ts";
import type { Mix } from "./overload.ts";
import { tortureClusterOverload, tortureOverload } from "./torture.ts";

const BURST: Mix = {
  durationMs: 8_000,
  redis: [
    { pipeline: "SMEMBERS", manner: "read", clients: 20 },
    { pipeline: "pipelined HGETALL", manner: "disconnect", clients: 20 },
    { pipeline: "MGET", manner: "read", clients: 20 },
  ],
  http: { path: "/usage?db=1", clients: 4 },
  busyLoops: 0,
};
/** The collections that the burst does not read. */
const UNUSED = ["{set}small", "ranking", "list"];

const GROUP = ["a group", tortureOverload] as const;
const CLUSTER = ["a partitioned cluster", tortureClusterOverload] as const;

test.each(byTier({ all: [GROUP], long: [GROUP, CLUSTER] }))(
  "%s keeps its leaders and its memory limit through a burst of large reads",
  async (_, run) => {
    const options = readOptions(["--overload", "--rounds", "1", "--seed", String(SEED)]);
    const reports = { stop: new AbortController().signal, onRound() {}, onSkipped() {} };
    const { failure, tally } = await run({ ...options!, ...reports }, () => BURST, UNUSED);
    expect(failure).toBeUndefined();
    expect(tally.overload.answered).toBeGreaterThan(0);
  },
);
