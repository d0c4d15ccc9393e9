/** The rounds: every contestant is warmed up, and then each measurement is made in its turn. */
import type { Bench } from "../runner/bench.ts";
import { BenchError } from "../runner/bench-error.ts";
import { type Arena, type Asked, STEADY_SECONDS } from "./arena.ts";
import { CONTESTANTS, type Contestant, RELAYS, type System } from "./contestants.ts";
import { type DriverLimitSeen, limitAt } from "./limits.ts";
import { BASE, describePoint, isWanted, type Load, type Measurement, type Point } from "./plan.ts";
import type { Run } from "./runs.ts";

/** Where no wanted figure is made of it, a shorter load is enough. */
const AXIS_SECONDS_MAX = 1;
/** For those that do not compile while they run; the driver does, for each protocol. */
const WARM_UP_SECONDS = 3;
/** Around a load: connections, counters, now and then a fill. */
const AROUND_SECONDS = 0.3;
const MICROS = 1e6;

export interface RoundsOptions {
  readonly arena: Arena;
  readonly plan: readonly Measurement[];
  readonly limits: readonly DriverLimitSeen[];
  readonly seconds: number;
  readonly warmUpSeconds: number;
  readonly bench: Bench;
  /** Told of each as soon as it is there, so that an error later costs none. */
  readonly measured: (run: Run) => void;
  /** Told of a system that has failed and is not asked any more. */
  readonly failed: (system: System, when: string, error: BenchError) => void;
}

interface Step {
  readonly contestant: Contestant;
  readonly point: Point;
  readonly seconds: number;
  readonly label: string;
  /** Undefined for a warm-up. */
  readonly measurement: Measurement | undefined;
}

/** Ends early, without an error, when the signal says so. */
export async function runRounds(options: RoundsOptions): Promise<void> {
  const { arena, bench } = options;
  const steps = [...warmUps(options), ...measurements(options)];
  const expected = steps.map(({ seconds }) => ({ expectedMs: 1000 * (seconds + AROUND_SECONDS) }));
  const progress = bench.follow(expected);
  for (const [index, step] of steps.entries()) {
    const { contestant, label, measurement } = step;
    if (bench.signal.aborted) return;
    if (!arena.systems.includes(contestant.system)) continue;
    const expectedMs = expected[index]?.expectedMs ?? 0;
    progress.start({ label, total: expectedMs, expectedMs });
    const asked = await askFor(step, options);
    if (bench.signal.aborted) return;
    if (asked === undefined) continue;
    if (measurement !== undefined) options.measured(toRun(measurement, asked, options.limits));
    progress.finish(`${Math.round(asked.load.servedPerSecond).toLocaleString("en-US")}/s`);
  }
}

/** Undefined where its system has failed, which then leaves: the others go on without it. */
async function askFor(
  { contestant, point, seconds, label, measurement }: Step,
  { arena, bench, failed }: RoundsOptions,
): Promise<Asked | undefined> {
  const { signal } = bench;
  try {
    if (measurement !== undefined) {
      await arena.ask(contestant, point, { seconds: STEADY_SECONDS, signal });
    }
    return await arena.ask(contestant, point, { seconds, signal });
  } catch (error) {
    if (!(error instanceof BenchError)) throw error;
    if (!signal.aborted) failed(contestant.system, label, error);
    await arena.leave(contestant.system);
    return undefined;
  }
}

/**
 * Long ones for our own, whose runtime compiles what it does often, at the leader and, by spread
 * reads, at the followers; short ones for the others.
 */
function warmUps({ arena, plan, warmUpSeconds }: RoundsOptions): Step[] {
  const asked = CONTESTANTS.filter(({ system }) => arena.systems.includes(system));
  return asked.flatMap((contestant) => {
    const ours = contestant.system.startsWith("kvnode");
    const onlyWrites = contestant.way.startsWith("report") || RELAYS.includes(contestant.system);
    const asks = ({ point, contestant: { name } }: Measurement) =>
      point.load === "conditional" && name === contestant.name;
    const conditional: readonly Load[] = plan.some(asks) ? ["conditional"] : [];
    const loads: readonly Load[] = onlyWrites
      ? ["writes"]
      : ["mix", "spread-reads", ...conditional, "writes"];
    return loads.map((load): Step => {
      const [connections] = BASE.connections;
      const { quorum, valueBytes } = BASE;
      const point = { load, connections, quorum, valueBytes };
      const label = `${contestant.name}: warm-up`;
      const ownSeconds = (load === "writes" ? 1 : 0.125) * warmUpSeconds;
      const seconds = ours ? ownSeconds : WARM_UP_SECONDS / loads.length;
      return { contestant, point, seconds, label, measurement: undefined };
    });
  });
}

function measurements({ plan, seconds }: RoundsOptions): Step[] {
  return plan.map((measurement): Step => {
    const { contestant, point, round } = measurement;
    const label = `round ${round + 1}, ${describePoint(point)}: ${contestant.name}`;
    const least = isWanted(contestant, point) ? seconds : Math.min(seconds, AXIS_SECONDS_MAX);
    return { contestant, point, seconds: least, label, measurement };
  });
}

function toRun(measurement: Measurement, asked: Asked, limits: readonly DriverLimitSeen[]): Run {
  const { contestant, point } = measurement;
  const { load, systemSeconds, othersSeconds } = asked;
  const limit = limitAt(limits, contestant.way, point);
  const seconds = load.durationMs / 1000;
  return {
    ...measurement,
    load,
    systemMicros: (MICROS * systemSeconds) / load.served,
    driverMicros: (MICROS * load.driverCpuSeconds) / load.served,
    driverShare: load.driverCpuSeconds / seconds,
    idleShare: othersSeconds / seconds,
    limitShare: limit === undefined ? undefined : load.servedPerSecond / limit,
  };
}
