/** The options and help text of `npm run simulate`. */
import { availableParallelism } from "node:os";
import { Command, InvalidArgumentError } from "commander";
import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import { ARCHIVE_BUGS, CARELESS_BUGS, CLUSTER_BUGS, INJECTED_BUGS } from "../injected-bugs.ts";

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
  /** Whether every tenth seed starts with a schedule. */
  readonly usesSchedules: boolean;
  readonly careless: boolean;
  readonly archives: boolean;
  /** If set, skip the seeds whose runs have none of these. */
  readonly only: "flushes" | "returns" | undefined;
  /** Search for these injected bugs, and print how many seeds each one needs. */
  readonly measuredBugs: readonly InjectedBug[] | undefined;
  readonly bug: InjectedBug | undefined;
}

const DEFAULT_RUNS = 1_000;

/** Other names of `--bug` and `--bugs`, which existing scripts use. */
const ALIAS = /^--shortcut(?=s?$|=)/;

interface Flags {
  seed?: number;
  runs?: number;
  minutes?: number;
  workers: number;
  detail?: boolean;
  partitioned?: boolean;
  bugs?: boolean;
  bug?: InjectedBug;
  table?: true | InjectedBug[];
  schedules: boolean;
  flushes?: boolean;
  returns?: boolean;
  careless?: boolean;
  archives?: boolean;
}

/** Exits with code 2 if an option is invalid. */
export function readOptions(args: readonly string[]): SimulateOptions {
  const words = args.map((word) => word.replace(ALIAS, "--bug"));
  const flags = createCommand().parse(words, { from: "user" }).opts<Flags>();
  const isTimed = flags.minutes !== undefined;
  const replays = flags.seed !== undefined && flags.runs === undefined && !isTimed && !flags.table;
  const defaultRuns = replays ? 1 : isTimed ? Number.POSITIVE_INFINITY : DEFAULT_RUNS;
  const named = Array.isArray(flags.table) ? flags.table : [flags.bug ?? ""];
  const partitioned = flags.partitioned ?? named.some((bug) => Object.hasOwn(CLUSTER_BUGS, bug));
  const only = (["flushes", "returns"] as const).find((name) => flags[name]);
  return {
    seed: flags.seed ?? 1,
    runs: flags.runs ?? (flags.bug === undefined ? defaultRuns : BUG_SEARCH_RUNS),
    minutes: flags.minutes ?? Number.POSITIVE_INFINITY,
    workers: flags.workers,
    replays: replays && flags.bug === undefined,
    detail: flags.detail === true,
    partitioned,
    listsBugs: flags.bugs === true,
    usesSchedules: flags.schedules && only === undefined,
    careless: flags.careless ?? named.some((bug) => Object.hasOwn(CARELESS_BUGS, bug)),
    archives: flags.archives ?? named.some((bug) => Object.hasOwn(ARCHIVE_BUGS, bug)),
    only,
    measuredBugs: flags.table === true ? bugsOf(partitioned) : flags.table,
    bug: flags.bug,
  };
}

function bugsOf(partitioned: boolean): InjectedBug[] {
  const all = Object.keys(INJECTED_BUGS) as InjectedBug[];
  return all.filter((bug) => Object.hasOwn(CLUSTER_BUGS, bug) === partitioned);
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
    .option("--bugs", "list the bugs that can be injected")
    .option(
      "--bug <name>",
      "inject this bug and search for it; exit with 1 if it is not found",
      toBug,
    )
    .option("--no-schedules", "start no run with a scripted schedule")
    .option("--flushes", "run only the seeds that have flushes; implies --no-schedules")
    .option("--returns", "the same for the seeds in which removed members may return")
    .option("--careless", "let an operator mix up volumes, and then follow the nodes' advice")
    .option("--archives", "let an archive follow each group, and check its marks and undos")
    .option(
      "--table [names...]",
      "search for these bugs or all, without schedules, and print the design document's table",
      (name, earlier: unknown) => [...(Array.isArray(earlier) ? earlier : []), toBug(name)],
    )
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
}

function toBug(name: string): InjectedBug {
  if (!Object.hasOwn(INJECTED_BUGS, name)) {
    throw new InvalidArgumentError("There is no such injected bug. Use --bugs to list them.");
  }
  return name as InjectedBug;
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
