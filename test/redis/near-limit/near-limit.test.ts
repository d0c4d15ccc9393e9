/**
 * Redis is the oracle for an application whose data comes and goes near the memory limit. SEEDS
 * chooses the sequences, as in `SEEDS=7,100-299`. See docs/develop/tests.md.
 */
import { expect, test } from "bun:test";
import { KVNODE_COMMAND } from "../../support/processes/kvnode-process.ts";
import { hasReference } from "../../support/processes/references.ts";
import { hasLinux } from "../../support/runner/needs.ts";
import { SEED } from "../../support/runner/seed.ts";
import { byTier, LONG_SUITE } from "../../support/runner/tier.ts";
import { useFleets } from "../../upgrade/deployments.ts";
import { commandOf, useReleases } from "../../upgrade/releases.ts";
import { times } from "../wire.ts";
import { play } from "./play.ts";

useFleets();

function seedsIn(list: string): number[] {
  return list.split(",").flatMap((part) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(part) ?? [];
    const count = Number(last) - Number(first) + 1;
    if (count > 0) return times(count, (at) => Number(first) + at);
    throw new Error("Set SEEDS to numbers and ranges, such as SEEDS=7,100-299.");
  });
}

/** Each push runs one seed for each of FAULTS_OF_0_9, and one of a group. */
const DEFAULT_SEEDS = byTier({ all: "37,52,116,231", long: `${SEED}-${SEED + 99}` });
const SEEDS = seedsIn(process.env.SEEDS ?? DEFAULT_SEEDS);
const canRun = hasReference() && hasLinux("/proc");

test.if(canRun).each(SEEDS)(
  "data that fits is neither evicted nor refused, and reads as in Redis (seed %d)",
  async (seed) => {
    const failure = await play(seed, KVNODE_COMMAND);
    if (failure === undefined) return;
    const { KVNODE_BINARY } = process.env;
    const variables = `${KVNODE_BINARY ? `KVNODE_BINARY=${KVNODE_BINARY} ` : ""}SEEDS=${seed}`;
    const repeat = `${variables} npx bun test ./test/redis/near-limit/near-limit.test.ts`;
    process.stderr.write(`Seed ${seed}: ${failure.history}\nTo repeat it: ${repeat}\n`);
    throw failure.error;
  },
);

/** Each fault needs a client that outruns the node's background work, so it has several seeds. */
const FAULTS_OF_0_9 = [
  { fault: "evicts live keys", error: /has evicted \d+ keys/, seeds: [37, 101, 115, 23] },
  { fault: "refuses writes that fit", error: /kvnode replies "-OOM/, seeds: [52, 260, 284, 292] },
  { fault: "shows flushed values", error: /but absent in Redis/, seeds: [116, 80] },
];

test.if(LONG_SUITE && canRun && useReleases(["0.9"])).each(FAULTS_OF_0_9)(
  "a sequence finds that release 0.9 $fault",
  async ({ error, seeds }) => {
    const messages = [];
    for (const seed of seeds) {
      messages.push((await play(seed, commandOf("0.9")))?.error.message ?? "no failure");
      if (error.test(messages.join())) break;
    }
    expect(messages.join("\n")).toMatch(error);
  },
);
