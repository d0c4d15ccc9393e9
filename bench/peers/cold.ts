/**
 * How fast fresh processes are. A machine's speed drifts within the time that they need to get
 * warm, so each fresh group is measured between two loads of a group that is warm already.
 */
import { join } from "node:path";
import { BenchError } from "../runner/bench-error.ts";
import { count } from "../runner/words.ts";
import { Arena, STEADY_SECONDS } from "./arena.ts";
import { BESIDE_REDIS, CONTESTANTS, type Contestant, type System } from "./contestants.ts";
import { BASE, COLD_SECONDS, type Point } from "./plan.ts";
import { type ColdStart, failuresOf } from "./runs.ts";

type Settings = Readonly<Record<string, string>>;

interface ColdOptions {
  readonly connections: readonly number[];
  readonly rounds: number;
  readonly warmSeconds: number;
  /** Above 0, kvnode is also measured with this WARM_UP. */
  readonly nodeWarmUpSeconds: number;
  readonly directory: string;
  readonly logDirectory: string;
  readonly signal: AbortSignal;
  readonly measured: (start: ColdStart) => void;
  /** Told of a system that has failed; the others are measured all the same. */
  readonly failed: (system: System, when: string, error: BenchError) => void;
}

/** One system after the other. */
export async function measureCold(systems: readonly System[], options: ColdOptions): Promise<void> {
  const { nodeWarmUpSeconds } = options;
  const warmed = nodeWarmUpSeconds > 0 ? [{ WARM_UP: `${nodeWarmUpSeconds}s` }] : [];
  for (const contestant of CONTESTANTS) {
    const { system } = contestant;
    if (!systems.includes(system) || !BESIDE_REDIS.includes(system)) continue;
    for (const settings of system === "redis" ? [{}] : [{}, ...warmed]) {
      if (options.signal.aborted) return;
      await measureStarts(contestant, settings, options).catch((error) => {
        if (!(error instanceof BenchError)) throw error;
        if (!options.signal.aborted) options.failed(system, "cold start", error);
      });
    }
  }
}

async function measureStarts(contestant: Contestant, settings: Settings, options: ColdOptions) {
  const { warmSeconds, signal } = options;
  const { system, name } = contestant;
  const label = [name, ...Object.entries(settings).map((pair) => pair.join("="))].join(" ");
  const placeOf = (group: string) => ({
    directory: join(options.directory, group),
    logDirectory: join(options.logDirectory, group),
    settings,
  });
  const write = (arena: Arena, connections: number, seconds: number) => {
    const point: Point = { ...BASE, load: "writes", connections };
    return arena.ask(contestant, point, { seconds, signal });
  };
  await using warm = new Arena();
  const askWarm = async (connections: number) => {
    await write(warm, connections, STEADY_SECONDS);
    return await write(warm, connections, COLD_SECONDS / 2);
  };
  const askFresh = async (connections: number, round: number) => {
    await using fresh = new Arena({ driversOf: warm });
    const startedAt = performance.now();
    await fresh.start(system, placeOf(`cold-${connections}-${round + 1}`));
    const readySeconds = (performance.now() - startedAt) / 1000;
    return { ...(await write(fresh, connections, COLD_SECONDS)), readySeconds };
  };
  console.error(`cold start, ${label}: ${warmSeconds} s of load for the warm group`);
  await warm.start(system, placeOf("warm"));
  for (const connections of options.connections) {
    await write(warm, connections, warmSeconds / options.connections.length);
  }
  for (const connections of options.connections) {
    let before = await askWarm(connections);
    for (let round = 0; round < options.rounds && !signal.aborted; round++) {
      const cold = await askFresh(connections, round);
      const after = await askWarm(connections);
      if (signal.aborted) return;
      const coldPerSecond = cold.load.servedPerSecond;
      const warmPerSecond = (before.load.servedPerSecond + after.load.servedPerSecond) / 2;
      options.measured({
        ...{ system, label, connections, round, warmSeconds, coldPerSecond, warmPerSecond },
        ...{ readySeconds: cold.readySeconds, notServed: failuresOf(cold) + failuresOf(after) },
      });
      console.error(
        `cold start ${round + 1}, ${label}, ${connections} connections: ` +
          `${count(coldPerSecond)}/s, warm ${count(warmPerSecond)}/s`,
      );
      before = after;
    }
  }
}
