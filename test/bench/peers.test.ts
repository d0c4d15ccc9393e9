/** Runs `bench:peers` as a user does, with the shortest loads. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { readSamples } from "../../bench/runner/samples.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const ROOT = join(import.meta.dir, "../..");

async function run(options: string) {
  const out = makeDirectory();
  const args = [...options.split(" "), "--warm-up", "0", "--rounds", "1", "--out", out];
  await Bun.$`${process.execPath} bench/main.ts peers ${args}`.cwd(ROOT).quiet();
  return { out, samples: readSamples(await Bun.file(join(out, "measurements.csv")).text()) };
}

test.if(has("redis-server"))(
  "bench:peers compares kvnode with Redis in memory, on disk and with a delay",
  async () => {
    const systems = ["kvnode-resp", "kvnode-resp-disk", "redis", "redis-disk"];
    const parts = "--only=in-memory,on-disk,delayed --seconds 0.1";
    const { out, samples } = await run(`--systems ${systems} --loads pipelined-reads ${parts}`);
    const delayed = ["kvnode-resp, 1 ms apart", "redis, 1 ms apart"];
    expect(samples.map(({ system }) => system).sort()).toEqual([...systems, ...delayed].sort());
    expect(samples.filter(({ failures }) => failures > 0)).toEqual([]);
    const summary = await Bun.file(join(out, "summary.md")).text();
    expect(summary).toMatch(/\| pipelines of 16 GET \| \d.* \| \d.* \| \d.* \|/);
    expect(await Bun.file(join(out, "ratios.png")).exists()).toBe(true);
  },
);

test.if(has("redis-server"))(
  "bench:peers holds Redis's replies to BullMQ for a round",
  async () => {
    const { samples } = await run("--systems redis --loads bullmq --only delayed --connections 1");
    const held = samples.find(({ system }) => system === "redis, replies held");
    expect(held).toMatchObject({ baseline: "redis, 1 ms apart", failures: 0 });
    // No job can complete sooner than the proxy's delay in both directions.
    expect(held?.p50Ms).toBeGreaterThan(2);
  },
);
