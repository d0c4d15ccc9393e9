/** `npm run bench:soak`: what a group does when it runs for a long time. */
import { defineSuite } from "../runner/report.ts";
import { OPTIONS } from "./options.ts";
import { analyzeWrites, measureWrites } from "./writes.ts";

export const soak = defineSuite({
  command: "bench:soak",
  about:
    "Overwrites a fixed set of keys in a six-node group, and reports tail latency, stalls and " +
    "memory growth.",
  options: OPTIONS,
  measure: measureWrites,
  analyze: ([series], { readPercent }) =>
    series ? analyzeWrites(series, 1 - readPercent / 100) : {},
});
