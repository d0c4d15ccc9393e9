/** The options and help text of `npm run simulate`. */
import { availableParallelism } from "node:os";
import { Command, InvalidArgumentError, Option } from "commander";
import { CLUSTER_BUGS } from "../../../src/simulation/injected-bugs.ts";

export interface SimulateOptions {
  readonly seed: number;
  /** The number of seeds to run, starting at `seed`. Infinity if only the time limit applies. */
  readonly runs: number;
  readonly minutes: number;
  readonly workers: number;
  /** A single seed was requested, so its trace is printed. */
  readonly replays: boolean;
  /** The printed trace includes every message. */
  readonly detail: boolean;
  /** Simulate partitioned clusters instead of single groups. */
  readonly partitioned: boolean;
  readonly listsBugs: boolean;
  /** Search for every injected bug, and print how many seeds each one needs. */
  readonly measuresBugs: boolean;
  readonly bug: string | undefined;
  /** This process is a pool worker and receives its seeds from the parent. */
  readonly isWorker: boolean;
}

const DEFAULT_RUNS = 1_000;

interface Flags {
  seed?: number;
  runs?: number;
  minutes?: number;
  workers: number;
  detail?: boolean;
  partitioned?: boolean;
  shortcuts?: boolean;
  shortcut?: string;
  table?: boolean;
  worker?: boolean;
}

/** Exits with code 2 if an option is invalid. */
export function readOptions(args: readonly string[]): SimulateOptions {
  const flags = createCommand().parse(args, { from: "user" }).opts<Flags>();
  const isTimed = flags.minutes !== undefined;
  const replays = flags.seed !== undefined && flags.runs === undefined && !isTimed;
  const defaultRuns = replays ? 1 : isTimed ? Number.POSITIVE_INFINITY : DEFAULT_RUNS;
  return {
    seed: flags.seed ?? 1,
    runs: flags.runs ?? (flags.shortcut === undefined ? defaultRuns : BUG_SEARCH_RUNS),
    minutes: flags.minutes ?? Number.POSITIVE_INFINITY,
    workers: flags.workers,
    replays: replays && flags.shortcut === undefined,
    detail: flags.detail === true,
    partitioned: flags.partitioned === true || Object.hasOwn(CLUSTER_BUGS, flags.shortcut ?? ""),
    listsBugs: flags.shortcuts === true,
    measuresBugs: flags.table === true,
    bug: flags.shortcut,
    isWorker: flags.worker === true,
  };
}

/** The default number of seeds to try when searching for an injected bug. */
const BUG_SEARCH_RUNS = 100_000;

function createCommand(): Command {
  return new Command("simulate")
    .description("Simulates groups with random faults. Each run is reproducible from its seed.")
    .option(
      "--seed <number>",
      "the first seed; without --runs or --minutes, print the trace of this seed",
      toInteger,
    )
    .option("--runs <number>", `the number of runs (default: ${DEFAULT_RUNS})`, toInteger)
    .option("--minutes <minutes>", "stop after this many minutes", toMinutes)
    .option(
      "--workers <number>",
      "the number of processes to run in parallel",
      toInteger,
      availableParallelism(),
    )
    .option("--partitioned", "simulate partitioned clusters instead of single groups")
    .option("--detail", "include every message in the trace")
    .option("--shortcuts", "list the bugs that can be injected")
    .option(
      "--shortcut <name>",
      "inject this bug and search for it; exit with 1 if it is not found",
    )
    .option("--table", "search for each injected bug, and print the table of the design document")
    .addOption(new Option("--worker", "receive seeds from the parent process").hideHelp())
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
}

function toInteger(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) {
    throw new InvalidArgumentError("It must be a positive integer.");
  }
  return value;
}

function toMinutes(text: string): number {
  const value = Number(text);
  if (!(value > 0)) {
    throw new InvalidArgumentError("It must be a number greater than 0.");
  }
  return value;
}
