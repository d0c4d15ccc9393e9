import { expect, test } from "bun:test";
import { LoadProcess } from "../../bench/load/load-process.ts";
import { startRelay } from "../../bench/systems/relay/start.ts";
import { resolvePoint } from "../../bench/workloads.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

test.each([
  ["RESP", { name: "redis", replicas: 3 }],
  ["HTTP", { name: "kvnode" }],
] as const)(
  "the relay responds over %s only if it has its quorum",
  async (way, protocol) => {
    const directory = makeDirectory();
    await using stack = new AsyncDisposableStack();
    const driver = stack.use(new LoadProcess());
    const options = { directory, logDirectory: directory, followers: 5, quorum: 3 };
    const relay = stack.use(await startRelay(way, options));
    const { targets } = await relay.connect(resolvePoint({ workload: "writes", connections: 4 }));
    const workload = { keys: 10, valueBytes: 100 };
    const spec = { protocol, targets, clients: 4, seconds: 20, workload };
    expect((await driver.run({ ...spec, requests: 200 })).served).toBe(200);
    process.kill(relay.processIds()[3] as number, "SIGKILL");
    expect((await driver.run({ ...spec, requests: 4, timeoutMs: 200 })).served).toBe(0);
  },
  30_000,
);
