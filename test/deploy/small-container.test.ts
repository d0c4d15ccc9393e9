/** A cache in the smallest container that the docs allow. */
import { expect, test } from "bun:test";
import { RUNTIME_ENVIRONMENT } from "#tools/lab/cluster/runtime-environment.ts";
import { redis, toCommand } from "../../bench/load/protocols/redis.ts";
import { runClosedLoop } from "../../bench/load/routed-loop.ts";
import { ask } from "../../bench/systems/redis.ts";
import { inspect, MINUTES, run } from "../compose/docker.ts";
import { freePort, HOST } from "../support/processes/free-port.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

/** How long the writes go on once the cache is full. */
const SECONDS = Number(process.env.CONTAINER_SECONDS ?? 600);
/** The server lowers the default to the most that fits. A smaller cache is full sooner. */
const MAXMEMORY = process.env.CONTAINER_MAXMEMORY ?? "100mb";
const MIB = 2 ** 20;
const MEMORY_BYTES = 256 * MIB;
const PIPELINE = 16;
const VALUE = "v".repeat(100);

/** The executable runs in the image's base, which saves building the image. */
const canRun =
  has("docker", succeeds("docker", "info")) &&
  has("linux-executable", process.platform === "linux" && KVNODE_COMMAND.length === 1);

function startContainer(port: number): Promise<string> {
  return run(
    ...["docker", "run", "--detach", "--publish", `${HOST}:${port}:6379`],
    ...["--cpus", "0.25", "--memory", `${MEMORY_BYTES}`, "--memory-swap", `${MEMORY_BYTES}`],
    ...["--volume", `${KVNODE_COMMAND[0]}:/kvnode:ro`, "--volume", "/data"],
    ...Object.entries(RUNTIME_ENVIRONMENT).map(([name, value]) => `--env=${name}=${value}`),
    ...["debian:bookworm-slim", "/kvnode", "redis-server", "--dir", "/data"],
    ...["--protected-mode", "no", "--maxmemory", MAXMEMORY, "--maxmemory-policy", "allkeys-lru"],
  );
}

/** Reads the file that exists, of its names in versions 2 and 1 of cgroups. */
function readCgroup(container: string, newer: string, older: string): Promise<string> {
  const line = `cd /sys/fs/cgroup; cat ${newer} || cat ${older}`;
  return run("docker", "exec", container, "sh", "-c", line);
}

function fieldOf(text: string, name: string): number {
  return Number(new RegExp(`^${name}[:\\s]+(\\d+)`, "m").exec(text)?.[1]);
}

/** Writes new keys as fast as the server takes them, and returns how many. */
async function writeFor(seconds: number, container: string, port: number): Promise<number> {
  const set = () => toCommand("SET", `page:${crypto.randomUUID()}`, VALUE, "EX", "3600");
  const { requests, failures, errorText } = await runClosedLoop({
    hostname: HOST,
    port,
    clients: 50,
    seconds,
    requests: seconds * 10_000,
    timeoutMs: MINUTES,
    codec: redis({ replicas: 0, pipeline: PIPELINE }).codec,
    request: () => Buffer.from(Array.from({ length: PIPELINE }, set).join("")),
  });
  const outcome = {
    status: await inspect(container, ".State.Status"),
    oomKilled: await inspect(container, ".State.OOMKilled"),
    failures: Object.entries(failures).filter(([, count]) => count > 0),
    errorText,
  };
  const log = await run("docker", "logs", "--tail", "20", container);
  expect(outcome, log).toEqual({
    status: "running",
    oomKilled: "false",
    failures: [],
    errorText: undefined,
  });
  return requests * PIPELINE;
}

test.if(canRun)(
  "a full cache with a quarter of a CPU and 256 MiB refuses no write, and is not killed",
  async () => {
    const port = freePort();
    const container = await startContainer(port);
    await using cleanUp = new AsyncDisposableStack();
    cleanUp.defer(async () => void (await run("docker", "rm", "--force", "--volumes", container)));
    // Docker only warns if the kernel can't enforce a limit.
    const limit = await readCgroup(container, "memory.max", "memory/memory.limit_in_bytes");
    expect(Number(limit)).toBe(MEMORY_BYTES);
    const isReady = async () => (await ask(port, "DBSIZE")) === 0;
    await waitUntil(isReady, { what: "the server to start", timeoutMs: 2 * MINUTES });
    const evicted = async () => fieldOf(await ask(port, "INFO", "stats"), "evicted_keys");
    while ((await evicted()) === 0) await writeFor(5, container, port);

    const evictedBefore = await evicted();
    const writes = await writeFor(SECONDS, container, port);

    expect(await evicted()).toBeGreaterThan(evictedBefore);
    const cpu = await readCgroup(container, "cpu.stat", "cpu/cpu.stat");
    expect(fieldOf(cpu, "nr_throttled")).toBeGreaterThan(0);
    const status = await run("docker", "exec", container, "cat", "/proc/1/status");
    const peakMib = Math.round(fieldOf(status, "VmHWM") / 1024);
    const keys = await ask(port, "DBSIZE");
    process.stderr.write(
      `${writes} writes in ${SECONDS} s, ${keys} keys, and a peak of ${peakMib} MiB\n`,
    );
  },
  1_000 * SECONDS + 15 * MINUTES,
);
