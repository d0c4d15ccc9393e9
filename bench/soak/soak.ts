/** `npm run bench:soak`: what a group does when it runs for a long time. */
import { defineSuite } from "../runner/report.ts";
import { LongRun } from "./long-run.ts";
import { OPTIONS } from "./options.ts";
import { type RunRecord, reportRuns } from "./weeks-report.ts";
import { analyzeWrites, measureWrites } from "./writes.ts";

export const soak = defineSuite({
  command: "bench:soak",
  about:
    "The part `writes` overwrites a fixed set of keys in a six-node group, and reports tail " +
    "latency, stalls and memory growth. The part `weeks` runs sessions, counters and locks at " +
    "three nodes through simulated weeks of faults, checks the results, and reports memory, disk " +
    "use, and restart, catch-up and failover times. Both take about ten minutes in total.",
  options: OPTIONS,
  async measure(session, options) {
    if (options.only.includes("writes")) await measureWrites(session, options);
    if (!options.only.includes("weeks")) return;
    const records: RunRecord[] = [];
    try {
      for (const keys of options.keys) await LongRun.run(session, { ...options, keys }, records);
    } finally {
      reportRuns(session.results, records, options);
    }
  },
  analyze: ([series], { readPercent }) =>
    series ? analyzeWrites(series, 1 - readPercent / 100) : {},
});
