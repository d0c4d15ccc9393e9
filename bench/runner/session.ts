/** The shared runner: deploys systems, loads them in alternating rounds, and records samples. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sum } from "simple-statistics";
import type { Random } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { LoadProcess } from "../load/load-process.ts";
import type { LoadResult, Route } from "../load/load-spec.ts";
import type { LoadWatch } from "../load/run-load.ts";
import type { Deployment, DeployOptions } from "../systems/deployment.ts";
import { describePoint, IN_FLIGHT_BYTES_MAX, type Point, resolvePoint } from "../workloads.ts";
import type { Bench } from "./bench.ts";
import { BenchError } from "./bench-error.ts";
import type { Results } from "./results.ts";
import type { Sample } from "./samples.ts";
import { shuffled } from "./shuffled.ts";
import { count } from "./words.ts";

/** One system at one point. */
export interface Case {
  readonly system: string;
  readonly baseline?: string | undefined;
  readonly deployment: Deployment;
  readonly point: Point & { readonly route?: Route };
  /** Names the point in tables and plots; default: its workload and connections. */
  readonly label?: string;
  /** Names a driver process of its own. Such cases of one point are loaded at the same time. */
  readonly driver?: string | undefined;
  /** Runs before each measured load. Its result is disposed of afterward. */
  readonly setUp?: () => Promise<AsyncDisposable | Disposable | undefined>;
  /** Runs under load. The load then lasts as long as this task, not for a fixed time. */
  readonly task?: () => Promise<unknown>;
}

export interface Rounds {
  readonly rounds: number;
  readonly seconds: number;
  /** Unmeasured load per deployment before the first round, shared among its cases. */
  readonly warmUpSeconds?: number;
  /** The same by count, for each case. See `warmUp`. */
  readonly warmUpOperations?: number;
  /** Default 1. */
  readonly firstRound?: number;
}

interface Step {
  readonly each: Case;
  readonly name: string;
  readonly expectedMs: number;
  readonly run: () => Promise<Sample | LoadResult>;
}

interface Limits extends LoadWatch {
  readonly seconds: number;
  readonly requests?: number;
}

/** Five followers, three of which must acknowledge a write. */
export const DEFAULT_GROUP = { followers: 5, quorum: 3 } as const;
/** Unmeasured load before each sample, which wakes up a system that was idle. */
const LEAD_IN_SECONDS_MAX = 0.25;
/** Systems without a JIT compiler need little warm-up. */
const SHORT_WARM_UP_SECONDS = 3;
/** A node keeps compiling for about this many requests. */
export const WARM_OPERATIONS = 300_000;
/** Cold speed is that of a new system's first operations. */
export const COLD_OPERATIONS = 40_000;
/** A warm-up that is slower than this ends before its count, instead of taking many minutes. */
const WARM_UP_PER_SECOND_MIN = 2_000;
const LARGE_VALUE_BYTES = 16_384;
/** BullMQ connects anew for each load, so it runs in fewer rounds that are this much longer. */
const JOB_ROUND_FACTOR = 5;
/** Followers outside the quorum lag a little, and their work belongs to the same sample. */
const FOLLOWER_LAG_MS = 50;
const COLD_SECONDS_MAX = 60;
const FILL_WRITES_IN_FLIGHT = 500;
const TASK_SECONDS_MAX = 3_600;
const TIMEOUT_MS = 20_000;

export class Session implements AsyncDisposable {
  readonly results: Results;
  readonly bench: Bench;
  readonly #disk: string;
  readonly #random: Random;
  /** One driver process per protocol, so that its code stays optimized for that protocol. */
  readonly #drivers = new Map<string, LoadProcess>();
  readonly #filled = new WeakMap<Deployment, Set<string>>();
  readonly #failed = new WeakSet<Deployment>();

  constructor(results: Results, bench: Bench, options: { seed: number; disk?: unknown }) {
    this.results = results;
    this.bench = bench;
    this.#disk = typeof options.disk === "string" ? options.disk : tmpdir();
    this.#random = createSeededRandom(options.seed);
  }

  get signal(): AbortSignal {
    return this.bench.signal;
  }

  /** A new directory under `--disk`, which is removed when the benchmark ends. */
  makeDirectory(): Promise<string> {
    return this.bench.makeDirectory(this.#disk);
  }

  /** Starts a system with its own directories. The caller disposes of it. */
  async deploy<Started extends Deployment>(
    name: string,
    start: (options: DeployOptions) => Promise<Started>,
  ): Promise<Started> {
    this.signal.throwIfAborted();
    const logDirectory = join(this.bench.logDirectory, name.replace(/\W+/g, "-"));
    const directory = await this.makeDirectory();
    const deployment = await start({ ...DEFAULT_GROUP, directory, logDirectory });
    this.results.environment.set(name, deployment.description);
    return deployment;
  }

  /**
   * Measures every case once per round. If a system fails, the others continue without it and the
   * benchmark exits with code 1.
   */
  async rounds(part: string, cases: readonly Case[], options: Rounds): Promise<void> {
    const { rounds, seconds, warmUpSeconds = 0, warmUpOperations = 0, firstRound = 1 } = options;
    const warmUps = (warmUpSeconds + warmUpOperations > 0 ? cases : []).map((each) => {
      const { deployment } = each;
      const total = Math.min(warmUpSeconds, deployment.onBun ? Infinity : SHORT_WARM_UP_SECONDS);
      const share = total / cases.filter((other) => other.deployment === deployment).length;
      const run = () =>
        share > 0 ? this.load(each, { seconds: share }) : this.warmUp(each, warmUpOperations);
      const expectedMs = 1000 * share || (deployment.onBun ? warmUpOperations / 20 : 0);
      return { each, name: "warm-up", expectedMs, run };
    });
    const loads = planRounds(cases, rounds, this.#random).flatMap(({ each, index }) => {
      const { jobs, jobBatch } = resolvePoint(each.point);
      const factor = jobs || jobBatch ? JOB_ROUND_FACTOR : 1;
      if (index % factor !== 0) return [];
      const limits = { part, round: firstRound + index, seconds: factor * seconds };
      const run = async () => {
        await this.load(each, { seconds: Math.min(LEAD_IN_SECONDS_MAX, limits.seconds / 4) });
        return await this.measure(each, limits);
      };
      return { each, name: `round ${limits.round}`, expectedMs: 1000 * limits.seconds, run };
    });
    const turns = toTurns([...warmUps, ...loads]);
    const progress = this.bench.follow(turns.flatMap((turn) => turn.slice(0, 1)));
    for (const each of cases) this.results.order.push(`${part}\n${labelOf(each)}\n${each.system}`);
    for (const turn of turns) {
      const steps = turn.filter(({ each }) => !this.#failed.has(each.deployment));
      if (steps[0] === undefined) continue;
      const { each: first, name, expectedMs } = steps[0];
      const systems = steps.map(({ each }) => each.system).join(" and ");
      const label = `${part}, ${name}: ${systems}, ${labelOf(first)}`;
      progress.start({ label, total: 1, expectedMs });
      progress.finish(await this.#attempt(label, steps));
    }
    progress.stop();
  }

  /**
   * Warms up by count, so that a slow build or a busy machine gets as far in compiling as a fast
   * one. A system without a JIT compiler gets a tenth, and so do jobs and large values.
   */
  warmUp(each: Case, operations: number): Promise<LoadResult> {
    const { jobs, valueBytes } = resolvePoint(each.point);
    const isShort = !each.deployment.onBun || jobs || valueBytes >= LARGE_VALUE_BYTES;
    const requests = requestsFor(each, isShort ? operations / 10 : operations);
    return this.load(each, { seconds: operations / WARM_UP_PER_SECOND_MIN, requests });
  }

  /** Records the first case of each deployment for as many operations as count as cold. */
  async measureCold(cases: readonly Case[], at: Pick<Sample, "part" | "round">): Promise<void> {
    const steps = [...Map.groupBy(cases, ({ deployment }) => deployment).values()]
      .flatMap((own) => own.slice(0, 1))
      .map((each) => {
        const limits = { seconds: COLD_SECONDS_MAX, requests: requestsFor(each, COLD_OPERATIONS) };
        this.results.order.push(`${at.part}\n${labelOf(each)}\n${each.system}`);
        const run = () => this.measure(each, { ...at, ...limits });
        return { each, name: "cold", expectedMs: 0, run };
      });
    for (const turn of toTurns(steps)) {
      const names = turn.map(({ each }) => each.system).join(" and ");
      const label = `${at.part}, start ${at.round}: ${names}`;
      console.error(`${label}: ${await this.#attempt(label, turn)}`);
    }
  }

  /** Runs one load and records it as a sample. */
  async measure(each: Case, options: Limits & Pick<Sample, "part" | "round">): Promise<Sample> {
    const { system, baseline = "", deployment } = each;
    await using _ = await each.setUp?.();
    await this.#prepare(each);
    const before = await deployment.usage();
    const load = await (each.task ? this.loadDuring(each, each.task) : this.#drive(each, options));
    await Bun.sleep(FOLLOWER_LAG_MS);
    const after = await deployment.usage();
    const micros = (seconds: number) => (1e6 * seconds) / load.served;
    // A process that started during the load has no earlier value.
    const [leader = 0, ...followers] = after.map(({ cpuSeconds }, index) =>
      micros(cpuSeconds - (before[index]?.cpuSeconds ?? 0)),
    );
    const [leaderBytes = 0, ...followerBytes] = after.map(({ residentBytes }) => residentBytes);
    const { p50, p99, p999, max } = load.writes.count > 0 ? load.writes : load.reads;
    const sample: Sample = {
      part: options.part,
      point: labelOf(each),
      system,
      baseline,
      round: options.round,
      operations: load.served,
      failures: sum(Object.values(load.failures)),
      seconds: load.durationMs / 1000,
      perSecond: load.servedPerSecond,
      p50Ms: p50,
      p99Ms: p99,
      p999Ms: p999,
      maxMs: max,
      leaderMicros: leader,
      followersMicros: sum(followers),
      nodesMicros: leader + sum(followers),
      driverMicros: micros(load.driverCpuSeconds),
      busiestFollowerMicros: Math.max(0, ...followers),
      leaderBytes,
      followerBytes: Math.max(0, ...followerBytes),
    };
    if (sample.failures > 0) console.error(`${system}: some requests failed: ${reasonOf(load)}`);
    this.results.samples.push(sample);
    return sample;
  }

  /** Runs a load without recording it. */
  async load(each: Case, limits: Limits): Promise<LoadResult> {
    await this.#prepare(each);
    return await this.#drive(each, limits);
  }

  /** Writes every key of a point, unless that was done before. */
  async fill({ system, deployment, point, driver }: Case): Promise<void> {
    const { prefix = "key", keys, valueBytes, pipeline = 1, firstKey } = resolvePoint(point);
    const filled = this.#filled.get(deployment) ?? new Set();
    const id = `${prefix} ${firstKey} ${keys} ${valueBytes}`;
    if (filled.has(id)) return;
    const inFlight = Math.min(FILL_WRITES_IN_FLIGHT, IN_FLIGHT_BYTES_MAX / valueBytes);
    const connections = Math.ceil(inFlight / pipeline);
    const fill = { ...point, connections, fill: true, atFollower: false };
    const each: Case = { system, deployment, driver, point: { ...fill, route: "direct" } };
    const load = await this.#drive(each, { seconds: TASK_SECONDS_MAX });
    if (load.served < keys) {
      throw new BenchError(
        `${system} stored only ${load.served} of ${keys} keys: ${reasonOf(load)}`,
      );
    }
    this.#filled.set(deployment, filled.add(id));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#drivers.values()].map((driver) => driver.stop()));
  }

  /** Runs steps at the same time, and describes their rates. */
  async #attempt(label: string, steps: readonly Step[]): Promise<string> {
    const rates = steps.map(async ({ each, run }) => {
      try {
        const result = await run();
        return `${count("perSecond" in result ? result.perSecond : result.servedPerSecond)}/s`;
      } catch (error) {
        if (!(error instanceof BenchError) || this.signal.aborted) throw error;
        this.#failed.add(each.deployment);
        this.results.errors.push(`${label} failed: ${error.message}`);
        return "failed";
      }
    });
    return (await Promise.all(rates)).join(" and ");
  }

  /** Writes the data that a load reads or consumes. */
  async #prepare(each: Case): Promise<void> {
    const { readShare, jobBatch } = resolvePoint(each.point);
    if (readShare) await this.fill(each);
    if (!jobBatch) return;
    const point = { ...each.point, fill: true };
    await this.#drive({ ...each, point }, { seconds: TASK_SECONDS_MAX });
    await Bun.sleep(FOLLOWER_LAG_MS);
  }

  async #drive(each: Case, limits: Limits): Promise<LoadResult> {
    const { system, deployment, point } = each;
    const { seconds, requests } = limits;
    const resolved = resolvePoint(point);
    const { primaries, ...connection } = await deployment.connect(resolved);
    const routing = primaries && { routing: { route: point.route ?? "any", primaries } };
    const name = each.driver ?? connection.protocol.name;
    const driver = this.#drivers.get(name) ?? new LoadProcess();
    this.#drivers.set(name, driver);
    const spec = { ...connection, clients: point.connections, seconds, requests };
    const load = await driver.run(
      { ...spec, timeoutMs: TIMEOUT_MS, workload: { ...resolved, ...routing } },
      { ...limits, signal: AbortSignal.any([this.signal, limits.signal ?? this.signal]) },
    );
    // An interrupted load must not become a sample.
    this.signal.throwIfAborted();
    deployment.check();
    if (load.served > 0) return load;
    throw new BenchError(`${system} did not serve any request: ${reasonOf(load)}`);
  }

  /** Runs a load for as long as the task takes, without recording it. */
  async loadDuring(each: Case, task: () => Promise<unknown>): Promise<LoadResult> {
    const done = new AbortController();
    const started = Promise.withResolvers<void>();
    const onProgress = (completed: number) => completed > 0 && started.resolve();
    const load = this.load(each, { seconds: TASK_SECONDS_MAX, signal: done.signal, onProgress });
    try {
      await Promise.race([started.promise, load]);
      await Promise.race([task(), load]);
    } finally {
      done.abort();
      await load;
    }
    return await load;
  }
}

/**
 * The order of the loads. The points are shuffled in every round. The systems of a point run back
 * to back, in random order in one round and in the reverse order in the next, so that a machine
 * that speeds up or slows down affects all of them equally.
 */
export function planRounds<Each extends Pick<Case, "label" | "point">>(
  cases: readonly Each[],
  rounds: number,
  random: Random,
): { each: Each; index: number }[] {
  let points = [...Map.groupBy(cases, labelOf).values()];
  return Array.from({ length: rounds }, (_, index) => {
    points = points.map((own) => (index % 2 === 0 ? shuffled(own, random) : own.toReversed()));
    return shuffled(points, random).flatMap((own) => own.map((each) => ({ each, index })));
  }).flat();
}

/** Groups the steps that run at the same time. */
function toTurns(steps: readonly Step[]): Step[][] {
  const turnOf = ({ each, name }: Step, index: number) =>
    each.driver === undefined ? index : `${name}\n${labelOf(each)}`;
  return [...Map.groupBy(steps, turnOf).values()];
}

function requestsFor({ point }: Case, operations: number): number {
  return Math.ceil(operations / (resolvePoint(point).pipeline ?? 1));
}

function labelOf({ label, point }: Pick<Case, "label" | "point">): string {
  return label ?? describePoint(point);
}

function reasonOf({ errorText, failures }: LoadResult): string {
  return errorText ?? JSON.stringify(failures);
}
