/** Parses the options of `npm run fuzz`. */
import { Command } from "commander";
import { integerBetween, parseOptions, randomSeed } from "../support/runner/script.ts";

export interface FuzzOptions {
  readonly requests: number;
  readonly frames: number;
  /** How many sets of settings to try. */
  readonly settings: number;
  /** How many damaged RDB files to read. */
  readonly files: number;
  /** How many damaged payloads to pass to RESTORE. */
  readonly payloads: number;
  readonly seed: number;
  readonly minutes: number;
}

/** Reads `--requests 1000 …`; undefined where help was asked for; throws UsageError. */
export function readOptions(args: readonly string[]): FuzzOptions | undefined {
  const command = new Command("bun run fuzz")
    .description(
      "Sends invalid input to real nodes: requests, frames at both ends of a link, " +
        "settings, RDB files and RESTORE payloads. On a finding, it prints the seed and the " +
        "shrunk case and exits with 1.",
    )
    .option("--requests <count>", "requests to send", integerBetween(0, 1e8), 50_000)
    .option("--frames <count>", "frames to send", integerBetween(0, 1e8), 50_000)
    .option("--settings <count>", "settings to read", integerBetween(0, 1e8), 50_000)
    .option("--files <count>", "RDB files to read", integerBetween(0, 1e8), 50_000)
    .option("--payloads <count>", "payloads to restore", integerBetween(0, 1e8), 50_000)
    .option("--seed <number>", "the random seed", integerBetween(0, 2 ** 31 - 1), randomSeed())
    .option(
      "--minutes <count>",
      "stop after this time, even if input is left to send",
      integerBetween(1, 10_000),
      10,
    );
  return parseOptions<FuzzOptions>(command, args);
}
