/** `kvnode list`: keys and values in key order. */

import type { Command } from "commander";
import { elementTexts, memberTexts } from "#base/json-text.ts";
import { isPlainWord } from "#base/words.ts";
import type { Reply } from "../client/exchange.ts";
import { inKeyOrder } from "../client/keys.ts";
import { addKeyOptions, type ClientOptions, clientOf, parseCount } from "./client-options.ts";
import { printEntries, type ShownEntry } from "./entry-table.ts";
import { listPages } from "./nodes/node-client.ts";
import { count, onClosedOutput, printLine, printNote, showKey } from "./output.ts";
import { delimiterOption } from "./usage.ts";

interface ListOptions extends ClientOptions {
  readonly prefix: string;
  readonly after?: string;
  readonly limit: number;
  readonly all?: boolean;
  readonly delimiter?: readonly string[];
  readonly keysOnly?: boolean;
}

export function addList(program: Command): void {
  const command = program
    .command("list")
    .summary("list keys and values")
    .description(
      "Lists keys and values in key order, one page at a time. A node of a group lists its " +
        "own replica; a worker lists the whole cluster.",
    )
    .option("--prefix <text>", "only keys with this prefix", "")
    .option("--after <key>", "start after this key (for the next page)")
    .option("--limit <count>", "the number of keys per page", parseCount(1, 1000), 100)
    .option("--all", "list all pages")
    .addOption(delimiterOption("list the prefixes that end with this text instead of their keys"))
    .option("--keys-only", "print only the keys, one per line")
    .action(list);
  addKeyOptions(command, [
    "kvnode list",
    "kvnode list --prefix user/ --limit 20",
    "kvnode list --delimiter / --keys-only",
    "kvnode list --all --json",
  ]);
}

async function list(options: ListOptions): Promise<void> {
  const { limit, prefix, delimiter, keysOnly } = options;
  const query = { limit, prefix: prefix || null, delimiter, values: keysOnly ? false : null };
  const pages: Reply[] = [];
  for await (const page of listPages(clientOf(options), { ...query, after: options.after })) {
    pages.push(page);
    if (!options.all) break;
  }
  const after = pages.at(-1)?.body.next as string | null;
  const prefixes = pages.flatMap(({ body }) => (body.prefixes ?? []) as string[]);
  if (options.json) {
    onClosedOutput("fail");
    // As text, the values stay as they were written.
    const texts = pages.flatMap(({ text }) => elementTexts(memberTexts(text).get("items") ?? "[]"));
    const groups = options.delimiter ? `,"prefixes":${JSON.stringify(prefixes)}` : "";
    return printLine(`{"items":[${texts.join(",")}]${groups},"next":${JSON.stringify(after)}}`);
  }
  const items = pages.flatMap(({ body }) => body.items as ShownEntry[]);
  const rows = inKeyOrder(items, prefixes).map((row) =>
    "prefix" in row ? { key: row.prefix, version: "(prefix)" } : row,
  );
  if (!options.keysOnly) printEntries(rows);
  else if (rows.length > 0) printLine(rows.map(({ key }) => showKey(key)).join("\n"));
  const groups = options.delimiter ? `, ${count(prefixes.length, "prefix", "prefixes")}` : "";
  const more =
    after === null ? "" : `; more: ${isPlainWord(after) ? `--after ${after} or ` : ""}--all`;
  printNote(`${count(items.length, "key")}${groups}${more}`);
}
