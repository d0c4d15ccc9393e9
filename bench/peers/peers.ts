/** `bun run bench:peers`: how does kvnode do beside Redis, etcd and two reports? */

import { join } from "node:path";
import { nodeCommand } from "../cluster/node-process.ts";
import { watchStolenTime } from "../cluster/process-use.ts";
import { BenchError, EXIT_USAGE } from "../runner/bench-error.ts";
import { describeEnvironment } from "../runner/environment.ts";
import { defineQuestion, type Growing } from "../runner/question.ts";
import { plural } from "../runner/words.ts";
import { Arena } from "./arena.ts";
import { measureCold } from "./cold.ts";
import { BESIDE_REDIS, RELAYS, STARTS, type System } from "./contestants.ts";
import { coldRows, driverRows, figureRows, measurementRows, memoryRows, ratioRows } from "./csv.ts";
import { measureLimits } from "./limits.ts";
import { measureMemory } from "./memory.ts";
import { installLines, missingOf, NEEDS } from "./packages.ts";
import { describeResults, summaryMarkdown } from "./page.ts";
import { BASE, baseConnections, OPTIONS, type PeersOptions, planOf } from "./plan.ts";
import { PLOTS } from "./plots.ts";
import { runRounds } from "./rounds.ts";
import { failuresOf, type Results, type Run } from "./runs.ts";

const LIMIT_SECONDS = 1;
/** Not beside the results, which may be kept: each system has a directory of its own in here. */
const LOGS = "bench/out/peers/logs";
/** With fewer keys a process's own ups and downs hide what they take. */
const MEMORY_KEYS_LEAST = 100_000;

interface Found extends Growing<Results> {
  /** Systems that have failed in the middle. */
  readonly failed: System[];
}

export const peers = defineQuestion({
  command: "bench:peers",
  about:
    "Compares kvnode, in memory and on disk, with Redis (SET and WAIT), etcd and two of the " +
    "reports, rebuilt. Starts each of them for real from Debian's packages, loads one at a " +
    "time with the same keys, values and connections, in shuffled rounds, and leaves tables " +
    "and plots in --out. About thirty-five minutes.",
  options: OPTIONS,
  check({ memoryKeys }) {
    if (memoryKeys === 0 || memoryKeys >= MEMORY_KEYS_LEAST) return;
    const sentence = `allowed is 0 or a whole number from ${MEMORY_KEYS_LEAST}`;
    throw new BenchError(`--memory-keys "${memoryKeys}": ${sentence}.`, EXIT_USAGE);
  },
  async instead({ packages }) {
    if (packages) console.log(installLines(missingOf(Object.values(NEEDS))));
    return packages;
  },
  begin: (): Found => ({
    environment: describeEnvironment(nodeCommand().name),
    ...{ missing: [], limits: [], runs: [], memory: [], cold: [], failed: [] },
  }),
  async measure(found, options, bench) {
    const { seconds, warmUpSeconds, memoryKeys: keys } = options;
    const { signal } = bench;
    const systems = presentOf(options, found);
    const directory = await bench.makeDirectory(options.disk);
    const place = { directory, logDirectory: LOGS };
    /** Says that a system has failed, here and in the results. */
    const failed = (system: System, when: string, error: BenchError) => {
      const line = `${system} is left out from here on (${when}): ${error.message}`;
      found.failed.push(system);
      found.missing.push(line);
      console.error(`${line}\nIts logs: ${join(LOGS, system)}`);
    };
    if (options.only.includes("cold") && options.loads.includes("writes")) {
      await measureCold(systems, {
        ...{ ...place, signal, failed, connections: baseConnections(options.connections) },
        ...{ rounds: options.coldRounds, warmSeconds: options.coldWarmUpSeconds },
        nodeWarmUpSeconds: options.nodeWarmUpSeconds,
        measured: (start) => found.cold.push(start),
      });
    }
    if (options.only.every((part) => part === "cold")) return;
    console.error("The driver's own limit.");
    const connections = options.connections.filter((each) =>
      BASE.connections.some((known) => known === each),
    );
    found.limits = await measureLimits(connections, { seconds: LIMIT_SECONDS, signal });
    if (keys > 0 && options.only.includes("warm")) {
      found.memory = await measureMemory(systems, { ...place, keys, signal, failed });
    }
    await using arena = new Arena();
    for (const system of systems) {
      if (signal.aborted) return;
      try {
        await arena.start(system, place);
        found.environment = new Map(found.environment).set(
          system,
          arena.deploymentOf(system).description,
        );
      } catch (error) {
        if (!(error instanceof BenchError)) throw error;
        failed(system, "start", error);
      }
    }
    found.environment = new Map(found.environment).set("Order", describeOrder(options));
    const measured = (run: Run) => {
      found.runs.push(run);
      warn(run);
    };
    const of = { plan: planOf(options), limits: found.limits, seconds, warmUpSeconds, bench };
    const stolenShare = watchStolenTime();
    await runRounds({ arena, ...of, measured, failed });
    found.environment = new Map(found.environment).set(
      "Steal time",
      `the host kept ${(100 * stolenShare()).toFixed(0)} % of the cores’ time in the warm rounds`,
    );
  },
  report(found, { out }, bench) {
    if (found.runs.length + found.memory.length + found.cold.length === 0) return undefined;
    const runs = found.runs.filter(({ contestant }) => !RELAYS.includes(contestant.system));
    return {
      csv: {
        measurements: measurementRows(found),
        ratios: ratioRows(found),
        figures: figureRows(found),
        driver: driverRows(found),
        memory: memoryRows(found),
        cold: coldRows(found),
      },
      plots: PLOTS.map((toPlot) => toPlot({ ...found, runs })),
      summary: (plots) => summaryMarkdown(found, plots),
      text:
        `${describeResults(found)}\n\nMeasured in ${bench.seconds} s. Tables and plots: ${out}\n` +
        `Each system's own logs: ${LOGS}`,
      failed: found.failed.length > 0,
    };
  },
});

/** Each system whose package is missing is left out, with a line. */
function presentOf({ systems, only }: PeersOptions, { missing }: Found): System[] {
  const present = systems.filter((system) => {
    if (!only.includes("warm") && ![...BESIDE_REDIS, ...RELAYS].includes(system)) return false;
    const { need } = STARTS[system];
    if (need === undefined || need.there()) return true;
    missing.push(`${system} is left out: it needs ${need.packages.join(" and ")}.`);
    return false;
  });
  for (const line of missing) console.error(line);
  if (missing.length > 0) {
    console.error("What installs them: bun run bench:peers -- --packages");
  }
  return present;
}

function describeOrder({ rounds, axisRounds, seed }: PeersOptions): string {
  return (
    `${plural(rounds, "round")} at the points that figures are made of, ${axisRounds} at the ` +
    `others, shuffled by seed ${seed}`
  );
}

function warn(run: Run): void {
  const failures = failuresOf(run);
  if (failures === 0) return;
  const what = JSON.stringify(run.load.failures);
  console.error(`${run.contestant.name} did not serve ${failures}: ${what}`);
}
