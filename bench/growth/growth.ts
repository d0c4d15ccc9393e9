/** `npm run bench:growth`: measures writes with more followers, keys, bytes and connections. */
import { join } from "node:path";
import { writePlot } from "../plot/render.ts";
import { BenchError } from "../runner/bench-error.ts";
import { MEMORY_KEYS_MIN, measureMemory } from "../runner/memory.ts";
import { type Chosen, common, flag, integers, oneOf, option } from "../runner/options.ts";
import { defineSuite, plotSeries, ratioFigure } from "../runner/report.ts";
import { readSamples, type Series, toRows, toSeries } from "../runner/samples.ts";
import type { Case, Session } from "../runner/session.ts";
import { count } from "../runner/words.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { type Point, writesOfSize } from "../workloads.ts";

const AXES = { followers: "followers", data: "keys", values: "bytes", connections: "connections" };
const WRITES = { workload: "writes", connections: 100 } as const;
/** Six replicas of this many keys do not fit in memory. */
const LARGE = { followers: 1, points: [{ ...WRITES, keys: 10_000_000, valueBytes: 16 }] };

const VALUE_BYTES = ["16,100,1024,4096,16384,65536,262144,1048576", "100,4096,65536"] as const;
const CONNECTIONS = ["1,2,5,10,20,50,100,200,500,1000", "1,20,500"] as const;

const OPTIONS = {
  only: common.only(["followers", "data", "checks", "values", "connections"] as const),
  followers: integers("--followers <list>", "followers", [1, 30], ["1,2,3,5,7,10,15", "1,5,15"]),
  keys: integers("--keys <list>", "keys", [100, 1e7], ["1000,10000,100000,1000000", "1000,100000"]),
  valueBytes: integers("--value-bytes <list>", "value sizes", [1, 2 ** 20], VALUE_BYTES),
  connections: integers("--connections <list>", "connections", [1, 2_000], CONNECTIONS),
  rounds: common.rounds("rounds per point", 4, 1),
  seconds: common.seconds("duration of each load", 2, 1),
  warmUpSeconds: common.warmUpSeconds("load on each group before the first round", 8, 2),
  large: flag("--large", "also use 10,000,000 small keys (needs ten more minutes and 16 GiB)"),
  storage: option("--storage <kind>", "memory or disk", oneOf(["memory", "disk"]), {
    usual: "memory",
  }),
  quick: flag("--quick", "use fewer points and rounds (about three minutes)"),
  redraw: flag("--redraw", "only redraw the plots from growth.csv in --out"),
  disk: common.disk(),
  out: common.out("output directory", "bench/out/growth"),
};

type GrowthOptions = Chosen<typeof OPTIONS>;

export const growth = defineSuite({
  command: "bench:growth",
  about:
    "Measures write throughput, latency, CPU time and memory as the number of followers, keys " +
    "and connections and the value size grow. Takes about fifteen minutes.",
  options: OPTIONS,
  async instead({ redraw, out }) {
    if (!redraw) return false;
    const file = Bun.file(join(out, "growth.csv"));
    if (!(await file.exists())) {
      throw new BenchError(`${out} has no growth.csv; run the benchmark without --redraw first.`);
    }
    for (const plot of plotsOf(toSeries(readSamples(await file.text())))) {
      if (plot) await writePlot(out, plot);
    }
    return true;
  },
  async measure(session, options) {
    for (const part of options.only) {
      if (part === "checks") await measureChecks(session, options);
      else await measureAxis(session, part, options);
    }
  },
  analyze: (series) => ({
    csv: { growth: toRows(series.flatMap(({ samples }) => samples)) },
    plots: plotsOf(series),
    figures: series.filter(({ part }) => part === "checks").flatMap(checkFigures),
  }),
});

function checkFigures(series: Series) {
  return ratioFigure(series, series.point.startsWith("writes") ? "perSecond" : "leaderMicros");
}

type Axis = keyof typeof AXES;

interface PlannedGroup {
  readonly followers: number;
  readonly points: readonly Point[];
}

/** The groups of an axis. The groups of one batch run at the same time. */
export function batchesOf(axis: Axis, options: GrowthOptions): PlannedGroup[][] {
  const group = (...points: Point[]) => ({ followers: 5, points });
  switch (axis) {
    case "followers":
      return [options.followers.map((followers) => ({ followers, points: [WRITES] }))];
    case "data":
      return [
        options.keys.map((keys) => group({ ...WRITES, keys })),
        ...(options.large ? [[LARGE]] : []),
      ];
    case "connections":
      return [[group(...options.connections.map((connections) => ({ ...WRITES, connections })))]];
    case "values": {
      // Groups with large values run one at a time, because together they would fill the memory.
      const batches = Map.groupBy(options.valueBytes, (bytes) => Math.max(bytes, 4_096));
      return [...batches.values()].map((sizes) =>
        sizes.map((bytes) => group(writesOfSize(bytes, WRITES.connections))),
      );
    }
  }
}

function deploy(session: Session, name: string, followers: number, { storage }: GrowthOptions) {
  const own = { followers, quorum: Math.min(3, followers), onDisk: storage === "disk" };
  return session.deploy(name, (at) => startKvnode({ ...at, ...own }));
}

async function measureAxis(session: Session, axis: Axis, options: GrowthOptions): Promise<void> {
  for (const batch of batchesOf(axis, options)) {
    await using stack = new AsyncDisposableStack();
    const cases: Case[] = [];
    for (const { followers, points } of batch) {
      const labelOf = ({ keys = 0, valueBytes = 0, connections }: Point) =>
        count({ followers, data: keys, values: valueBytes, connections }[axis]);
      const name = `${points.map(labelOf).join("/")} ${AXES[axis]}`;
      const deployment = stack.use(await deploy(session, name, followers, options));
      for (const point of points) {
        const each = { system: "kvnode", deployment, point, label: labelOf(point) };
        const isLarge = axis === "data" && (point.keys ?? 0) >= MEMORY_KEYS_MIN;
        await (isLarge ? measureMemory(session, each) : session.fill(each));
        cases.push(each);
      }
    }
    await session.rounds(axis, cases, options);
  }
}

/** Checks that listings and `/status` stay cheap with many keys, and how scans delay writes. */
async function measureChecks(session: Session, options: GrowthOptions): Promise<void> {
  await using few = await deploy(session, "few keys", 5, options);
  await using many = await deploy(session, "many keys", 5, options);
  const [fewKeys = 0, manyKeys = 0] = [options.keys[0], options.keys.at(-1)];
  const reads = (["list", "status"] as const).flatMap((workload): Case[] => {
    const point = (keys: number) => ({ workload, connections: 1, keys });
    return [
      { system: "few keys", deployment: few, point: point(fewKeys) },
      { system: "many keys", baseline: "few keys", deployment: many, point: point(manyKeys) },
    ];
  });
  const get = async (path: string) => {
    const response = await fetch(many.group.leader + path);
    for await (const _ of response.body ?? []);
    if (!response.ok) throw new BenchError(`GET ${path} returned status ${response.status}.`);
  };
  const pollStatus = async () => {
    const timer = setInterval(() => get("/status").catch(() => {}), 100);
    return { [Symbol.dispose]: () => clearInterval(timer) };
  };
  const point = { workload: "writes", connections: 20, keys: Math.min(1_000, manyKeys) } as const;
  const writes = { deployment: many, point, baseline: "undisturbed" };
  for (const each of reads) await session.fill(each);
  const cases: Case[] = [
    ...reads,
    { system: "undisturbed", deployment: many, point },
    { ...writes, system: "/status every 100 ms", setUp: pollStatus },
    { ...writes, system: "during /digest", task: () => get("/digest") },
    { ...writes, system: "during /dump", task: () => get("/dump") },
  ];
  await session.rounds("checks", cases, options);
}

export function plotsOf(series: readonly Series[]) {
  return Object.entries(AXES).map(([name, unit]) => {
    const xName = unit === "bytes" ? "value size in bytes" : `number of ${unit}`;
    const own = series.filter(({ part }) => part === name);
    const chart = { name, title: `Writes by ${xName}`, xName };
    return plotSeries(own, chart, ["perSecond", "p99Ms", "nodesMicros"]);
  });
}
