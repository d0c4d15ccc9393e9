/** `GET /backup` is consistent as of one moment, even while clients write. */
import { afterAll, describe, expect, spyOn, test } from "bun:test";
import { createHash } from "node:crypto";

import { SharedSteps } from "#base/scheduling/shared-steps.ts";
import { PROXIED_HEADER } from "#server/http/forwarding/proxy.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { byTier } from "../support/runner/tier.ts";

const GROUP_ROUNDS = byTier({ quick: 2, all: 8 });
const CLUSTER_ROUNDS = byTier({ quick: 1, all: 10 });

const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
// Unless writes are paused, local partitions would be newer than remote ones.
const cluster = await startHttpWorkers({ workers: 3, partitions: 8, watchLateMs: 30 });
afterAll(() => Promise.all([group.stop(), cluster.stop()]));

/** Downloads a backup, verifies its last line against the others, and returns its contents. */
async function backUp(url: string): Promise<ReadonlyMap<string, unknown>> {
  const text = await (await fetch(`${url}/backup`)).text();
  const lines = text.trimEnd().split("\n");
  const end = JSON.parse(lines.pop()!);
  const above = `${lines.join("\n")}\n`;
  expect(end.sha256).toBe(createHash("sha256").update(above).digest("hex"));
  expect(end.entries).toBe(lines.length - 1);
  const held = new Map<string, unknown>();
  for (const { key, value, reset } of lines.slice(1).map((line) => JSON.parse(line))) {
    if (reset) held.clear();
    else if (value === undefined) held.delete(key);
    else held.set(key, value);
  }
  return held;
}

/** Writes 1, 2, 3 … until stopped, and returns the last number. */
function writeOn(write: (count: number) => Promise<{ status: number }>) {
  let goesOn = true;
  const ended = (async () => {
    let count = 0;
    while (goesOn) {
      const { status } = await write(++count);
      if (status !== 200) throw new Error(`the write returned ${status}`);
    }
    return count;
  })();
  return () => {
    goesOn = false;
    return ended;
  };
}

/** Enough data for a backup of many pages. */
const FILLING = Array.from({ length: 40 }, (_, index) => `filling/${index}`);

async function fill(url: string) {
  for (const key of FILLING) {
    await call("PUT", `${url}/kv/${key}`, { value: "x".repeat(30_000) });
  }
}

describe("a backup", () => {
  test("of a group has only whole batches, and every write acknowledged before it", async () => {
    const { url } = group.leader;
    await fill(url);
    const keys = ["one", "two", "three"];
    const end = writeOn((count) =>
      call("POST", `${url}/batch`, { do: keys.map((key) => ({ put: key, value: count })) }),
    );
    for (let round = 0; round < GROUP_ROUNDS; round++) {
      const before = (await call("PUT", `${url}/kv/round`, { value: round })).body;
      expect(before.error).toBeUndefined();
      const held = await backUp(url);
      const values = keys.map((key) => held.get(key));
      expect(values).toEqual([values[0], values[0], values[0]]);
      expect(held.get("round")).toBe(round);
      expect(held.size).toBeGreaterThanOrEqual(FILLING.length + 1);
    }
    expect(await end()).toBeGreaterThan(GROUP_ROUNDS);
  });

  test("of a cluster is consistent across partitions", async () => {
    const urls = cluster.workers.map(({ url }) => url);
    await fill(urls[0]!);
    // Each write is acknowledged before the next starts, so a backup can't have only the later one.
    const chains = Array.from({ length: 12 }, (_, chain) =>
      Array.from({ length: 8 }, (_, index) => `chain${chain}/${index}`),
    );
    const { service } = cluster.workers[0]!.worker;
    expect(new Set(chains.flat().map((key) => service.partitioned.partitionOf(key))).size).toBe(8);
    const ends = chains.map((keys) =>
      writeOn((count) =>
        call("PUT", `${urls[count % 3]}/kv/${keys[count % keys.length]}`, { value: count }),
      ),
    );
    for (let round = 0; round < CLUSTER_ROUNDS; round++) {
      const held = await backUp(urls[round % 3]!);
      for (const keys of chains) {
        const counts = keys.map((key) => Number(held.get(key) ?? 0));
        const last = Math.max(...counts);
        const lastOf = (index: number) => last - ((last - index + keys.length) % keys.length);
        expect(counts).toEqual(keys.map((_, index) => Math.max(0, lastOf(index))));
      }
    }
    for (const end of ends) expect(await end()).toBeGreaterThan(CLUSTER_ROUNDS);
  });
});

test("POST /restore accepts an empty store and rejects one with keys", async () => {
  for (const { url } of [group.leader, cluster.workers[0]!]) {
    const { status, body } = await call("POST", `${url}/restore`);
    expect([status, body.error, body.outcome]).toEqual([409, "not_empty", "refused"]);
  }
});

test("a follower forwards a backup to its leader, but only once", async () => {
  await call("PUT", `${group.leader.url}/kv/forwarded`, { value: 1 });
  const { url } = group.followers[0]!;
  expect((await backUp(url)).get("forwarded")).toBe(1);
  const again = await call("GET", `${url}/backup`, undefined, { [PROXIED_HEADER]: "1" });
  expect(again.body).toMatchObject({ error: "not_leader", leader: group.leader.url });
});

test("a local backup yields to other requests only while its node is ready", async () => {
  await using own = await startHttpGroup({ followers: 1, writeQuorum: 1 });
  const url = own.followers[0]?.url;
  await call("PUT", `${own.leader.url}/kv/key`, { value: 1 });
  const yields = async () => {
    using steps = spyOn(SharedSteps.prototype, "admits");
    expect(await (await fetch(`${url}/backup?level=local`)).text()).toContain('"key":"key"');
    return steps.mock.calls.length > 0;
  };
  await untilStatus(200, "GET", `${url}/ready`);
  expect(await yields()).toBe(true);
  await own.leader.stop();
  await untilStatus(503, "GET", `${url}/ready`);
  expect(await yields()).toBe(false);
});
