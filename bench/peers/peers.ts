/** `npm run bench:peers`: compares kvnode with Redis and etcd. */
import { basename } from "node:path";
import { DelayingProxy } from "../cluster/delaying-proxy.ts";
import { checkAgainst, takeOther } from "../guard/builds.ts";
import { BenchError, EXIT_USAGE } from "../runner/bench-error.ts";
import { inPart } from "../runner/figures.ts";
import { MEMORY_KEYS_MIN, measureMemory } from "../runner/memory.ts";
import { defineSuite } from "../runner/report.ts";
import { toRows } from "../runner/samples.ts";
import { type Case, type Session, WARM_OPERATIONS } from "../runner/session.ts";
import { type Deployment, localTarget } from "../systems/deployment.ts";
import type { KvnodeOptions } from "../systems/kvnode.ts";
import { installLines, isInstalled, SYSTEMS, type SystemName } from "../systems/systems.ts";
import { resolvePoint } from "../workloads.ts";
import { analyze } from "./analysis.ts";
import { countRounds } from "./pipeline-rounds.ts";
import {
  DELAY_MS,
  DELAYED,
  HELD,
  OPTIONS,
  type PeersOptions,
  pointsOf,
  roundsOf,
  runsPart,
  TWINS,
} from "./plan.ts";
import { profile } from "./profile.ts";
import { checkSameArguments, compareSameArguments } from "./same-arguments/same-arguments.ts";

const IN_MEMORY: readonly SystemName[] = ["kvnode-resp", "kvnode-memory", "redis"];

export const peers = defineSuite({
  command: "bench:peers",
  about:
    "Compares three kvnode nodes with Redis, two replicas and WAIT 1: in memory, on disk, over " +
    "HTTP and with 1 ms between the nodes, in alternating rounds. Takes about half an hour; use " +
    "--only, --systems or --loads for less, and --systems for etcd. --only same-arguments " +
    "compares one kvnode redis-server with one Redis instead, in about 13 minutes.",
  options: OPTIONS,
  check(options) {
    const { memoryKeys, only } = options;
    checkAgainst(options);
    if (only.includes("same-arguments")) checkSameArguments(options);
    if (memoryKeys === 0 || memoryKeys >= MEMORY_KEYS_MIN) return;
    const rule = `must be 0 or a whole number of at least ${MEMORY_KEYS_MIN}`;
    throw new BenchError(`--memory-keys "${memoryKeys}": ${rule}.`, EXIT_USAGE);
  },
  async instead({ packages }) {
    const programs = ["redis-server", "etcd"] as const;
    if (packages) console.log(installLines(programs.filter((each) => !isInstalled(each))));
    return packages;
  },
  async measure(session, given) {
    if (given.profile) return await profile(session, given);
    if (given.only.includes("same-arguments")) await compareSameArguments(session, given);
    if (given.only.every((part) => part === "same-arguments")) return;
    const options = { ...given, systems: given.systems.filter((name) => isUsable(session, name)) };
    if (runsPart(options, "in-memory")) await measureWarm(session, options, false);
    if (runsPart(options, "delayed")) await measureDelayed(session, options);
    if (runsPart(options, "rounds") && options.systems.includes("kvnode-resp"))
      await countRounds(session, options);
    if (runsPart(options, "per-key") && options.memoryKeys > 0)
      await compareMemory(session, options);
    if (runsPart(options, "on-disk")) await measureWarm(session, options, true);
    for (const name of options.only.includes("cold") ? options.systems : []) {
      if (IN_MEMORY.includes(name)) await measureColdStarts(session, name, options);
    }
  },
  analyze,
});

/** `npm run bench:limit`: the writes of `bench:peers` beside their upper bounds. */
export const limit = {
  ...peers,
  run: (args: readonly string[]) =>
    peers.run([
      "--systems=kvnode-resp,kvnode-memory,kvnode-single,kvnode-disk,relay-resp,relay-http",
      "--only=in-memory,on-disk,per-key",
      ...["--loads=writes", "--memory-keys=0", "--out=bench/out/limit", ...args],
    ]),
};

function isUsable({ results }: Session, name: SystemName): boolean {
  const { program } = SYSTEMS[name];
  if (isInstalled(program)) return true;
  const reason = `skipped because ${program} is not installed; see --packages`;
  console.error(`${name}: ${reason}`);
  results.environment.set(name, reason);
  return false;
}

/** Returns undefined if the system does not start, so that the others are still measured. */
async function deploy(
  session: Session,
  name: SystemName,
  { followers, label = name, ...own }: { followers: number; label?: string } & KvnodeOptions,
) {
  const group = { followers, quorum: Math.ceil(followers / 2) };
  try {
    return await session.deploy(label, (at) => SYSTEMS[name].start({ ...at, ...group, ...own }));
  } catch (error) {
    if (!(error instanceof BenchError)) throw error;
    session.results.errors.push(`${label} did not start: ${error.message}`);
    return undefined;
  }
}

/** Starts and warms up each system once. Disks run apart, because they stay busy after a load. */
async function measureWarm(session: Session, options: PeersOptions, onDisk: boolean) {
  const { followers } = options;
  const systems = new Map<SystemName, KvnodeOptions>();
  for (const name of options.systems) {
    if ((SYSTEMS[name].onDisk ?? false) === onDisk) systems.set(name, {});
  }
  if (!onDisk && (options.against || options.againstExecutable || systems.has("kvnode-previous"))) {
    const { name, executable } = await takeOther(options, await session.makeDirectory());
    session.results.environment.set("Other build", options.against ? name : basename(name));
    systems.set("kvnode-previous", { executable });
  }
  await using stack = new AsyncDisposableStack();
  const cases: Case[] = [];
  for (const [system, own] of systems) {
    const deployment = stack.use(await deploy(session, system, { followers, ...own }));
    if (deployment === undefined) continue;
    const { baselines = [] } = SYSTEMS[system];
    const baseline = baselines.find((name) => systems.has(name as SystemName));
    cases.push(...casesOf(system, options, { system, deployment, baseline }));
  }
  const ours = (title: string) =>
    cases.find(({ system, label }) => system === "kvnode-resp" && label === title);
  for (const { row, twin, system } of TWINS) {
    const simpler = ours(twin);
    if (simpler && ours(row)) cases.push({ ...simpler, system, label: row, baseline: undefined });
  }
  const part = onDisk ? "on disk" : "in memory";
  if (options.warmUp !== 0) await session.measureCold(cases, { part: `${part}, cold`, round: 1 });
  await session.rounds(part, byPoint(cases), roundsOf(options));
}

async function measureDelayed(session: Session, options: PeersOptions): Promise<void> {
  const { followers } = options;
  using proxy = new DelayingProxy(DELAY_MS);
  await using stack = new AsyncDisposableStack();
  const cases: Case[] = [];
  for (const name of ["kvnode-resp", "redis"] as const) {
    if (!options.systems.includes(name)) continue;
    const system = `${name}, ${DELAYED}`;
    const deployment = stack.use(await deploy(session, name, { followers, label: system, proxy }));
    if (deployment === undefined) continue;
    const baseline = name === "redis" ? undefined : `redis, ${DELAYED}`;
    cases.push(...casesOf(name, options, { system, deployment, baseline }));
    if (name !== "redis") continue;
    const held = {
      system: `redis, ${HELD}`,
      baseline: system,
      deployment: behind(proxy, deployment),
    };
    cases.push(...casesOf(name, options, held).filter(({ point }) => point.jobs || point.jobBatch));
  }
  await session.rounds(DELAYED, byPoint(cases), roundsOf(options));
}

/**
 * BullMQ sends no WAIT, so a delay between the nodes costs Redis nothing. Reaching Redis through
 * the same proxy adds one round of replication to each reply, which is what kvnode waits for.
 */
function behind(proxy: DelayingProxy, deployment: Deployment): Deployment {
  let port: number | undefined;
  return {
    ...deployment,
    async connect(point) {
      const direct = await deployment.connect(point);
      port ??= proxy.open(direct.targets[0]?.port ?? 0);
      return { ...direct, targets: [localTarget(port)] };
    },
  };
}

function casesOf(name: SystemName, options: PeersOptions, shared: Omit<Case, "point">): Case[] {
  const { supports = () => true } = SYSTEMS[name];
  const points = pointsOf(options).filter(({ point }) => supports(resolvePoint(point)));
  return points.map((each) => ({ ...each, ...shared }));
}

function byPoint(cases: readonly Case[]): Case[] {
  return [...Map.groupBy(cases, ({ label }) => label).values()].flat();
}

/**
 * The machine's speed drifts during the time that a group needs to warm up, so each new group is
 * compared with a group that is already warm, right after it.
 */
async function measureColdStarts(session: Session, name: SystemName, options: PeersOptions) {
  const { followers, nodeWarmUpSeconds } = options;
  const baseline = `${name}, warm`;
  await using warm = await deploy(session, name, { followers, label: baseline });
  if (warm === undefined) return;
  const variants = new Map<string, Record<string, string>>([[name, {}]]);
  if (nodeWarmUpSeconds > 0 && name !== "redis") {
    variants.set(`${name}, WARM_UP=${nodeWarmUpSeconds}s`, { WARM_UP: `${nodeWarmUpSeconds}s` });
  }
  for (const connections of options.connections) {
    const point = { workload: "writes", connections } as const;
    const reference = { system: baseline, deployment: warm, point };
    console.error(`cold starts: ${name}, ${connections} connections`);
    await session.warmUp(reference, options.warmUp ?? WARM_OPERATIONS);
    for (let round = 1; round <= options.coldRounds; round++) {
      const at = { part: "cold", round };
      for (const [system, settings] of variants) {
        const own = { followers, label: system, settingsOf: () => settings };
        await using deployment = await deploy(session, name, own);
        if (deployment) await session.measureCold([{ system, baseline, deployment, point }], at);
      }
      await session.measureCold([reference], at);
    }
  }
}

async function compareMemory(session: Session, options: PeersOptions): Promise<void> {
  const { followers, memoryKeys: keys } = options;
  const point = { workload: "ttl-writes", connections: 10, pipeline: 50, keys } as const;
  const settingsOf = () => ({ BUN_OPTIONS: `--preload=${import.meta.dir}/collect-garbage.ts` });
  const rows = [];
  for (const system of ["kvnode-resp", "redis"] as const) {
    if (!options.systems.includes(system)) continue;
    await using deployment = await deploy(session, system, { followers, settingsOf });
    if (deployment) rows.push(await measureMemory(session, { system, deployment, point }));
  }
  session.results.csv.memory = toRows(rows);
  const [ours, redis] = rows;
  if (ours === undefined || redis === undefined) return;
  const figure = inPart("memory per key with a TTL");
  for (const role of ["leader", "follower"] as const) {
    const ratio = ours[`${role}Bytes`] / redis[`${role}Bytes`];
    session.results.figures.push(figure(`${role} / Redis`, ratio, "×", { digits: 2 }));
  }
}
