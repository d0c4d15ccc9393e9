/** `kvnode batch`: several changes, all of them or none. */
import { randomUUID } from "node:crypto";
import type { Command } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { confirmation, sendWrite } from "./at-leader.ts";
import { addClientOptions, type ClientOptions } from "./client-options.ts";
import { printEntries, type ShownEntry } from "./entry-table.ts";
import { readStdin, textOf } from "./input.ts";
import type { Reply } from "./node-client.ts";
import { printLine } from "./output.ts";
import { readBytes } from "./transfer/read-bytes.ts";
import { headersOf, idempotencyKeyOption, type TermOptions } from "./write-options.ts";

/** Adds the command to the program. */
export function addBatch(program: Command): void {
  const command = program
    .command("batch")
    .summary("several changes, all of them or none")
    .description(
      'Does what a JSON file says: {"if": [conditions], "do": [operations]}. Conditions name a ' +
        '"key" and its "version", "exists" or "value". Operations are {"put": KEY, "value": …}, ' +
        '{"delete": KEY}, {"add": KEY, "by": 1}, {"get": KEY} and {"renew": KEY, "ttl": "30s"}. ' +
        "In a partitioned cluster the keys share a part in braces, such as {user7}/cart.",
    )
    .argument("<file>", "the file, or - for the standard input")
    .addOption(idempotencyKeyOption())
    .action(batch);
  addClientOptions(command, [
    "kvnode batch order.json",
    `echo '{"do":[{"add":"sold"},{"put":"order/7","value":"paid"}]}' | kvnode batch -`,
  ]);
}

async function batch(file: string, options: ClientOptions & TermOptions): Promise<void> {
  const body = await readBatch(file);
  const { idempotencyKey = randomUUID() } = options;
  const headers = headersOf({ idempotencyKey });
  const request = { method: "POST", path: "/batch", body, headers } as const;
  const reply = await sendWrite(options, request, firstKeyIn(body));
  if (options.json) return;
  printEntries(reply.body.results as readonly ShownEntry[]);
  printLine(summary(reply));
}

/** The file's text, once it is plain that there is something to send. */
async function readBatch(file: string): Promise<string> {
  const source = file === "-" ? "The standard input" : file;
  const text = textOf(file === "-" ? await readStdin() : await readBytes(file), source);
  let value: unknown;
  try {
    if (text.trim() === "") throw new Error("it is empty");
    value = JSON.parse(text);
  } catch (error) {
    const reason = (error as Error).message.replace(/^JSON Parse error: /, "").replace(/\.$/, "");
    throw new CommandError(`${source} is not the JSON of a batch: ${reason}.`, EXIT.usage);
  }
  if (typeof value === "object" && value !== null && "do" in value) return text;
  throw new CommandError(
    `${source} is not the JSON of a batch: it needs {"do": [operations]}.`,
    EXIT.usage,
  );
}

/** Some key that the batch names: it says whom to ask what became of it. */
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
