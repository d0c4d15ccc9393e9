/** `npm run bench:peers`: compares kvnode with Redis and etcd. */
import { barChart } from "../plot/charts.ts";
import { BenchError, EXIT_USAGE } from "../runner/bench-error.ts";
import { inPart } from "../runner/figures.ts";
import { MEMORY_KEYS_MIN, measureMemory } from "../runner/memory.ts";
import { type Analysis, defineSuite, plotSeries, ratioFigure } from "../runner/report.ts";
import { type Series, toRows } from "../runner/samples.ts";
import type { Case, Session } from "../runner/session.ts";
import type { KvnodeOptions } from "../systems/kvnode.ts";
import { installLines, isInstalled, SYSTEMS, type SystemName } from "../systems/systems.ts";
import { resolvePoint } from "../workloads.ts";
import { baseConnections, OPTIONS, type PeersOptions, partsOf, TARGETS } from "./plan.ts";

const IN_MEMORY: readonly SystemName[] = ["kvnode-resp", "kvnode-memory", "redis"];
const COLD_SECONDS = 2;

export const peers = defineSuite({
  command: "bench:peers",
  about:
    "Compares kvnode, in memory and on disk, with Redis (SET and WAIT) and etcd. Starts all " +
    "systems and sends each the same workloads, in alternating rounds. Takes about an hour; use " +
    "--quick, --systems, --loads or --only for less.",
  options: OPTIONS,
  check({ memoryKeys }) {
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
    const options = { ...given, systems: given.systems.filter((name) => isUsable(session, name)) };
    const { only, systems } = options;
    if (only.includes("cold") && options.loads.includes("writes")) {
      for (const name of systems) {
        if (IN_MEMORY.includes(name)) await measureColdStarts(session, name, options);
      }
    }
    if (only.includes("warm") && options.memoryKeys > 0) await compareMemory(session, options);
    if (only.some((part) => part !== "cold")) await measureWarm(session, options);
  },
  analyze,
});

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

async function measureWarm(session: Session, options: PeersOptions): Promise<void> {
  const { only, followers, seconds } = options;
  await using stack = new AsyncDisposableStack();
  const running: (Omit<Case, "point"> & { system: SystemName })[] = [];
  for (const system of options.systems) {
    if (!only.includes("warm") && /etcd|disk/.test(system)) continue;
    const deployment = stack.use(await deploy(session, system, { followers }));
    if (deployment) running.push({ system, deployment, baseline: SYSTEMS[system].baseline });
  }
  for (const { part, points, ...rounds } of partsOf(options)) {
    const cases = points.flatMap((each) =>
      running
        .filter(({ system }) => SYSTEMS[system].supports?.(resolvePoint(each.point)) ?? true)
        .map((system) => ({ ...system, ...each })),
    );
    await session.rounds(part, cases, { ...rounds, seconds });
  }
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
  const all = baseConnections(options.connections);
  for (const connections of all) {
    const point = { workload: "writes", connections } as const;
    const reference = { system: baseline, deployment: warm, point };
    console.error(`cold starts: ${name}, ${connections} connections`);
    await session.load(reference, { seconds: options.coldWarmUpSeconds / all.length });
    for (let round = 1; round <= options.coldRounds; round++) {
      const limits = { part: "cold", round, seconds: COLD_SECONDS };
      for (const [system, settings] of variants) {
        await using deployment = await deploy(session, name, {
          followers,
          label: system,
          settings,
        });
        if (deployment) await session.measure({ system, baseline, deployment, point }, limits);
      }
      await session.measure(reference, limits);
    }
  }
}

async function compareMemory(session: Session, options: PeersOptions): Promise<void> {
  const { followers, memoryKeys: keys } = options;
  const rows = [];
  for (const system of ["kvnode-memory", "redis"] as const) {
    if (!options.systems.includes(system)) continue;
    await using deployment = await deploy(session, system, { followers });
    const point = { workload: "writes", connections: 20, keys } as const;
    if (deployment) rows.push(await measureMemory(session, { system, deployment, point }));
  }
  const { figures, csv, plots } = session.results;
  const [ours, redis] = rows;
  if (ours === undefined) return;
  for (const role of redis ? (["leader", "follower"] as const) : []) {
    const ratio = ours[`${role}Bytes`] / (redis?.[`${role}Bytes`] ?? Number.NaN);
    figures.push(inPart("memory per key")(`${role} / Redis`, ratio, "×", { digits: 2, atMost: 2 }));
  }
  const points = rows.flatMap(({ system, leaderBytes, followerBytes }) => [
    [system, "leader", leaderBytes] as const,
    [system, "follower", followerBytes] as const,
  ]);
  const subtitle = `Growth of resident memory for ${keys} keys with 100-byte values.`;
  const panels = [{ yName: "bytes per key", points }];
  csv.memory = toRows(rows);
  plots.push(barChart({ name: "memory", title: "Memory per key", subtitle, panels }));
}

export function analyze(series: readonly Series[]): Analysis {
  const of = (part: string) => series.filter((each) => each.part === part);
  const matching = (pattern: RegExp) => of("workloads").filter(({ point }) => pattern.test(point));
  const writes = matching(/^writes,/);
  const first = matching(new RegExp(`,${of("workloads")[0]?.point.split(",")[1]}$`));
  const axis = (name: string, xName: string) =>
    plotSeries(of(name), { name, title: `Write throughput by ${xName}`, xName });
  const cold = of("cold").filter(({ system }) => system.startsWith("kvnode"));
  const figures = TARGETS.flatMap(([system, point, measure, target]) =>
    of("workloads")
      .filter((each) => each.system === system && each.point === point)
      .flatMap((each) => ratioFigure(each, measure, target)),
  );
  return {
    figures: [
      ...figures,
      ...cold.flatMap((each) => ratioFigure(each, "perSecond", { atLeast: 0.8 })),
    ],
    csv: { cold: toRows(of("cold").flatMap(({ samples }) => samples)) },
    plots: [
      plotSeries(first, { name: "workloads", title: "Throughput by workload" }),
      plotSeries(matching(/reads|mix/), { name: "reads", title: "Read throughput" }),
      plotSeries(writes, { name: "latency", title: "Write latency" }, ["p50Ms", "p99Ms"]),
      plotSeries(writes, { name: "processor", title: "CPU time per write" }, ["nodesMicros"]),
      axis("throughput", "connections"),
      axis("quorum", "write quorum"),
      axis("values", "value size in bytes"),
    ],
  };
}
