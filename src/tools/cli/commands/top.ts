/** `kvnode top`: the busiest keys, prefixes, commands and clients of all nodes. */

import { type Command, Option } from "commander";
import { kvnode } from "#base/text/terms.ts";
import { parseTimeout } from "#server/config/setting.ts";
import { RANKED_ROWS, SAMPLE_MS_MAX } from "#server/contracts/top/sample.ts";
import { onClosedOutput, printJson, printLine, printNote } from "../io/output.ts";
import { asFailure } from "../nodes/errors.ts";
import { NodeClient } from "../nodes/node-client.ts";
import {
  addClientOptions,
  asOption,
  type ClientOptions,
  parseCount,
} from "../options/client-options.ts";
import { Follower } from "../top/follow.ts";
import { linesOf, problemsOf, UNLIMITED } from "../top/lines.ts";
import { reportOf } from "../top/report.ts";
import { openScreen } from "../top/screen.ts";
import { type Found, findSources } from "../top/sources.ts";
import { delimiterOption } from "./usage.ts";

interface TopOptions extends ClientOptions {
  readonly for?: number;
  readonly limit?: number;
  readonly prefix?: string;
  readonly delimiter?: readonly string[];
}

const REPORT_MS = 2_000;
const REPORT_ROWS = 10;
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
        "prints one report. The nodes count only while the command runs.",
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
  addClientOptions(command, [
    kvnode("top"),
    kvnode("top --prefix user: --for 10s"),
    kvnode("top --json"),
  ]);
}

async function top(options: TopOptions, command: Command): Promise<void> {
  const probeMs =
    command.getOptionValueSource("timeout") === "default" ? PROBE_MS : options.timeout;
  // A later search may start at any known node, because the one in --node may have stopped.
  const search = (last?: Found) => {
    const urls = [...new Set([...options.node, ...(last?.urls ?? [])])];
    return findSources(new NodeClient(urls, options.timeout, { acceptsController: true }), probeMs);
  };
  const found = await search();
  const canRedraw = process.stdout.isTTY && process.env.TERM !== "dumb";
  if (!canRedraw || options.json || options.for !== undefined) return printReport(found, options);
  const stop = new AbortController();
  const follower = new Follower(found, { ...options, search, signal: stop.signal });
  onClosedOutput("stop");
  using _ = openScreen(
    (room) => {
      const nodes = follower.nodes();
      const report = {
        ...reportOf(nodes, options.limit ?? RANKED_ROWS),
        warning: follower.warning,
      };
      const isEarly = nodes.every(({ samples, problem }) => samples.length === 0 && !problem);
      return isEarly
        ? ["Counting requests. Press q to quit."]
        : linesOf(report, room, problemsOf(report));
    },
    () => stop.abort(),
  );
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
  if (options.json) printJson(report);
  else printLine(linesOf(report, UNLIMITED).join("\n"));
  for (const problem of problemsOf(report)) printNote(`warning: ${problem}`);
}
