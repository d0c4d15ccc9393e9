/** The scenarios that need servers of their own. */
import { peakResidentBytes, residentBytes } from "../../cluster/process-use.ts";
import { keyOf, OpenLoop, VALUE } from "../../load/open-loop.ts";
import { toCommand } from "../../load/protocols/redis.ts";
import { sendCommands } from "../../load/send-commands.ts";
import { BenchError } from "../../runner/bench-error.ts";
import { count } from "../../runner/words.ts";
import { ask } from "../../systems/redis.ts";
import { type Experiment, scaled } from "./plan.ts";
import { MIB } from "./report.ts";
import { alternate, type ExperimentRun, type Run, startAll } from "./run.ts";
import { costsOf, type Server, settle } from "./server.ts";

const STARTS_MAX = 3;
const HASHES = 200_000;
/** The runtime collects its garbage after ten idle seconds at the latest. */
const IDLE_MS = 15_000;
const AOF_BYTES = 17e6;
const EXPIRY_KEYS = 2_000_000;
/** A percentile needs longer rounds than a rate. */
const EXPIRY_ROUND_FACTOR = 8;
const TTL_SECONDS = 1;

export const EXPERIMENTS: Record<Experiment, (run: ExperimentRun) => Promise<void>> = {
  hashes: measureHashes,
  "aof-load": measureAofLoad,
  expiry: measureExpiry,
};

async function measureHashes(run: Run): Promise<void> {
  const keys = scaled(HASHES, run.scale);
  const scenario = `${count(keys)} small hashes`;
  const point = {
    workload: "hset-fields",
    connections: 50,
    pipeline: 16,
    valueBytes: 16,
    keys,
  } as const;
  await using stack = new AsyncDisposableStack();
  const filled = [];
  for (const [program, round] of alternate(run.programs, Math.min(run.rounds, STARTS_MAX))) {
    const server = stack.use(await run.start(program));
    await settle([server]);
    const emptyMib = residentBytes(server.processId) / MIB;
    await run.session.fill({ system: server.system, deployment: server, point });
    await settle([server]);
    await expectKeys(server, keys);
    // The next server is filled meanwhile. If this one exits, reading its peak fails below.
    const idleBytes = Bun.sleep(scaled(IDLE_MS, run.scale))
      .then(() => residentBytes(server.processId))
      .catch(() => Number.NaN);
    filled.push({ server, round, emptyMib, idleBytes });
  }
  for (const { server, round, emptyMib, idleBytes } of filled) {
    const idleMib = (await idleBytes) / MIB;
    const peakMib = peakResidentBytes(server.processId) / MIB;
    run.record({ scenario, system: server.system, round }, { emptyMib, peakMib, idleMib });
  }
}

/** An application's writes: sessions, profiles, counters, queues and a ranking. */
function applicationCommand(number: number): string[] {
  const id = Math.floor(number / 5);
  return [
    ["SET", `session:${id}`, VALUE, "PXAT", `${Date.now() + 86_400_000}`],
    ["HSET", `user:${id % 20_000}`, "name", `name-${id}`, "seen", `${number}`],
    ["INCR", `visits:${id % 1_000}`],
    ["RPUSH", `queue:${id % 20}`, `job-${id}`],
    ["ZADD", "ranking", `${number}`, `user:${id % 20_000}`],
  ][number % 5] as string[];
}

async function measureAofLoad(run: Run): Promise<void> {
  const fileBytes = scaled(AOF_BYTES, run.scale);
  const scenario = `loading ${fileBytes / 1e6} MB of commands`;
  let commands = 0;
  for (let bytes = 0; bytes < fileBytes; commands++) {
    bytes += toCommand(...applicationCommand(commands)).length;
  }
  await using source = await run.start(run.programs[0]);
  // Every command is then in the file when it is answered, and stays there.
  await ask(
    source.target.port,
    "CONFIG",
    "SET",
    "appendfsync",
    "always",
    "auto-aof-rewrite-percentage",
    "0",
  );
  await sendCommands(source.target, commands, applicationCommand);
  const keys = await ask<number>(source.target.port, "DBSIZE");
  for (const [program, round] of alternate(run.programs, Math.min(run.rounds, STARTS_MAX))) {
    await using server = await run.start(program, source.directory);
    const { cpuSeconds } = costsOf(server);
    await expectKeys(server, keys);
    await settle([server]);
    const peakMib = peakResidentBytes(server.processId) / MIB;
    run.record({ scenario, system: server.system, round }, { cpuSeconds, peakMib });
  }
}

/** The scene `steady-expiry` of `bench:latency`. */
async function measureExpiry(run: ExperimentRun): Promise<void> {
  const keys = scaled(EXPIRY_KEYS, run.scale);
  const scenario = `steady expiry among ${count(keys)} keys`;
  await using stack = new AsyncDisposableStack();
  const servers = await startAll(run, stack);
  using driver = new OpenLoop();
  const drive = async ({ system, target, processId }: Server) => {
    run.session.signal.throwIfAborted();
    await settle(servers);
    const result = await driver.run({
      target,
      protocol: { replicas: 0 },
      probed: [{ ...target, processId }],
      perSecond: run.expiryRate,
      connections: 8,
      keys,
      inserts: true,
      ttlSeconds: TTL_SECONDS,
      leadInSeconds: TTL_SECONDS,
      seconds: EXPIRY_ROUND_FACTOR * run.seconds,
    });
    if (result.errorText) throw new BenchError(`${system} failed a request: ${result.errorText}`);
    return result;
  };
  for (const server of servers) {
    await sendCommands(server.target, keys, (number) => ["SET", keyOf(number), VALUE]);
    if (run.warmUpOperations > 0) await drive(server);
  }
  for (const [server, round] of alternate(servers, run.rounds)) {
    const { latency, pauseMs } = await drive(server);
    const peakMib = peakResidentBytes(server.processId) / MIB;
    run.record(
      { scenario, system: server.system, round },
      { p50Ms: latency.p50, p99Ms: latency.p99, pauseMs, peakMib },
    );
  }
}

async function expectKeys({ system, target }: Server, expected: number): Promise<void> {
  const keys = await ask<number>(target.port, "DBSIZE");
  if (keys !== expected) throw new BenchError(`${system} has ${keys} keys instead of ${expected}.`);
}
