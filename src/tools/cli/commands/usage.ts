/** `kvnode usage`: which prefixes have the most data. */

import { type Command, Option } from "commander";
import { USUAL_DELIMITERS } from "#base/keyspace/delimiters.ts";
import { maxOf } from "#base/structures/arrays.ts";
import { kvnode } from "#base/text/terms.ts";
import { count, size } from "#base/text/words.ts";
import type { Usage } from "#core/contracts/api/answers.ts";
import { pathWith, type Query } from "../../client/keys.ts";
import { Progress, printJson, printNote, printTable, showKey } from "../io/output.ts";
import { type NodeClient, requestKeys } from "../nodes/node-client.ts";
import { refusal } from "../nodes/replies.ts";
import {
  addKeyOptions,
  type ClientOptions,
  clientOf,
  parseCount,
} from "../options/client-options.ts";

interface UsageOptions extends ClientOptions {
  readonly prefix: string;
  readonly delimiter?: readonly string[];
  readonly limit: number;
}

export function addUsage(program: Command): void {
  const command = program
    .command("usage")
    .summary("show which prefixes have the most data")
    .description(
      "Counts the keys and the bytes of their names and values by prefix, largest first. In a " +
        "group without FAILOVER_TIMEOUT, a node counts its own replica. A worker counts the " +
        "whole cluster.",
    )
    .option("--prefix <text>", "only keys with this prefix", "")
    .addOption(delimiterOption(`what ends a prefix (default: ${USUAL_DELIMITERS.join(" and ")})`))
    .option("--limit <count>", "the most prefixes to show", parseCount(1, 1000), 100)
    .action(usage);
  const examples = [
    kvnode("usage"),
    kvnode("usage --prefix user/ --limit 10"),
    kvnode("usage --delimiter . --json"),
  ];
  addKeyOptions(command, examples);
}

async function usage(options: UsageOptions): Promise<void> {
  const { prefix, delimiter = USUAL_DELIMITERS, limit } = options;
  const total = await readUsage(clientOf(options), { prefix, delimiter, limit });
  if (options.json) return printJson(total);
  const rows = total.prefixes.map((row) => ({ ...row, prefix: showKey(row.prefix) }));
  const keys = rows.reduce((rest, row) => rest - row.keys, total.keys);
  const bytes = rows.reduce((rest, row) => rest - row.bytes, total.bytes);
  if (keys > 0) rows.push({ prefix: "(other keys)", keys, bytes });
  const cells = rows.map((row) => [
    row.prefix,
    row.keys.toLocaleString("en"),
    size(row.bytes),
    `${((100 * row.bytes) / total.bytes).toFixed(1)} %`,
  ]);
  const [headings = [], ...aligned] = alignNumbers([["PREFIX", "KEYS", "SIZE", "SHARE"], ...cells]);
  if (rows.length > 0) printTable(headings, aligned);
  const more = total.truncated ? "; smaller prefixes are under (other keys): see --limit" : "";
  printNote(`${count(total.keys, "key")}, ${size(total.bytes)}${more}`);
}

/** Aligns all columns but the first to the right. */
function alignNumbers(table: readonly string[][]): string[][] {
  const widths = table[0]?.map((_, column) => maxOf(table.map((row) => row[column]?.length ?? 0)));
  return table.map((row) => row.map((cell, at) => cell.padStart(at && (widths?.[at] ?? 0))));
}

/** `--delimiter /`, which may be repeated. */
export function delimiterOption(meaning: string): Option {
  return new Option("--delimiter <text>", `${meaning}; may be repeated`).argParser(
    (text, earlier: readonly string[] = []) => [...earlier, text],
  );
}

export async function readUsage(client: NodeClient, query: Query): Promise<Usage> {
  const progress = new Progress();
  const onProgress = (keys: number) => progress.showText(`Counted ${count(keys, "key")} so far.`);
  const request = { path: pathWith("/usage", query), isLong: true, onProgress } as const;
  const reply = await requestKeys(client, request).finally(() => progress.clear());
  if (!reply.ok) throw refusal(reply);
  const { done: _, ...usage } = reply.body;
  return usage as unknown as Usage;
}
