/** `npm run torture` kills real nodes under load. See `--help` for details. */

import { Presets, SingleBar } from "cli-progress";
import { printLine, printNote } from "#tools/cli/io/output.ts";
import { endProcesses } from "../../support/processes/kvnode-process.ts";
import { EXIT_FOUND, runScript } from "../../support/runner/script.ts";
import { isIsolated, runIsolated, whyNoNamespaces } from "./network/namespaces.ts";
import { tortureNetwork } from "./network/torture.ts";
import { readOptions, type TortureOptions } from "./options.ts";
import { tortureClusterOverload, tortureOverload } from "./overload/torture.ts";
import { tortureClusterNetwork } from "./partitioned/network/torture.ts";
import { torturePartitioned } from "./partitioned/torture.ts";
import type { Verdict } from "./run.ts";
import { torture } from "./torture.ts";

const EXIT_INTERRUPTED = 130;
/** The number of rounds per progress line when the output is not a terminal. */
const LINE_EVERY = 5;

async function main(): Promise<number> {
  const options = readOptions(process.argv.slice(2));
  if (options === undefined) return 0;
  if (options.network && !isIsolated()) {
    const lacksEtcd = options.etcd && Bun.which("etcd") === null;
    const problem = lacksEtcd ? "etcd is not installed" : whyNoNamespaces();
    if (problem === undefined) return await runIsolated();
    printLine(`SKIPPED network faults: ${problem}`);
    return 0;
  }
  const what = describeTarget(options);
  printNote(`seed ${options.seed}: ${options.rounds} rounds, ${what}`);
  const startedAtMs = performance.now();
  const progress = createProgress(options.rounds);
  const stop = new AbortController();
  process.once("SIGINT", () => stop.abort());
  process.once("SIGTERM", () => stop.abort());
  const verdict = await tortureFor(options)({
    ...options,
    stop: stop.signal,
    onRound: progress.show,
    onSkipped: (what) => printNote(`SKIPPED ${what}`),
  });
  progress.stop();
  await endProcesses();
  printLine(describe(verdict, options, (performance.now() - startedAtMs) / 1000));
  if (verdict.failure !== undefined) return EXIT_FOUND;
  return verdict.tally.rounds < options.rounds ? EXIT_INTERRUPTED : 0;
}

function tortureFor({ network, partitioned, overload }: TortureOptions): typeof torture {
  if (overload) return partitioned ? tortureClusterOverload : tortureOverload;
  if (partitioned) return network ? tortureClusterNetwork : torturePartitioned;
  return network ? tortureNetwork : torture;
}

function describeTarget({ network, partitioned, overload, mode }: TortureOptions): string {
  if (overload) return partitioned ? "partitioned, overload" : "overload";
  if (network) return partitioned ? "partitioned, network" : "network";
  return partitioned ? "partitioned" : `mode ${mode}`;
}

function createProgress(rounds: number) {
  if (!process.stderr.isTTY) {
    const show = (done: number, description: string) => {
      if (done % LINE_EVERY === 0) printNote(`round ${done + 1} of ${rounds}, ${description}`);
    };
    return { show, stop: () => {} };
  }
  const format = " {bar} {value}/{total} rounds | {eta_formatted} | {description}";
  const bar = new SingleBar({ format, hideCursor: true, barsize: 20 }, Presets.shades_classic);
  bar.start(rounds, 0, { description: "starting" });
  return {
    show: (done: number, description: string) => bar.update(done, { description }),
    stop: () => bar.stop(),
  };
}

function describe(verdict: Verdict, options: TortureOptions, seconds: number): string {
  const { tally, failure } = verdict;
  const violations = failure?.violations ?? [];
  const found =
    failure === undefined
      ? []
      : [
          `FAILED in round ${tally.rounds + 1} (${failure.description}):`,
          ...violations.map((message) => `  ${message}`),
          `  The data directories, logs and client history are kept in ${failure.kept}`,
        ];
  const last =
    `${tally.rounds} of ${options.rounds} rounds in ${seconds.toFixed(0)} s: ${tally.lost} ` +
    `acknowledged writes lost, ${tally.visibleRefused} refused writes visible, ` +
    `${violations.length} violations (--seed ${options.seed})`;
  return [...tally.describe(options), ...found, last].join("\n");
}

await runScript(main);
