/** `kvnode top`: the busiest keys, prefixes, commands and clients of all nodes. */

import { type Command, Option } from "commander";
import { CommandError, EXIT, UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { parseTimeout } from "#server/config/setting.ts";
import { RANKED_ROWS, SAMPLE_MS_MAX } from "#server/contracts/top/sample.ts";
import { type FromOptions, targetOf } from "../import/redis/import-redis.ts";
import { onClosedOutput, printJson, printLine, printNote } from "../io/output.ts";
import { asFailure, isAccessError, NeverSentError } from "../nodes/errors.ts";
import { NodeClient } from "../nodes/node-client.ts";
import {
  addClientOptions,
  asOption,
  type ClientOptions,
  parseCount,
} from "../options/client-options.ts";
import { Follower } from "../top/follow.ts";
import { linesOf, problemsOf, type Room } from "../top/lines.ts";
import { findAtRedisPort } from "../top/redis-source.ts";
import { reportOf } from "../top/report.ts";
import { openScreen } from "../top/screen.ts";
import { type Found, findSources } from "../top/sources.ts";
import { addFromOptions } from "./import.ts";
import { delimiterOption } from "./usage.ts";

interface TopOptions extends ClientOptions, FromOptions {
  readonly from?: string;
  readonly for?: number;
  readonly limit?: number;
  readonly prefix?: string;
  readonly delimiter?: readonly string[];
}

const REPORT_MS = 2_000;
const REPORT_ROWS = 10;
const PIPE_COLUMNS = 160;
const FROM_EXAMPLE = "top --from redis://127.0.0.1:6379";
/** How long the search waits for each of the other nodes, unless --timeout is given. */
const PROBE_MS = 1_000;

export function addTop(program: Command): void {
  const command = program
    .command("top")
    .summary("show the busiest keys, prefixes, commands and clients")
    .description(
      "Counts the requests of Redis and HTTP clients at all nodes, and shows what has the most " +
        "requests and bytes, and the slowest commands. It shows no values. On a terminal, it " +
        "shows the last five seconds until you press q. With --for or --json, or in a pipe, it " +
        "prints one report. The nodes count only while the command runs. For a kvnode " +
        "redis-server without an HTTP port, pass its Redis port as --from.",
    )
    .addOption(
      new Option("--for <duration>", "how long to count for one report (default: 2s)").argParser(
        asOption(parseTimeout(100, SAMPLE_MS_MAX)),
      ),
    )
    .option("--prefix <text>", "only requests on keys with this prefix")
    .addOption(delimiterOption("what ends a prefix (default: / and :)"))
    .option(
      "--limit <count>",
      `the most rows in each table (default: what fits, or ${REPORT_ROWS} in a report)`,
      parseCount(1, RANKED_ROWS),
    )
    .action(top);
  addClientOptions(addFromOptions(command), [
    kvnode("top"),
    kvnode("top --prefix user: --for 10s"),
    kvnode("top --json"),
    kvnode(FROM_EXAMPLE),
  ]);
}

async function top(options: TopOptions, command: Command): Promise<void> {
  const search = await searchOf(options, command);
  const found = await search().catch(suggestRedisPort);
  const canRedraw = process.stdout.isTTY && process.env.TERM !== "dumb";
  if (!canRedraw || options.json || options.for !== undefined) return printReport(found, options);
  await showLive(found, search, options);
  // A request to a frozen node would keep the process alive until its timeout.
  process.exit(EXIT.ok);
}

type Search = (last?: Found) => Promise<Found>;

async function searchOf(options: TopOptions, command: Command): Promise<Search> {
  if (options.from !== undefined) {
    if (command.getOptionValueSource("node") === "cli") {
      throw new UsageError("Use either --node or --from.");
    }
    const target = await targetOf(options.from, options);
    return async (last) => last ?? findAtRedisPort(target);
  }
  const { timeout } = options;
  const probeMs = command.getOptionValueSource("timeout") === "default" ? PROBE_MS : timeout;
  // A later search may start at any known node, because the one in --node may have stopped.
  return (last) => {
    const urls = [...new Set([...options.node, ...(last?.urls ?? [])])];
    return findSources(new NodeClient(urls, timeout, { acceptsController: true }), probeMs);
  };
}

function suggestRedisPort(error: unknown): never {
  if (!(error instanceof NeverSentError) || isAccessError(error)) throw error;
  const advice = `For a node without an HTTP port, run ${kvnode(FROM_EXAMPLE)}.`;
  throw new CommandError(`${error.message} ${advice}`, error.exitCode);
}

async function showLive(found: Found, search: Search, options: TopOptions): Promise<void> {
  const stop = new AbortController();
  const follower = new Follower(found, { ...options, search, signal: stop.signal });
  const draw = (room: Room) => {
    const nodes = follower.nodes();
    const isEarly = nodes.every(({ samples, problem }) => samples.length === 0 && !problem);
    if (isEarly) return ["Counting requests. Press q to quit."];
    const report = { ...reportOf(nodes, options.limit ?? RANKED_ROWS), warning: follower.warning };
    return linesOf(report, room, problemsOf(report));
  };
  onClosedOutput("stop");
  using _ = openScreen(draw, () => stop.abort());
  await follower.run().finally(() => stop.abort());
}

async function printReport({ sources, warning }: Found, options: TopOptions): Promise<void> {
  const question = { ...options, ms: options.for ?? REPORT_MS };
  const answers = await Promise.all(
    sources.map((source) => source.sample(question).catch(asFailure)),
  );
  if (answers.length > 0 && answers.every((answer) => answer instanceof Error)) throw answers[0];
  const nodes = sources.map(({ node, address }, at) => {
    const answer = answers[at] as (typeof answers)[number];
    const own =
      answer instanceof Error ? { samples: [], problem: answer.message } : { samples: [answer] };
    return { node, address, ...own };
  });
  const report = { ...reportOf(nodes, options.limit ?? REPORT_ROWS), warning };
  const room = { columns: process.stdout.columns || PIPE_COLUMNS, rows: Number.POSITIVE_INFINITY };
  if (options.json) printJson(report);
  else printLine(linesOf(report, room).join("\n"));
  for (const problem of problemsOf(report)) printNote(`warning: ${problem}`);
}
