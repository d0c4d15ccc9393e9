/** Strict parsing of the options of `npm run torture`. */
import { Command, Option } from "commander";
import {
  integerBetween,
  parseOptions,
  randomSeed,
  UsageError,
} from "../../support/runner/script.ts";

export type Mode = "disk" | "memory" | "both";

export interface TortureOptions {
  readonly rounds: number;
  readonly seed: number;
  /** Where the groups store their data. */
  readonly mode: Mode;
  /** Tests partitioned clusters instead of single groups. */
  readonly partitioned: boolean;
  /** Injects network faults instead of killing nodes. */
  readonly network: boolean;
  /** Sends expensive requests instead of injecting faults. */
  readonly overload?: boolean | "worst";
  /** With `partitioned` and `network`, runs two controllers on etcd. */
  readonly etcd?: boolean;
  /** With `network`, uses automatic failover instead of manual promotion. */
  readonly failoverTimeout?: string;
}

/** Parses `--rounds 200 …`. Returns undefined for `--help`; throws UsageError on bad input. */
export function readOptions(args: readonly string[]): TortureOptions | undefined {
  const command = new Command("npm run torture --")
    .description(
      "Injects faults into real six-node groups under load. It kills nodes (the leader in " +
        "half of the rounds), pauses them, fills a disk, promotes followers, changes the " +
        "write quorum, and removes and adds members. " +
        "After each round it checks that no acknowledged write is lost, no " +
        "refused write is visible, all replicas are equal, the history is linearizable, no " +
        "lock had two holders at once, and every counter matches its increments. If a check " +
        "fails, it exits with 1 and keeps the data directories and logs. With --partitioned, " +
        "it tests a controller and four or five workers, which it kills, pauses, wipes, " +
        "drains and shuts down while partitions move.",
    )
    .option("--rounds <count>", "number of rounds", integerBetween(1, 1e6), 200)
    .option(
      "--seed <number>",
      "seed that determines the faults of each round",
      integerBetween(0, 2 ** 31 - 1),
      randomSeed(),
    )
    .addOption(
      new Option(
        "--mode <mode>",
        "run nodes on disk, in memory, or both (every fourth group in memory)",
      )
        .choices(["disk", "memory", "both"])
        .default("both")
        .conflicts("partitioned"),
    )
    .option("--partitioned", "test partitioned clusters instead of single groups", false)
    .addOption(
      new Option("--network", "inject network faults, with each node in its own network namespace")
        .default(false)
        .conflicts("mode"),
    )
    .addOption(
      new Option(
        "--overload [mix]",
        "inject no faults, but send the most expensive requests with starved CPUs, and check " +
          "that no leader is replaced and memory stays bounded (about 20 s a round)",
      )
        .choices(["worst"])
        .conflicts(["mode", "network"]),
    )
    .option("--etcd", "with --partitioned --network, run two controllers on etcd", false)
    .addOption(
      new Option(
        "--failover-timeout <duration>",
        "with --network, use automatic failover with this FAILOVER_TIMEOUT instead of promotion",
      ).conflicts("partitioned"),
    );
  const options = parseOptions<TortureOptions>(command, args);
  if (options === undefined) return undefined;
  if (options.failoverTimeout !== undefined && !options.network) {
    throw new UsageError("--failover-timeout requires --network (see npm run torture -- --help)");
  }
  if (options.etcd && !(options.partitioned && options.network)) {
    throw new UsageError(
      "--etcd requires --partitioned and --network (see npm run torture -- --help)",
    );
  }
  return options;
}
