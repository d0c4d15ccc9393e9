/** Kills a primary under load, and measures how long its partitions are down and what is lost. */
import { median, sum } from "simple-statistics";
import { lineChart } from "../plot/charts.ts";
import { BenchError } from "../runner/bench-error.ts";
import { type Figure, inPart } from "../runner/figures.ts";
import type { Results } from "../runner/results.ts";
import { toRows } from "../runner/samples.ts";
import { type FOUR_WORKERS, type Heartbeats, PartitionedCluster } from "./cluster.ts";
import { primariesOf } from "./cluster-map.ts";
import { findLost } from "./keys.ts";
import { type PartitionLog, startPartitionWriters, unacknowledgedIn } from "./partition-writers.ts";

/** Unmeasured load, because a worker that has just started is slow. */
const WARM_UP_MS = 1_500;
/** Load before the kill, and after all partitions have recovered. */
const BASELINE_MS = 2_000;
const POLL_MS = 20;
/** The benchmark fails if a failover exceeds `boundMs` by this much. */
const GRACE_MS = 20_000;
const SLICE_MS = 100;

export interface FailoverCase extends Readonly<typeof FOUR_WORKERS> {
  readonly name: string;
  readonly heartbeats: Heartbeats;
  /** The longest outage of a partition that the heartbeat settings explain. */
  readonly boundMs: number;
  readonly rounds: number;
  /** The pause between two writes to a partition. */
  readonly pauseMs: number;
}

export interface FailoverRound {
  readonly case: FailoverCase;
  readonly round: number;
  /** For each partition, the longest time without an acknowledgment after the kill. */
  readonly affectedGapsMs: readonly number[];
  readonly otherGapsMs: readonly number[];
  readonly acknowledged: number;
  readonly lost: number;
  readonly unacknowledged: number;
  readonly timeline: Timeline;
}

/** Acknowledgments per slice; `fromMs` is relative to the kill. */
type Timeline = readonly { fromMs: number; affected: number; others: number }[];

/** Kills the workers of one cluster in turn. Each is restarted before the next is killed. */
export async function measureFailover(
  directory: string,
  which: FailoverCase,
): Promise<FailoverRound[]> {
  await using cluster = await PartitionedCluster.start({ ...which, directory, durable: true });
  const rounds: FailoverRound[] = [];
  for (let round = 1; round <= which.rounds; round++) {
    const outcome = await runRound(cluster, which, round);
    rounds.push(outcome);
    console.error(
      `${which.name}, round ${round}: ${Math.round(median([...outcome.affectedGapsMs]))} ms ` +
        `without writes, ${outcome.lost} of ${outcome.acknowledged} lost`,
    );
  }
  return rounds;
}

async function runRound(
  cluster: PartitionedCluster,
  which: FailoverCase,
  round: number,
): Promise<FailoverRound> {
  const { partitions, pauseMs } = which;
  const before = await cluster.map();
  const primaries = cluster.running.filter(
    (worker) => primariesOf(before, cluster.addressOf(worker)).length > 0,
  );
  const victim = primaries[(round - 1) % primaries.length] ?? 0;
  const affected = new Set(primariesOf(before, cluster.addressOf(victim)));
  const { addresses } = cluster;
  const writers = startPartitionWriters({
    addresses,
    partitions,
    pauseMs,
    prefix: `round-${round}`,
  });
  await Bun.sleep(WARM_UP_MS + BASELINE_MS);
  const killedAtMs = performance.now();
  await cluster.kill(victim);
  await untilWritten(writers.logs, affected, killedAtMs, which);
  await Bun.sleep(BASELINE_MS);
  const logs = await writers.end();
  const untilMs = performance.now();
  const keys = logs.flatMap((each) => each.keys);
  const lost = await findLost(await cluster.map(), keys);
  cluster.launch(victim);
  await cluster.waitUntilBalanced();

  const gaps = (of: (partition: number) => boolean) =>
    logs
      .filter(({ partition }) => of(partition))
      .map(({ atMs }) => longestGapMs(atMs, killedAtMs, untilMs));
  return {
    case: which,
    round,
    affectedGapsMs: gaps((partition) => affected.has(partition)),
    otherGapsMs: gaps((partition) => !affected.has(partition)),
    acknowledged: keys.length,
    lost: lost.length,
    unacknowledged: unacknowledgedIn(logs),
    timeline: timelineOf(logs, affected, { killedAtMs, untilMs }),
  };
}

async function untilWritten(
  logs: readonly PartitionLog[],
  affected: ReadonlySet<number>,
  killedAtMs: number,
  { name, boundMs }: FailoverCase,
): Promise<void> {
  // Ignore acknowledgments that the killed worker had already sent.
  const countFromMs = killedAtMs + 10 * POLL_MS;
  for (;;) {
    const waiting = logs.filter(({ partition, atMs }) => {
      return affected.has(partition) && (atMs.at(-1) ?? 0) < countFromMs;
    });
    if (waiting.length === 0) return;
    if (performance.now() > killedAtMs + boundMs + GRACE_MS) {
      const which = waiting.map(({ partition }) => partition).join(", ");
      throw new BenchError(`${name}: these partitions did not recover: ${which}.`);
    }
    await Bun.sleep(POLL_MS);
  }
}

function timelineOf(
  logs: readonly PartitionLog[],
  affected: ReadonlySet<number>,
  { killedAtMs, untilMs }: { killedAtMs: number; untilMs: number },
): Timeline {
  const fromMs = -BASELINE_MS;
  const count = Math.floor((untilMs - killedAtMs + BASELINE_MS) / SLICE_MS);
  const slices = { fromMs: killedAtMs + fromMs, sliceMs: SLICE_MS, count };
  const of = (isAffected: boolean) => {
    const those = logs.filter(({ partition }) => affected.has(partition) === isAffected);
    return countBySlice(
      those.flatMap(({ atMs }) => atMs),
      slices,
    );
  };
  const others = of(false);
  return of(true).map((affected, at) => {
    return { fromMs: fromMs + at * SLICE_MS, affected, others: others[at] ?? 0 };
  });
}

/** The longest gap between acknowledgments that ends after `fromMs`; `untilMs` ends the last. */
export function longestGapMs(atMs: readonly number[], fromMs: number, untilMs: number): number {
  let longest = 0;
  let last = Number.NaN;
  for (const at of atMs) {
    if (at > untilMs) break;
    if (at >= fromMs) longest = Math.max(longest, at - (Number.isNaN(last) ? fromMs : last));
    last = at;
  }
  return Math.max(longest, untilMs - (Number.isNaN(last) ? fromMs : last));
}

/** Counts the times that fall into each slice. */
export function countBySlice(
  atMs: Iterable<number>,
  slices: { readonly fromMs: number; readonly sliceMs: number; readonly count: number },
): number[] {
  const counts = new Array<number>(slices.count).fill(0);
  for (const at of atMs) {
    const slice = Math.floor((at - slices.fromMs) / slices.sliceMs);
    if (slice >= 0 && slice < slices.count) counts[slice] = (counts[slice] ?? 0) + 1;
  }
  return counts;
}

/** Adds the figures, CSV files, plot and lost writes of all cases to the results. */
export function reportFailovers(results: Results, cases: readonly FailoverRound[][]): void {
  const all = cases.flat();
  results.figures.push(...cases.flatMap(figuresOf));
  for (const { case: which, round, lost } of all.filter((each) => each.lost > 0)) {
    results.errors.push(`${which.name}, round ${round}: ${lost} acknowledged writes were lost.`);
  }
  results.csv.failover = toRows(
    all.flatMap(({ case: { name }, round, affectedGapsMs, otherGapsMs }) =>
      [...affectedGapsMs, ...otherGapsMs].map((longestGapMs, at) => {
        return { case: name, round, killedPrimary: at < affectedGapsMs.length, longestGapMs };
      }),
    ),
  );
  results.csv.timeline = toRows(
    all.flatMap(({ case: { name }, round, timeline }) =>
      timeline.map((slice) => ({ case: name, round, ...slice })),
    ),
  );
  const panels = cases.flatMap(([first]) => {
    if (first === undefined || first.otherGapsMs.length === 0) return [];
    const points = first.timeline.flatMap(({ fromMs, affected, others }) => [
      ["partitions of the killed primary", fromMs / 1000, affected] as const,
      ["other partitions", fromMs / 1000, others] as const,
    ]);
    return [{ yName: `timeout ${first.case.heartbeats.timeoutMs} ms`, points }];
  });
  const title = "Writes while a primary is killed";
  const subtitle = `Acknowledged writes per ${SLICE_MS} ms, by heartbeat timeout (first round).`;
  const chart = { name: "failover", title, subtitle, xName: "seconds since kill -9", panels };
  if (panels.length > 0) results.plots.push(lineChart(chart));
}

function figuresOf(rounds: readonly FailoverRound[]): Figure[] {
  const [first] = rounds;
  if (first === undefined) return [];
  const figure = inPart(first.case.name);
  const total = (field: "acknowledged" | "lost" | "unacknowledged") =>
    sum(rounds.map((round) => round[field]));
  const gaps = (name: string, gapsMs: number[]) => {
    if (gapsMs.length === 0) return [];
    return [
      figure(`${name}, median`, median(gapsMs) / 1000, "s", { digits: 2 }),
      figure(`${name}, maximum`, Math.max(...gapsMs) / 1000, "s", { digits: 2 }),
    ];
  };
  const affected = rounds.flatMap(({ affectedGapsMs }) => affectedGapsMs);
  const others = rounds.flatMap(({ otherGapsMs }) => otherGapsMs);
  return [
    figure("acknowledged writes", total("acknowledged")),
    figure("acknowledged writes lost", total("lost")),
    figure("failed writes", total("unacknowledged")),
    ...gaps("outage of affected partitions", affected),
    ...gaps("longest gap in other partitions", others),
  ];
}
