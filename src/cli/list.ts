/** `kvnode list`: keys and values in key order. */

import type { Command } from "commander";
import { memberTexts } from "../base/json-text.ts";
import { isPlainWord } from "../base/words.ts";
import { inKeyOrder, pathWith, type Query } from "../client/keys.ts";
import { addKeyOptions, type ClientOptions, clientOf, parseCount } from "./client-options.ts";
import { printEntries, type ShownEntry } from "./entry-table.ts";
import { type NodeClient, requestKeys } from "./nodes/node-client.ts";
import { errorOfReply } from "./nodes/replies.ts";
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

interface Page {
  readonly items: readonly ShownEntry[];
  readonly prefixes: readonly string[];
  /** The JSON text of the items without the enclosing brackets. It preserves values as written. */
  readonly itemsText: string;
  readonly next: string | null;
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
  const client = clientOf(options);
  const { limit, prefix, delimiter, keysOnly } = options;
  const query = { limit, prefix: prefix || null, delimiter, values: keysOnly ? false : null };
  const pages: Page[] = [];
  let after: string | null = options.after ?? null;
  do {
    const page = await readPage(client, { ...query, after });
    pages.push(page);
    after = page.next;
  } while (options.all && after !== null);
  const prefixes = pages.flatMap((page) => page.prefixes);
  if (options.json) {
    onClosedOutput("fail");
    const texts = pages.map(({ itemsText }) => itemsText).filter((text) => text !== "");
    const groups = options.delimiter ? `,"prefixes":${JSON.stringify(prefixes)}` : "";
    return printLine(`{"items":[${texts.join(",")}]${groups},"next":${JSON.stringify(after)}}`);
  }
  const items = pages.flatMap((page) => page.items);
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

async function readPage(client: NodeClient, query: Query): Promise<Page> {
  const path = pathWith("/kv", query);
  const reply = await requestKeys(client, { path });
  if (!reply.ok) throw errorOfReply(reply, path);
  const { items, prefixes = [], next } = reply.body as unknown as Page;
  const itemsText = memberTexts(reply.text).get("items") ?? "[]";
  return { items, prefixes, next, itemsText: itemsText.slice(1, -1).trim() };
}
