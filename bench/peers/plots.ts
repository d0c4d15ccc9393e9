/** The plots of a run; each is undefined where nothing of it was measured. */
import { barsPlot } from "../plot/bars.ts";
import type { Plot } from "../plot/render.ts";
import { count } from "../runner/words.ts";
import { CONTESTANTS } from "./contestants.ts";
import { REPLICAS } from "./deployments/deployment.ts";
import { BASE, type Load, type Point } from "./plan.ts";
import { dotsPlot, linesPlot } from "./plot-kinds.ts";
import { isSame, medianAt, pointsIn, type Results } from "./runs.ts";

/** Who is measured. */
const WHO =
  `kvnode and the reports: 1 leader, ${REPLICAS} followers. Redis: 1 master, ${REPLICAS} replicas` +
  ", SET + WAIT. etcd: asked at its leader.";

const WHERE =
  "Warm. All processes and the driver share the cores. Closed loop; bars: worst–best round.";

export const PLOTS: readonly ((results: Results) => Plot | undefined)[] = [
  ...[throughputPlot, latencyPlot, quorumPlot, valuesPlot, readsPlot, processorPlot, memoryPlot],
];

/** Writes a second by number of connections. */
function throughputPlot(results: Results): Plot | undefined {
  const base = basePoint(results);
  return linesPlot(results, {
    name: "throughput",
    title: "How many writes a second?",
    subtitle: `${describeBytes(base.valueBytes)}, ${base.quorum} confirm. ${WHO}\n${WHERE}`,
    xName: "Connections, each with one write under way",
    yName: "Writes per second (logarithmic)",
    places: placesAlong("connections", String, results),
    logarithmic: true,
  });
}

/** How long a write takes: median and 99th percentile of each contestant. */
function latencyPlot(results: Results): Plot | undefined {
  const point = basePoint(results);
  const text = (ms: number) => `${ms >= 10 ? count(ms) : ms.toPrecision(2)} ms`;
  return dotsPlot(results, {
    name: "latency",
    title: "How long does a write take?",
    subtitle:
      `${describeConnections(point.connections)}, ${describeBytes(point.valueBytes)}, ` +
      `${point.quorum} confirm; warm, medians of the rounds.\n${WHO}`,
    xName: "Milliseconds (logarithmic)",
    point,
    dots: [
      { name: "median", value: ({ load }) => load.writes.p50, text },
      { name: "99th percentile", value: ({ load }) => load.writes.p99, text },
    ],
  });
}

/** Writes a second by write quorum; etcd's majority is what it is. */
function quorumPlot(results: Results): Plot | undefined {
  const base = basePoint(results);
  return linesPlot(results, {
    name: "quorum",
    title: "What does it cost to wait for more nodes?",
    subtitle:
      `Writes of ${describeBytes(base.valueBytes)}, ${describeConnections(base.connections)}; ` +
      `kvnode’s write quorum, and k of Redis’s WAIT k.\n${WHERE}`,
    xName: "Nodes beside the leader that confirm",
    yName: "Writes per second",
    places: placesAlong("quorum", (quorum) => `${quorum} of 5`, results),
    logarithmic: false,
    names: ["kvnode-resp", "kvnode-memory", "kvnode-disk", "redis"],
  });
}

/** Writes a second by the size of a value. */
function valuesPlot(results: Results): Plot | undefined {
  const base = basePoint(results);
  return linesPlot(results, {
    name: "values",
    title: "What do larger values cost?",
    subtitle: `${describeConnections(base.connections)}, ${base.quorum} confirm. ${WHO}\n${WHERE}`,
    xName: "Size of a value",
    yName: "Writes per second (logarithmic)",
    places: placesAlong("valueBytes", describeBytes, results),
    logarithmic: true,
  });
}

const GROUPS: readonly (readonly [load: Load, label: string])[] = [
  ["reads", "reads at the leader"],
  ["spread-reads", "reads over all nodes"],
  ["mix", "nine reads for each write"],
];

/** Reads a second: at the leader, over all nodes, and mixed with writes. */
function readsPlot(results: Results): Plot | undefined {
  const point = basePoint(results);
  const groups = GROUPS.filter(([load]) => results.runs.some((run) => run.point.load === load));
  const series = CONTESTANTS.map(({ name, title, color, way }) => ({
    title,
    color,
    light: way === "etcd-gateway",
    values: groups.map(([load]) => {
      const rate = medianAt(results, name, { ...point, load }, (run) => run.load.servedPerSecond);
      return rate?.median;
    }),
  })).filter(({ values }) => values.some((value) => value !== undefined));
  if (series.length === 0) return undefined;
  const plot = barsPlot({
    name: "reads",
    title: "How many reads a second?",
    subtitle:
      `${describeConnections(point.connections)}, values of ${describeBytes(point.valueBytes)}; ` +
      "warm, medians of the rounds. Every read is answered by the node that is asked,\n" +
      "from what it holds (etcd: serializable). All processes and the driver share the cores.",
    xName: "",
    yName: "Operations per second",
    groups: groups.map(([, label]) => label),
    series,
  });
  // Wider than the others, so that the numbers on six bars side by side do not touch.
  return { ...plot, width: 1200 };
}

/** What a write costs the processors, all processes of a system together. */
function processorPlot(results: Results): Plot | undefined {
  const point = basePoint(results);
  return dotsPlot(results, {
    name: "processor",
    title: "What does a write cost the processors?",
    subtitle:
      `User and system time of all processes of a warm system, without the driver; ` +
      `${describeConnections(point.connections)}, ${describeBytes(point.valueBytes)}, ` +
      `${point.quorum} confirm.\n${WHO}`,
    xName: "Microseconds for each write (logarithmic)",
    point,
    dots: [
      {
        name: "processor time",
        value: ({ systemMicros }) => systemMicros,
        text: (micros) => `${count(micros)} µs`,
      },
    ],
  });
}

/** What a key takes at the leader and at a follower. */
function memoryPlot({ memory }: Results): Plot | undefined {
  const [first] = memory;
  if (first === undefined) return undefined;
  return barsPlot({
    name: "memory",
    title: "What does a key take of memory?",
    subtitle:
      `Growth of resident memory by ${count(first.keys)} keys with different values of 100 ` +
      "bytes, divided by their number.",
    xName: "",
    yName: "Bytes for each key",
    groups: ["leader", "follower (median of five)"],
    series: memory.map(({ system, leaderBytes, followerBytes }) => {
      const contestant = CONTESTANTS.find((each) => each.system === system);
      return {
        title: contestant?.title ?? system,
        color: contestant?.color ?? "",
        values: [leaderBytes, followerBytes],
      };
    }),
  });
}

/** The base point, and all points that differ from it in this alone. */
function placesAlong(
  axis: "connections" | "quorum" | "valueBytes",
  label: (value: number) => string,
  results: Results,
) {
  const base = basePoint(results);
  return pointsIn(results)
    .filter((point) => isSame({ ...point, [axis]: base[axis] }, base))
    .map((point) => ({ label: label(point[axis]), point }));
}

/** The base point with its few connections, or the fewest that were asked for. */
function basePoint({ runs }: Pick<Results, "runs">): Point {
  const { quorum, valueBytes } = BASE;
  const asked = runs
    .filter(({ point }) => point.quorum === quorum && point.valueBytes === valueBytes)
    .map(({ point }) => point.connections);
  const [few] = BASE.connections;
  const connections = asked.includes(few) ? few : Math.min(...asked);
  return { load: "writes", quorum, valueBytes, connections };
}

/** `16 bytes`, `64 KiB` */
function describeBytes(bytes: number): string {
  return bytes >= 1024 && bytes % 1024 === 0 ? `${bytes / 1024} KiB` : `${bytes} bytes`;
}

/** `20 connections` */
function describeConnections(connections: number): string {
  return `${connections} ${connections === 1 ? "connection" : "connections"}`;
}
