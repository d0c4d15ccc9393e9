/** `kvnode list`: keys and values in key order. */

import type { Command } from "commander";
import { elementTexts, memberTexts } from "#base/encoding/json-text.ts";
import { pushAll } from "#base/structures/arrays.ts";
import { kvnode } from "#base/text/terms.ts";
import { isPlainWord } from "#base/text/words.ts";
import type { Reply } from "../../client/exchange.ts";
import { inKeyOrder } from "../../client/keys.ts";
import { entryLines, type ShownEntry } from "../io/entry-table.ts";
import { count, onClosedOutput, printLine, printNote, showKey } from "../io/output.ts";
import { listPages } from "../nodes/node-client.ts";
import {
  addKeyOptions,
  type ClientOptions,
  clientOf,
  parseCount,
} from "../options/client-options.ts";
import { delimiterOption } from "./usage.ts";

interface ListOptions extends ClientOptions {
  readonly prefix: string;
  readonly after?: string;
  readonly limit: number;
  readonly all?: boolean;
  readonly delimiter?: readonly string[];
  readonly keysOnly?: boolean;
}

const LIMIT_MAX = 1_000;

export function addList(program: Command): void {
  const command = program
    .command("list")
    .summary("list keys and values")
    .description(
      "Lists keys and values in key order, one page at a time. In a group without " +
        "FAILOVER_TIMEOUT, a node lists its own replica. A worker lists the whole cluster.",
    )
    .option("--prefix <text>", "only keys with this prefix", "")
    .option("--after <key>", "start after this key (for the next page)")
    .option("--limit <count>", "the number of keys per page", parseCount(1, LIMIT_MAX), 100)
    .option("--all", "list all pages")
    .addOption(delimiterOption("list the prefixes that end with this text instead of their keys"))
    .option("--keys-only", "print only the keys, one per line")
    .action(list);
  addKeyOptions(command, [
    kvnode("list"),
    kvnode("list --prefix user/ --limit 20"),
    kvnode("list --delimiter / --keys-only"),
    kvnode("list --all --json"),
  ]);
}

/** Pages are printed once they hold this many characters, so that any listing fits in memory. */
const PART_UNITS = 16 * 1024 * 1024;

async function list(options: ListOptions, command: Command): Promise<void> {
  const { prefix, delimiter, keysOnly, json, all } = options;
  const limit =
    all && command.getOptionValueSource("limit") === "default" ? LIMIT_MAX : options.limit;
  const query = { limit, prefix: prefix || null, delimiter, values: keysOnly ? false : null };
  if (json) onClosedOutput("fail");
  const prefixes: string[] = [];
  const part: Reply[] = [];
  let units = 0;
  let keys = 0;
  let printedKeys = 0;
  let isFirst = true;
  let after: string | null = null;
  for await (const page of listPages(clientOf(options), { ...query, after: options.after })) {
    part.push(page);
    units += page.text.length;
    keys += (page.body.items as unknown[]).length;
    pushAll(prefixes, prefixesIn(page));
    after = (page.body.next as string | null | undefined) ?? null;
    const isLast = !all || after === null;
    if (!isLast && units < PART_UNITS) continue;
    const start = isFirst ? '{"items":[' : printedKeys > 0 && keys > printedKeys ? "," : "";
    const text = json ? start + itemsText(part) : rowsText(part, options, { isFirst, isLast });
    await new Promise((written) => process.stdout.write(text, written));
    [part.length, units, printedKeys, isFirst] = [0, 0, keys, false];
    if (isLast) break;
  }
  if (json) {
    const groups = delimiter ? `,"prefixes":${JSON.stringify(prefixes)}` : "";
    return printLine(`]${groups},"next":${JSON.stringify(after)}}`);
  }
  const groups = delimiter ? `, ${count(prefixes.length, "prefix", "prefixes")}` : "";
  const more =
    after === null ? "" : `; more: ${isPlainWord(after) ? `--after ${after} or ` : ""}--all`;
  printNote(`${count(keys, "key")}${groups}${more}`);
}

function prefixesIn({ body }: Reply): string[] {
  return (body.prefixes ?? []) as string[];
}

/** Joins the pages' items without parsing them, so that values stay exactly as written. */
function itemsText(pages: readonly Reply[]): string {
  return pages.flatMap(({ text }) => elementTexts(memberTexts(text).get("items") ?? "[]")).join();
}

function rowsText(
  pages: readonly Reply[],
  { keysOnly }: ListOptions,
  { isFirst, isLast }: { readonly isFirst: boolean; readonly isLast: boolean },
): string {
  const items = pages.flatMap(({ body }) => body.items as ShownEntry[]);
  const rows = inKeyOrder(items, pages.flatMap(prefixesIn)).map((row) =>
    "prefix" in row ? { key: row.prefix, version: "(prefix)" } : row,
  );
  if (rows.length === 0) return "";
  // A listing in several parts always has the TTL column, because a later part may need it.
  const lines = keysOnly
    ? rows.map(({ key }) => showKey(key))
    : entryLines(rows, isFirst && isLast ? undefined : true).slice(isFirst ? 0 : 1);
  return `${lines.join("\n")}\n`;
}
