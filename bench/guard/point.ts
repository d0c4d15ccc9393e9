/**
 * What is compared, and how much of it: the options, and the points. A point is a load at which
 * both builds are asked: `writes-20` is writes from 20 connections.
 */
import { NotAllowed, parseTimeout } from "../../src/config/setting.ts";
import {
  asIs,
  type Chosen,
  common,
  flag,
  option,
  optional,
  parseOption,
  wholeNumber,
} from "../runner/options.ts";

export const KINDS = ["writes", "reads"] as const;
export type Kind = (typeof KINDS)[number];

export interface Point {
  readonly kind: Kind;
  readonly connections: number;
}

const CONNECTIONS_MAX = 1_000;

/** Reads `writes-20,reads-20`; throws NotAllowed. */
export function parsePoints(text: string): Point[] {
  return text.split(",").map((part) => {
    const [, kind = "", connections = ""] = /^([a-z]+)-(\d+)$/.exec(part.trim()) ?? [];
    const known = KINDS.find((each) => each === kind);
    if (known === undefined || Number(connections) < 1 || Number(connections) > CONNECTIONS_MAX) {
      throw new NotAllowed(
        `allowed is a list such as writes-20,reads-100, with 1 to ${CONNECTIONS_MAX} connections`,
      );
    }
    return { kind: known, connections: Number(connections) };
  });
}

/** `writes-20` */
export function nameOf({ kind, connections }: Point): string {
  return `${kind}-${connections}`;
}

/** `writes, 20 connections` */
export function describePoint({ kind, connections }: Point): string {
  return `${kind}, ${connections} connection${connections === 1 ? "" : "s"}`;
}

export const OPTIONS = {
  only: common.only(["builds", "security"] as const),
  against: optional(
    "--against <revision>",
    "what to compare with (default: the last release; without one the last commit, or the " +
      "one before it where nothing has changed since)",
    asIs,
  ),
  againstExecutable: optional("--against-executable <file>", "the same, already built", asIs),
  executable: optional("--executable <file>", "an executable instead of the working tree", asIs),
  points: option("--points <list>", "loads to compare at", parseOption(parsePoints), {
    usual: parsePoints("writes-20,writes-100,reads-20"),
    shown: "writes-20,writes-100,reads-20",
  }),
  /** Of each point, in all rounds together. */
  pairs: option("--pairs <count>", "of each load", wholeNumber(2, 1_000), { usual: 40, quick: 20 }),
  rounds: common.rounds("starts of both clusters", 2, 1),
  sliceMs: option("--slice <time>", "half of a pair", parseOption(parseTimeout(100, 600_000)), {
    usual: 1_000,
    quick: 400,
    shown: "1s",
  }),
  warmUpSeconds: option(
    "--warm-up <seconds>",
    "of each cluster with writes and with reads",
    wholeNumber(0, 600),
    { usual: 10, quick: 5 },
  ),
  /** True for the usual place; undefined: in memory. */
  disk: optional<string | true>("--disk [directory]", "nodes on disk, in this directory", asIs),
  failIfSlower: flag(
    "--fail-if-slower",
    "exit with 1 where anything is slower, or security costs over 20 %",
  ),
  quick: flag("--quick", "fewer pairs, one start, shorter: about three minutes"),
  seed: common.seed("for the order"),
  out: common.out("where the results go", "bench/out/guard"),
};

export type GuardOptions = Chosen<typeof OPTIONS>;
