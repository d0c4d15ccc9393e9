/** `npm run fuzz`: sends invalid input to real nodes. See `--help`. */
import { Presets, SingleBar } from "cli-progress";
import { printLine, printNote } from "#tools/cli/io/output.ts";
import { EXIT_FOUND, runScript } from "../support/runner/script.ts";
import { type FuzzOptions, readOptions } from "./options.ts";
import { type FuzzResult, fuzz } from "./run.ts";

/** Without a terminal, one line is printed per this fraction of progress. */
const LINE_EVERY = 0.1;
const LAPS = 5;
const SHRINK_MS_MAX = 60_000;

async function main(): Promise<number> {
  const options = readOptions(process.argv.slice(2));
  if (options === undefined) return 0;
  printNote(`seed ${options.seed}: ${options.requests} requests, ${options.frames} frames`);
  const startedAtMs = performance.now();
  const progress = createProgress();
  const result = await fuzz(
    { ...options, laps: LAPS, shrinkMsMax: SHRINK_MS_MAX },
    { progress: progress.show },
  );
  progress.stop();
  printLine(describe(result, options, (performance.now() - startedAtMs) / 1000));
  return result.failures.length === 0 ? 0 : EXIT_FOUND;
}

function createProgress() {
  let shown = 0;
  if (!process.stderr.isTTY) {
    const show = (share: number, campaign: string) => {
      if (share - shown < LINE_EVERY) return;
      shown = Math.floor(share / LINE_EVERY) * LINE_EVERY;
      printNote(`${Math.round(share * 100)} %: ${campaign}`);
    };
    return { show, stop: () => {} };
  }
  const format = " {bar} {percentage} % | {campaign} | {eta_formatted}";
  const bar = new SingleBar({ format, hideCursor: true, barsize: 30 }, Presets.shades_classic);
  bar.start(1_000, 0, { campaign: "starting" });
  const show = (share: number, campaign: string) => {
    bar.update(Math.round(share * 1_000), { campaign });
  };
  return { show, stop: () => bar.stop() };
}

function describe(result: FuzzResult, options: FuzzOptions, seconds: number): string {
  const { requests, frames, settings, files, payloads, outcomes, memory, failures } = result;
  const counts = [...outcomes].sort(([one], [other]) => (one < other ? -1 : 1));
  const answers = counts.map(([outcome, count]) => `  ${outcome}: ${count}`);
  const trends = memory.map(
    ({ node, what, early, late }) =>
      `  ${node} ${what}: ${megabytes(early)} -> ${megabytes(late)} (${(late / early).toFixed(2)})`,
  );
  const found = failures.map(
    ({ campaign, message, seed, path, counterexample }) =>
      `FOUND in ${campaign}: ${message}\n  seed ${seed}, path ${path}\n  case ${counterexample}`,
  );
  const fives = outcomes.get("500") ?? 0;
  const verdict =
    `${requests} requests, ${frames} frames, ${settings} settings, ${files} RDB files ` +
    `and ${payloads} payloads in ${seconds.toFixed(0)} s: ` +
    `${failures.length} findings, ${fives} answers with 500 (--seed ${options.seed})`;
  return [
    ...["Responses and link outcomes:", ...answers],
    ...["Memory, second lap -> last lap:", ...trends],
    ...found,
    verdict,
  ].join("\n");
}

function megabytes(bytes: number): string {
  return `${(bytes / 1024 ** 2).toFixed(1)} MiB`;
}

await runScript(main);
