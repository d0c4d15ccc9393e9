/** Every row of the workload table against a real group, over both protocols. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { NO_FAILURES } from "../../bench/load/protocol.ts";
import { JOBS_PER_QUEUE } from "../../bench/load/protocols/redis-collections.ts";
import { runLoad } from "../../bench/load/run-load.ts";
import { documentFor, keyOf } from "../../bench/load/workload.ts";
import { startKvnode } from "../../bench/systems/kvnode.ts";
import { ask } from "../../bench/systems/redis.ts";
import { SYSTEMS } from "../../bench/systems/systems.ts";
import { resolvePoint, WORKLOAD_NAMES } from "../../bench/workloads.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const REQUESTS = 12;

test("a session is a JSON document of exactly the given size", () => {
  expect(documentFor(7, 1024)).toHaveLength(1024);
  expect(JSON.parse(documentFor(7, 1024))).toMatchObject({ user: 7, field0: "value0" });
});

describe.each(["kvnode-resp", "kvnode-memory"] as const)("%s", (system) => {
  const resp = system === "kvnode-resp";
  let kvnode: Awaited<ReturnType<typeof startKvnode>>;
  const read = async (key: string) => (await fetch(`${kvnode.group.leader}/kv/${key}`)).json();

  beforeAll(async () => {
    const directory = makeDirectory();
    const group = { followers: 1, quorum: 1, failover: true, resp };
    kvnode = await startKvnode({ ...group, directory, logDirectory: directory });
  }, 60_000);
  afterAll(() => kvnode[Symbol.asyncDispose]());

  const points = WORKLOAD_NAMES.map((workload) =>
    resolvePoint({ workload, connections: 3, keys: 1 }),
  );
  for (const point of points.filter((each) => SYSTEMS[system].supports?.(each) ?? true)) {
    test(`serves every request of ${point.workload}`, async () => {
      const load = {
        ...(await kvnode.connect(point)),
        clients: 3,
        seconds: 20,
        requests: REQUESTS,
      };
      if (point.readShare || point.jobBatch)
        await runLoad({ ...load, workload: { ...point, fill: true } });
      const requests = point.jobBatch ? point.keys : REQUESTS;
      const served = requests * (point.pipeline ?? 1) * (point.subscribers ?? 1);
      expect(await runLoad({ ...load, workload: point })).toMatchObject({
        served,
        failures: NO_FAILURES,
      });
      const stored = () => read(keyOf(0, point.prefix));
      if (point.increment || point.script?.endsWith("limiter"))
        expect(String(((await stored()) as { value: unknown }).value)).toBe(`${served}`);
      if (point.script === "lock") expect(await stored()).toHaveProperty("error", "not_found");
      const port = load.targets[0]?.port ?? 0;
      if (point.command === "SADD") expect(await ask<number>(port, "SCARD", "set")).toBe(served);
      if (point.command === "consumer group") {
        const groups = await ask<unknown>(port, "XINFO", "GROUPS", "tasks");
        expect(String(groups)).toMatch(new RegExp(`pending,0,.*entries-read,${served},`));
      }
      if (point.command === "job script") {
        await runLoad({ ...load, requests: JOBS_PER_QUEUE, workload: point });
        const fieldsOf = (id: number) => ask<number>(port, "HLEN", `queue:0:${id}`);
        expect([await fieldsOf(served), await fieldsOf(served + 1)]).toEqual([0, 11]);
      }
      if (point.ttlSeconds) expect(await stored()).toHaveProperty("ttl");
    });
  }
});
