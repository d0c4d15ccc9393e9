/** The command-line shell of every benchmark: options, help, output files, Ctrl-C and errors. */
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { stringify } from "csv-stringify/sync";
import { type Plot, writePlot } from "../plot/render.ts";
import { Bench } from "./bench.ts";
import { BenchError } from "./bench-error.ts";
import { type Choice, type Choices, type Chosen, readOptions } from "./options.ts";
import { EXIT_INTERRUPTED } from "./signals.ts";
import type { Rows } from "./tables.ts";

const EXIT_FAILED = 1;

export type WithOut = Choices & { readonly out: Choice<string> };

export interface Benchmark<Of extends WithOut, Found> {
  /** The npm script, such as `bench:disk`. */
  readonly command: string;
  /** The description in `--help`. */
  readonly about: string;
  readonly options: Of;
  /** Throws BenchError if options conflict. */
  readonly check?: (options: Chosen<Of>) => void;
  /** Handles options that replace the measurement; returns true if it did. */
  readonly instead?: (options: Chosen<Of>) => Promise<boolean>;
  /** Ctrl-C exits immediately. By default, `measure` must watch the abort signal. */
  readonly exitsOnSignal?: boolean;
  /** Creates the empty results. */
  readonly begin: (options: Chosen<Of>) => Found;
  /** Adds to the results as it goes, so that a later error does not lose them. */
  readonly measure: (found: Found, options: Chosen<Of>, bench: Bench) => Promise<void>;
  /** Returns undefined if nothing was measured, so that earlier results are not overwritten. */
  readonly report: (found: Found, options: Chosen<Of>, bench: Bench) => Report | undefined;
}

/** The files for `--out` and the text for the terminal. */
export interface Report {
  /** Rows, starting with the header, by file name without the extension. */
  readonly csv: Readonly<Record<string, Rows | undefined>>;
  readonly plots?: readonly (Plot | undefined)[];
  /** Plots to delete if this run did not draw them, so that old ones are not mistaken for new. */
  readonly ownPlots?: readonly string[];
  /** Returns `summary.md`, given the names of the plots that were drawn. */
  readonly summary?: (plots: readonly string[]) => string;
  readonly text: string;
  /** Printed to standard error after `text`. */
  readonly errorText?: string | undefined;
  /** Makes the command exit with code 1. */
  readonly failed?: boolean;
}

/** Results that can still be appended to. */
export type Mutable<Results> = {
  -readonly [Field in keyof Results]: Results[Field] extends readonly (infer Item)[]
    ? Item[]
    : Results[Field];
};

export interface Runnable<Options> {
  /** Returns undefined for `--help`; throws BenchError for an invalid argument. */
  read(args: readonly string[]): Options | undefined;
  /** Resolves to the exit code. */
  run(args: readonly string[]): Promise<number>;
}

export function defineBenchmark<Of extends WithOut, Found>(
  benchmark: Benchmark<Of, Found>,
): Runnable<Chosen<Of>> {
  const read = (args: readonly string[]) => {
    const options = readOptions(benchmark, args);
    if (options !== undefined) benchmark.check?.(options);
    return options;
  };
  const run = async (args: readonly string[]) => {
    try {
      const options = read(args);
      if (options === undefined || (await benchmark.instead?.(options))) return 0;
      return await execute(benchmark, options);
    } catch (error) {
      if (!(error instanceof BenchError)) throw error;
      console.error(error.message);
      return error.exitCode;
    }
  };
  return { read, run };
}

async function execute<Of extends WithOut, Found>(
  benchmark: Benchmark<Of, Found>,
  options: Chosen<Of>,
): Promise<number> {
  const bench = new Bench(benchmark.command, benchmark.exitsOnSignal ?? false);
  const found = benchmark.begin(options);
  let report: Report | undefined;
  try {
    await benchmark.measure(found, options, bench);
  } catch (error) {
    // Errors are expected after Ctrl-C.
    if (!bench.signal.aborted) throw error;
  } finally {
    await bench.end();
    report = benchmark.report(found, options, bench);
    if (report !== undefined) await writeReport(report, options.out as string);
  }
  if (bench.signal.aborted) return EXIT_INTERRUPTED;
  return report?.failed ? EXIT_FAILED : 0;
}

async function writeReport(report: Report, directory: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  for (const [name, rows] of Object.entries(report.csv)) {
    if (rows !== undefined) await Bun.write(join(directory, `${name}.csv`), stringify([...rows]));
  }
  const plots = (report.plots ?? []).filter((plot) => plot !== undefined);
  for (const plot of plots) await writePlot(directory, plot);
  for (const name of report.ownPlots ?? []) {
    if (plots.some((plot) => plot.name === name)) continue;
    for (const ending of ["svg", "png"]) {
      await rm(join(directory, `${name}.${ending}`), { force: true });
    }
  }
  const summary = report.summary?.(plots.map(({ name }) => name));
  if (summary !== undefined) await Bun.write(join(directory, "summary.md"), summary);
  console.log(report.text);
  if (report.errorText) console.error(report.errorText);
}
