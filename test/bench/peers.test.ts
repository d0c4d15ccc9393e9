/** Runs `bench:peers` as a user does, with the shortest loads. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { readSamples } from "../../bench/runner/samples.ts";
import { has } from "../support/needs.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const ROOT = join(import.meta.dir, "../..");

test.if(has("redis-server"))(
  "bench:peers compares kvnode with Redis in memory, on disk and with a delay",
  async () => {
    const out = makeDirectory();
    const systems = ["kvnode-resp", "kvnode-resp-disk", "redis", "redis-disk"];
    const args = [
      ...["--systems", systems.join(","), "--loads", "pipelined-reads", "--out", out],
      "--only=in-memory,on-disk,delayed",
      ..."--warm-up 0 --seconds 0.1 --rounds 1".split(" "),
    ];
    await Bun.$`${process.execPath} bench/main.ts peers ${args}`.cwd(ROOT).quiet();
    const samples = readSamples(await Bun.file(join(out, "measurements.csv")).text());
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
    const out = makeDirectory();
    const args = "--systems redis --loads bullmq --only delayed --connections 1 --rounds 1".split(
      " ",
    );
    await Bun.$`${process.execPath} bench/main.ts peers ${args} --warm-up 0 --out ${out}`
      .cwd(ROOT)
      .quiet();
    const samples = readSamples(await Bun.file(join(out, "measurements.csv")).text());
    const held = samples.find(({ system }) => system === "redis, replies held");
    expect(held).toMatchObject({ baseline: "redis, 1 ms apart", failures: 0 });
    // No job can complete sooner than the proxy's delay in both directions.
    expect(held?.p50Ms).toBeGreaterThan(2);
  },
);
