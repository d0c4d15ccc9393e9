/** `bun run bench:guard`: is the working tree faster or slower than another build? */
import { tmpdir } from "node:os";
import { BenchError, EXIT_USAGE } from "../runner/bench-error.ts";
import { describeEnvironment } from "../runner/environment.ts";
import { defineQuestion } from "../runner/question.ts";
import { takeBuilds, takeCurrent } from "./builds.ts";
import {
  compare,
  describeResults,
  type Pair,
  pairRows,
  type Results,
  ratioRows,
  summaryMarkdown,
} from "./comparison.ts";
import { expectedSteps, measurePairs } from "./pairs.ts";
import { ratiosPlot } from "./plot.ts";
import { type GuardOptions, OPTIONS } from "./point.ts";
import { reportSecurityCost, securedAndPlain } from "./security-cost.ts";

type Part = GuardOptions["only"][number];
type Found = Map<Part, Results & { readonly pairs: Pair[] }>;

export const guard = defineQuestion({
  command: "bench:guard",
  about:
    "Says whether the working tree is faster or slower than another build: both run at once, " +
    "six nodes each at write quorum 3, and are loaded in turn, in short slices. Then the same " +
    "for its writes with TLS, tokens and a secret beside plain ones. About ten minutes.",
  options: OPTIONS,
  check({ against, againstExecutable, only, points }) {
    if (!only.includes("builds") && !points.some(({ kind }) => kind === "writes")) {
      throw new BenchError("--only security compares writes: name some in --points.", EXIT_USAGE);
    }
    if (against === undefined || againstExecutable === undefined) return;
    throw new BenchError(
      "--against and --against-executable both say what to compare with: give one of them.",
      EXIT_USAGE,
    );
  },
  begin: (): Found => new Map(),
  async measure(found, options, bench) {
    const { disk = tmpdir() } = options;
    const directory = await bench.makeDirectory(disk === true ? tmpdir() : disk);
    console.error("Building…");
    const environment = describeEnvironment("as named above");
    const both = options.only.includes("builds") ? await takeBuilds(options, directory) : undefined;
    const current = both?.current ?? (await takeCurrent(options.executable, directory));
    console.error(`current: ${current.name}`);
    if (both !== undefined) {
      console.error(`other:   ${both.other.name}`);
      found.set("builds", { options, builds: both, environment, pairs: [] });
    }
    const points = options.points.filter(({ kind }) => kind === "writes");
    if (options.only.includes("security") && points.length > 0) {
      const builds = securedAndPlain(current, directory);
      found.set("security", { options: { ...options, points }, builds, environment, pairs: [] });
    }
    const steps = [...found.values()].flatMap((results) => expectedSteps(results.options));
    const shared = { directory, progress: bench.follow(steps), signal: bench.signal };
    for (const [part, results] of found) {
      await measurePairs({ ...results, ...shared, part }, results.pairs);
    }
  },
  report(found, options) {
    const measured = [...found].filter(([, { pairs }]) => pairs.length > 0);
    if (measured.length === 0) return undefined;
    const parts = measured.map(([part, results]) =>
      part === "builds" ? reportBuilds(results) : reportSecurityCost(results),
    );
    return {
      csv: Object.fromEntries(parts.flatMap(({ csv }) => Object.entries(csv))),
      plots: measured.map(([part, results]) =>
        part === "builds" ? ratiosPlot(results) : undefined,
      ),
      summary: () => parts.map(({ summary }) => summary).join("\n"),
      text: [...parts.map(({ text }) => text), `Results: ${options.out}`].join("\n\n"),
      failed: options.failIfSlower && parts.some(({ missed }) => missed),
    };
  },
});

function reportBuilds(results: Results) {
  return {
    csv: { pairs: pairRows(results), ratios: ratioRows(results) },
    text: describeResults(results),
    summary: summaryMarkdown(results),
    missed: compare(results).some(({ seen }) => seen.verdict === "slower"),
  };
}
