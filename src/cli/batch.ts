/** `kvnode batch`: applies several operations atomically. */

import { randomUUID } from "node:crypto";
import type { Command } from "commander";
import { UsageError } from "../base/exit-code.ts";
import { confirmation, sendWrite } from "./at-leader.ts";
import { addClientOptions, type ClientOptions } from "./client-options.ts";
import { addDatabaseOption } from "./database.ts";
import { printEntries, type ShownEntry } from "./entry-table.ts";
import { readBytes, readStdin, textOf } from "./input.ts";
import type { Reply } from "./node-client.ts";
import { printLine } from "./output.ts";
import { headersOf, idempotencyKeyOption, type WriteOptions } from "./write-options.ts";

export function addBatch(program: Command): void {
  const command = program
    .command("batch")
    .summary("apply several operations atomically")
    .description(
      'Applies the batch in a JSON file, completely or not at all: {"if": [conditions], ' +
        '"do": [operations]}. A condition has a "key" and one of "version", "exists" or ' +
        '"value". Operations are {"put": KEY, "value": …}, {"delete": KEY}, {"add": KEY, ' +
        '"by": 1}, {"get": KEY} and {"renew": KEY, "ttl": "30s"}. In a partitioned cluster, ' +
        "all keys must share a hash tag in braces, such as {user7}/cart.",
    )
    .argument("<file>", "the file, or - for standard input")
    .addOption(idempotencyKeyOption())
    .action(batch);
  addDatabaseOption(command);
  addClientOptions(command, [
    "kvnode batch order.json",
    `echo '{"do":[{"add":"sold"},{"put":"order/7","value":"paid"}]}' | kvnode batch -`,
  ]);
}

async function batch(file: string, options: ClientOptions & WriteOptions): Promise<void> {
  const body = await readBatch(file);
  const { idempotencyKey = randomUUID() } = options;
  const headers = headersOf({ idempotencyKey });
  const request = { method: "POST", path: "/batch", body, headers } as const;
  const reply = await sendWrite(options, request, firstKeyIn(body));
  if (options.json) return;
  printEntries(reply.body.results as readonly ShownEntry[]);
  printLine(summary(reply));
}

/** Returns the file's text after checking that it looks like a batch. */
async function readBatch(file: string): Promise<string> {
  const source = file === "-" ? "The standard input" : file;
  const text = textOf(file === "-" ? await readStdin() : await readBytes(file), source);
  let value: unknown;
  try {
    if (text.trim() === "") throw new Error("it is empty");
    value = JSON.parse(text);
  } catch (error) {
    const reason = (error as Error).message.replace(/^JSON Parse error: /, "").replace(/\.$/, "");
    throw new UsageError(`${source} is not a valid batch: ${reason}.`);
  }
  if (typeof value === "object" && value !== null && "do" in value) return text;
  throw new UsageError(`${source} is not a valid batch: it needs {"do": [operations]}.`);
}

/** Returns a key of the batch, which identifies the partition that can settle it. */
function firstKeyIn(text: string): string {
  const { do: operations } = JSON.parse(text) as { do: unknown };
  const [first] = Array.isArray(operations) ? operations : [];
  const { put, delete: removed, add, get, renew } = Object(first) as Record<string, unknown>;
  return String(put ?? removed ?? add ?? get ?? renew ?? "");
}

function summary(reply: Reply): string {
  const { version } = reply.body;
  if (version === null) return "done  nothing was written";
  return `done  version ${version}, ${confirmation(reply)}`;
}
