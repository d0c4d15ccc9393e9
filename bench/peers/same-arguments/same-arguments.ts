/** `bench:peers --only same-arguments`: one `kvnode redis-server` beside the Redis it replaces. */
import { basename } from "node:path";
import { nodeCommand } from "../../cluster/processes.ts";
import { takeOther } from "../../guard/builds.ts";
import { BenchError, EXIT_USAGE } from "../../runner/bench-error.ts";
import { type Session, WARM_OPERATIONS } from "../../runner/session.ts";
import { redisVersion } from "../../systems/redis.ts";
import { isInstalled } from "../../systems/systems.ts";
import type { PeersOptions } from "../plan.ts";
import { checkSlowDisk } from "./check-disk.ts";
import { EXPERIMENTS } from "./experiments.ts";
import { measureLoads } from "./loads.ts";
import { argumentsOf, planSetups, type Setup, scaled } from "./plan.ts";
import { type Round, reportRounds } from "./report.ts";
import type { ExperimentRun, Run } from "./run.ts";
import { KVNODE, OTHER, REDIS, startServer } from "./server.ts";

/** Throws BenchError if this part can't run with these options. */
export function checkSameArguments(options: PeersOptions): void {
  if (planSetups(options).length === 0) {
    throw new BenchError(
      "None of these --scenarios runs with these --configurations and --disks; choose more.",
      EXIT_USAGE,
    );
  }
  if (!isInstalled(options.redis) || !Bun.semver.satisfies(redisVersion(options.redis), ">=7.2")) {
    throw new BenchError(`--redis "${options.redis}": must name Redis 7.2 or later.`, EXIT_USAGE);
  }
}

export async function compareSameArguments(session: Session, options: PeersOptions) {
  const { results } = session;
  const { scale, expiryRate, rounds = options.quick ? 2 : 4, seconds = 0.5 } = options;
  const warmUpOperations = options.warmUp ?? scaled(WARM_OPERATIONS, scale);
  const programs = await programsOf(session, options);
  const plan = planSetups(options);
  results.environment.set(
    "Same arguments",
    `${rounds} rounds of ${seconds} s, ${scale}% of the data`,
  );
  if (plan.some(({ setup }) => setup.disk === "slow")) await checkSlowDisk(session, programs);
  const measured: Round[] = [];
  const attempt = async (setup: Setup, measure: (run: ExperimentRun) => Promise<void>) => {
    const name = `${setup.configuration}, ${setup.disk} disk`;
    const args = argumentsOf(setup.configuration, scale);
    try {
      await measure({
        ...{ session, programs, rounds, seconds, warmUpOperations, scale, expiryRate },
        start: (program, files) => startServer(session, program, { ...setup, args, files }),
        record(at, values) {
          measured.push({ ...setup, ...at, values });
          const elapsed = `${Math.round(process.uptime())} s`;
          console.error(`${name}, round ${at.round}: ${at.system}, ${at.scenario} (${elapsed})`);
        },
      });
    } catch (error) {
      if (!(error instanceof BenchError) || session.signal.aborted) throw error;
      results.errors.push(`${name}: ${error.message}`);
    }
  };
  try {
    for (const { setup, loads, experiments } of plan) {
      if (loads.length > 0) await attempt(setup, (run) => measureLoads(run, loads));
      for (const name of experiments) await attempt(setup, EXPERIMENTS[name]);
    }
  } finally {
    const { tables, csv, plots } = reportRounds(measured);
    results.tables.unshift(...tables);
    results.plots.push(...plots);
    Object.assign(results.csv, csv);
  }
}

async function programsOf(session: Session, options: PeersOptions): Promise<Run["programs"]> {
  const { environment } = session.results;
  environment.set(REDIS, redisVersion(options.redis));
  const programs = [
    { system: REDIS, command: [options.redis] },
    { system: KVNODE, command: [...nodeCommand().words, "redis-server"] },
  ] as const;
  if (!options.against && !options.againstExecutable) return programs;
  const { name, executable } = await takeOther(options, await session.makeDirectory());
  environment.set("Other build", options.against ? name : basename(name));
  return [...programs, { system: OTHER, command: [executable, "redis-server"] }];
}
