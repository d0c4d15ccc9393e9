import { expect, test } from "bun:test";
import { LoadProcess } from "../../bench/load/load-process.ts";
import { runLoad } from "../../bench/load/run-load.ts";
import { peers } from "../../bench/peers/peers.ts";
import { pointsOf } from "../../bench/peers/plan.ts";
import { startRelay } from "../../bench/systems/relay/start.ts";
import { SYSTEMS } from "../../bench/systems/systems.ts";
import { resolvePoint } from "../../bench/workloads.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

test.each([
  ["RESP", { name: "redis", replicas: 3 }],
  ["HTTP", { name: "kvnode" }],
] as const)("the relay responds over %s only if it has its quorum", async (way, protocol) => {
  const directory = makeDirectory();
  await using stack = new AsyncDisposableStack();
  const driver = stack.use(new LoadProcess());
  const options = { directory, logDirectory: directory, followers: 5, quorum: 3 };
  const relay = stack.use(await startRelay(way, options));
  const workload = resolvePoint({ workload: "writes", connections: 4, keys: 10 });
  const { targets } = await relay.connect(workload);
  const spec = { protocol, targets, clients: 4, seconds: 20, workload };
  expect((await driver.run({ ...spec, requests: 200 })).served).toBe(200);
  process.kill(relay.processIds()[3] as number, "SIGKILL");
  expect((await driver.run({ ...spec, requests: 4, timeoutMs: 200 })).served).toBe(0);
});

test("the relay serves every row of bench:peers but scripts and pub/sub", async () => {
  const directory = makeDirectory();
  const options = { directory, logDirectory: directory, followers: 2, quorum: 1 };
  await using relay = await startRelay("RESP", options);
  const points = pointsOf(peers.read([])!).filter(({ point }) =>
    SYSTEMS["relay-resp"].supports?.(resolvePoint(point)),
  );
  expect(points).toHaveLength(12);
  for (const { label, point } of points) {
    const workload = resolvePoint({ ...point, keys: 10 });
    const load = { ...(await relay.connect(workload)), clients: 4, seconds: 20, requests: 40 };
    const { served } = await runLoad({ ...load, workload });
    expect([label, served]).toEqual([label, 40 * (workload.pipeline ?? 1)]);
  }
});
