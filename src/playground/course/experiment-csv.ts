/** The results of the experiment as a table. */

import { version } from "../../../package.json";
import type { Experiment } from "./experiment.ts";

/** Each row has every setting that is needed to repeat the run. */
export function csvOf(experiment: Experiment, guesses: readonly number[]): string {
  const { results, delays, seed, hasVersions } = experiment;
  const head =
    "min_delay_ms,max_delay_ms,quorum,writes,simulated_mean_ms,theory_ms,slow_ms,predicted_ms," +
    "seed,versions,kvnode_version";
  const run = [seed, hasVersions ? "on" : "off", version];
  const rows = results.map(({ quorum, writes, meanMs, theoryMs }, at) => {
    const times = [meanMs, theoryMs, delays.slowMs, guesses[at] ?? 0].map((ms) => ms.toFixed(3));
    return [delays.minDelayMs, delays.maxDelayMs, quorum, writes, ...times, ...run].join();
  });
  return [head, ...rows, ""].join("\n");
}
