/** `kvnode list`: keys and values in key order. */
import type { Command } from "commander";
import { memberTexts } from "../base/json-text.ts";
import { isPlainWord } from "../base/words.ts";
import { addClientOptions, type ClientOptions, clientOf, parseCount } from "./client-options.ts";
import { printEntries, type ShownEntry } from "./entry-table.ts";
import { type NodeClient, refusal, requestKeys } from "./node-client.ts";
import { count, onClosedOutput, printLine, printNote } from "./output.ts";

interface ListOptions extends ClientOptions {
  readonly prefix: string;
  readonly after?: string;
  readonly limit: number;
  readonly all?: boolean;
}

interface Page {
  readonly items: readonly ShownEntry[];
  /** The JSON text of the items without the enclosing brackets. It preserves values as written. */
  readonly itemsText: string;
  readonly next: string | null;
}

/** Registers the command. */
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
    .action(list);
  addClientOptions(command, [
    "kvnode list",
    "kvnode list --prefix user/ --limit 20",
    "kvnode list --all --json",
  ]);
}

async function list(options: ListOptions): Promise<void> {
  const client = clientOf(options);
  const pages: Page[] = [];
  let after: string | null = options.after ?? null;
  do {
    const page = await readPage(client, options, after);
    pages.push(page);
    after = page.next;
  } while (options.all && after !== null);
  if (options.json) {
    onClosedOutput("fail");
    const texts = pages.map(({ itemsText }) => itemsText).filter((text) => text !== "");
    return printLine(`{"items":[${texts.join(",")}],"next":${JSON.stringify(after)}}`);
  }
  const items = pages.flatMap((page) => page.items);
  printEntries(items);
  const more =
    after === null ? "" : `; more: ${isPlainWord(after) ? `--after ${after} or ` : ""}--all`;
  printNote(`${count(items.length, "key")}${more}`);
}

async function readPage(
  client: NodeClient,
  options: ListOptions,
  after: string | null,
): Promise<Page> {
  const query = new URLSearchParams({ limit: String(options.limit) });
  if (options.prefix !== "") query.set("prefix", options.prefix);
  if (after !== null) query.set("after", after);
  const reply = await requestKeys(client, { path: `/kv?${query}` });
  if (!reply.ok) throw refusal(reply);
  const { items, next } = reply.body as { items: readonly ShownEntry[]; next: string | null };
  const itemsText = memberTexts(reply.text).get("items") ?? "[]";
  return { items, next, itemsText: itemsText.slice(1, -1).trim() };
}
