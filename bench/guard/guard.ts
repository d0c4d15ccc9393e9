/** `npm run bench:guard`: checks whether the working tree is slower than another build. */
import { rm } from "node:fs/promises";
import { NotAllowed, parseTimeout } from "#server/config/setting.ts";
import { createSecurity } from "../cluster/security.ts";
import { BenchError, EXIT_USAGE } from "../runner/bench-error.ts";
import {
  asIs,
  type Chosen,
  common,
  flag,
  integer,
  option,
  optional,
  parseOption,
} from "../runner/options.ts";
import { defineSuite } from "../runner/report.ts";
import { type Case, type Session, WARM_OPERATIONS } from "../runner/session.ts";
import { type KvnodeOptions, startKvnode } from "../systems/kvnode.ts";
import { SYSTEMS } from "../systems/systems.ts";
import { type Point, resolvePoint, WORKLOAD_NAMES } from "../workloads.ts";
import { checkAgainst, freshCopy, takeBuilds, takeCurrent } from "./builds.ts";
import { compareSingleNodes } from "./single.ts";
import { analyze } from "./verdicts.ts";

const CONNECTIONS_MAX = 1_000;
const DEFAULT_POINTS = "writes-20,writes-100,reads-20";

/** Parses `writes-20,reads-20`; throws NotAllowed. */
export function parsePoints(text: string): Point[] {
  return text.split(",").map((part) => {
    const [, name, digits] = /^([a-z-]+)-(\d+)$/.exec(part.trim()) ?? [];
    const workload = WORKLOAD_NAMES.find((each) => each === name);
    const connections = Number(digits);
    if (workload && connections >= 1 && connections <= CONNECTIONS_MAX) {
      return { workload, connections };
    }
    throw new NotAllowed(
      `must be a list such as writes-20,reads-100, with 1 to ${CONNECTIONS_MAX} connections ` +
        `and these workloads: ${WORKLOAD_NAMES.join(", ")}`,
    );
  });
}

const OPTIONS = {
  only: common.only(["builds", "single", "security"] as const),
  against: optional(
    "--against <revision>",
    "revision to compare with (default: the last release; otherwise HEAD, or HEAD~1 if the " +
      "working tree is clean)",
    asIs,
  ),
  againstExecutable: optional("--against-executable <file>", "executable to compare with", asIs),
  executable: optional("--executable <file>", "executable to use for the working tree", asIs),
  points: option("--points <list>", "workloads and connection counts", parseOption(parsePoints), {
    usual: parsePoints(DEFAULT_POINTS),
    shown: DEFAULT_POINTS,
  }),
  resp: flag("--resp", "compare the builds over the Redis protocol instead of HTTP"),
  pairs: integer("--pairs <count>", "pairs of loads per point, in total", [2, 1_000], [80, 40]),
  rounds: common.rounds("how often both groups are started and warmed up", 4, 2),
  coldStarts: integer("--cold-starts <count>", "further starts for cold speed", [0, 100], [4, 0]),
  sliceMs: option("--slice <time>", "duration of a load", parseOption(parseTimeout(100, 600_000)), {
    usual: 200,
    shown: "200ms",
  }),
  warmUp: integer("--warm-up <requests>", "warm-up per workload", [0, 1e8], [WARM_OPERATIONS]),
  together: flag("--together", "load both groups at the same time, which suits a busy machine"),
  /** True for the default directory; undefined for in-memory nodes. */
  disk: optional<string | true>(
    "--disk [directory]",
    "store data on disk, in this directory",
    asIs,
  ),
  failIfSlower: flag(
    "--fail-if-slower",
    "exit with code 1 if any result is slower, or if security costs more than 20%",
  ),
  quick: flag("--quick", "use fewer starts and pairs (about five minutes)"),
  out: common.out("output directory", "bench/out/guard"),
};

export type GuardOptions = Chosen<typeof OPTIONS>;

const writesOf = (points: readonly Point[]) => points.filter((each) => each.workload === "writes");

export const guard = defineSuite({
  command: "bench:guard",
  about:
    "Compares the working tree with another build. Runs a group of six nodes for each build and " +
    "loads them alternately, cold and warm. Then compares the CPU time of single nodes, and " +
    "writes with and without TLS, tokens and a peer secret. Takes about fifteen minutes.",
  options: OPTIONS,
  check({ only, points, resp, ...builds }) {
    const reject = (message: string) => {
      throw new BenchError(message, EXIT_USAGE);
    };
    if (only.every((part) => part === "security") && writesOf(points).length === 0) {
      reject("--only security compares writes; add a point such as writes-20 to --points.");
    }
    checkAgainst(builds);
    const httpOnly = points.find((each) => !SYSTEMS["kvnode-resp"].supports?.(resolvePoint(each)));
    if (resp && httpOnly) reject(`The workload ${httpOnly.workload} needs HTTP; remove --resp.`);
  },
  async measure(session, options) {
    const directory = await session.makeDirectory();
    console.error("Building…");
    const needsBoth = options.only.some((part) => part !== "security");
    const both = needsBoth ? await takeBuilds(options, directory) : undefined;
    const { name, executable } =
      both?.current ?? (await takeCurrent(options.executable, directory));
    const builds = `current: ${name}${both ? `; other: ${both.other.name}` : ""}`;
    session.results.environment.set("Nodes", builds);
    console.error(builds);
    if (both !== undefined && options.only.includes("builds")) {
      const { resp } = options;
      const other = { executable: both.other.executable, resp };
      await comparePair(session, "builds", { other, current: { executable, resp } }, options);
    }
    if (both !== undefined && options.only.includes("single")) {
      const executables = { current: executable, other: both.other.executable };
      // There are eight loads, so each gets fewer pairs than a point of the groups.
      const pairs = Math.ceil(options.pairs / options.rounds / 4);
      await compareSingleNodes(session, executables, { ...options, starts: options.rounds, pairs });
    }
    const points = writesOf(options.points);
    if (!options.only.includes("security") || points.length === 0) return;
    const secured = { executable, security: createSecurity(directory) };
    const pair = { plain: { executable }, secured };
    // The limit for security is 20%, which needs less precision.
    const half = {
      rounds: Math.ceil(options.rounds / 2),
      pairs: Math.max(2, Math.ceil(options.pairs / 2)),
    };
    await comparePair(session, "security", pair, { ...options, ...half, points, coldStarts: 0 });
  },
  analyze,
});

/**
 * Compares two configurations; the first is the baseline. The JIT compiler optimizes each process
 * a little differently, so the pairs are spread over several starts of both groups.
 */
async function comparePair(
  session: Session,
  part: string,
  pair: Record<string, KvnodeOptions>,
  { points, pairs, rounds, coldStarts, sliceMs, warmUp, together, disk }: GuardOptions,
): Promise<void> {
  const entries = Object.entries(pair);
  const [first] = Object.keys(pair);
  const failover = points.some((point) => resolvePoint(point).atFollower);
  const workloads = new Set(points.map(({ workload }) => workload)).size;
  const pairsBefore = (start: number) => Math.floor((pairs * start) / rounds);
  for (let start = 0; start < rounds + coldStarts; start++) {
    await using stack = new AsyncDisposableStack();
    const cases: Case[] = [];
    for (const [system, own] of start % 2 === 0 ? entries : entries.toReversed()) {
      const copy = await freshCopy(own.executable as string, await session.makeDirectory());
      stack.defer(() => rm(copy));
      const settings = { ...own, executable: copy, failover, onDisk: disk !== undefined };
      const deployment = await session.deploy(system, (at) => startKvnode({ ...at, ...settings }));
      stack.use(deployment);
      const baseline = system === first ? undefined : first;
      // The builds swap drivers at each start, in case one driver is faster than the other.
      const driver = together ? `${part} ${cases.length}` : undefined;
      cases.push(...points.map((point) => ({ system, baseline, deployment, point, driver })));
    }
    await session.measureCold(cases, { part: `${part}, cold`, round: start + 1 });
    if (start >= rounds) continue;
    await session.rounds(part, cases, {
      firstRound: pairsBefore(start) + 1,
      rounds: pairsBefore(start + 1) - pairsBefore(start),
      seconds: sliceMs / 1000,
      warmUpOperations: (warmUp * workloads) / points.length,
    });
  }
}
