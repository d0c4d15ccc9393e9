/** `kvnode slowlog`: a node's most recent slow requests. */

import type { Command } from "commander";
import { CommandError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { clockTime, count, duration } from "#base/text/words.ts";
import type { SlowLogPage, SlowRequest } from "#core/contracts/api/answers.ts";
import { printable, printLine, printNote, printTable, showKey } from "../io/output.ts";
import { refusal } from "../nodes/replies.ts";
import {
  addClientOptions,
  type ClientOptions,
  clientOf,
  clientOfOneNode,
} from "../options/client-options.ts";

interface SlowlogOptions extends ClientOptions {
  readonly reset?: boolean;
}

/** What a request may have waited for. */
const WAITS = ["QUEUE", "DISK", "FOLLOWERS", "LEADER", "OTHER"];
const HEADINGS = ["TIME", "TOTAL", ...WAITS, "OUTCOME", "CLIENT", "REQUEST"];

export function addSlowlog(program: Command): void {
  const command = program
    .command("slowlog")
    .summary("show a node's slow requests")
    .description(
      "Shows the last requests at one node that took at least SLOWLOG_THRESHOLD, newest first, " +
        "and what each one waited for. If a request waited for the leader, the leader's slow " +
        "log has the details.",
    )
    .option("--reset", "empty the slow log instead")
    .action(slowlog);
  addClientOptions(command, [
    kvnode("slowlog"),
    kvnode("slowlog --node db2:5000 --json"),
    kvnode("slowlog --reset"),
  ]);
}

async function slowlog(options: SlowlogOptions): Promise<void> {
  const client = options.reset ? clientOfOneNode(options, "to reset") : clientOf(options);
  const reply = await client.request({
    path: "/slowlog",
    ...(options.reset && { method: "DELETE" }),
  });
  if (reply.status === 404) {
    throw new CommandError(
      `${client.url} is a controller, which has no slow log; use --node with a worker.`,
    );
  }
  if (options.json) printLine(reply.text.trim());
  if (!reply.ok) throw refusal(reply);
  if (options.json) return;
  if (options.reset) return printLine(`The slow log of ${reply.body.node} is empty now.`);
  const { node, thresholdMs, requests } = reply.body as unknown as SlowLogPage;
  if (requests.length > 0) printTable(HEADINGS, requests.map(rowOf));
  printNote(`${count(requests.length, "request")} at ${node} took ${thresholdMs} ms or longer.`);
}

function rowOf(request: SlowRequest): string[] {
  const { queueMs, diskMs, followersMs, leaderMs, otherMs, keys, keyCount } = request;
  const parts = [queueMs, diskMs, followersMs, leaderMs, otherMs];
  const more = keyCount > 1 ? [`and ${keyCount - 1} more`] : [];
  const db = request.db === undefined ? [] : [`(db ${request.db})`];
  const forwarded = request.protocol === "forwarded" ? ["(forwarded)"] : [];
  return [
    clockTime(Date.parse(request.at)),
    duration(request.totalMs),
    ...parts.map((ms) => (ms < 0.005 ? "-" : duration(ms))),
    request.outcome,
    printable(request.clientName || request.client),
    [request.operation, ...keys.slice(0, 1).map(showKey), ...more, ...db, ...forwarded].join(" "),
  ];
}
