/** `kvnode get`: reads one key. */

import { type Command, Option } from "commander";
import { elementTexts, memberTexts } from "#base/encoding/json-text.ts";
import { type CollectionType, describeCollection } from "#base/keyspace/collection-types.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import type { Reply } from "../../client/exchange.ts";
import {
  count,
  onClosedOutput,
  printable,
  printLine,
  printNote,
  showKey,
  showTtl,
} from "../io/output.ts";
import { keyPath } from "../nodes/node-client.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import {
  addKeyOptions,
  clientOf,
  type KeyOptions,
  keyEncodingOption,
  parseCount,
} from "../options/client-options.ts";

interface GetOptions extends KeyOptions {
  readonly level?: string;
  readonly raw?: boolean;
  readonly limit?: number;
  readonly after?: string;
  readonly all?: boolean;
}

export function addGet(program: Command): void {
  const command = program
    .command("get")
    .summary("read a key")
    .description(
      "Reads a key and prints its value as JSON, exactly as it was written. Raw bytes are " +
        "printed as base64, and the members of a collection as one line of JSON each. In a " +
        "terminal, it also shows the version and the remaining TTL.",
    )
    .argument("<key>", "the key, 1 to 1,024 bytes (put -- before a key that starts with -)")
    .addOption(
      new Option(
        "--level <level>",
        "local: this node's replica, which may be stale; linearizable: the latest committed " +
          "value (default: current with FAILOVER_TIMEOUT, otherwise local)",
      ).choices(["local", "linearizable"]),
    )
    .option("--raw", "print a string without quotes, and raw bytes unencoded")
    .option("--limit <count>", "the number of members per page (default: 100)", parseCount(1, 1000))
    .option("--after <cursor>", "start at this page of a collection")
    .option("--all", "print all pages of a collection")
    .addOption(keyEncodingOption())
    .action(get);
  addKeyOptions(command, [
    kvnode("get greeting"),
    kvnode("get greeting --node http://127.0.0.1:5003"),
    kvnode("get greeting --level linearizable"),
    kvnode("get greeting --raw"),
    kvnode("get photo --raw > photo.jpg"),
    kvnode("get queue --all"),
  ]);
}

async function get(key: string, options: GetOptions): Promise<void> {
  const client = clientOf(options);
  const { level, limit, keyEncoding } = options;
  onClosedOutput("fail");
  for (let { after } = options; ;) {
    const path = keyPath(key, { level, limit, after, keyEncoding });
    const reply = await requestAtLeader(client, { path });
    if (options.json) printLine(reply.text.trim());
    if (reply.status === 404 && reply.body.error === "not_found") {
      throw new CommandError(`There is no key ${showKey(key)} at ${client.url}.`);
    }
    // A script must not mistake a read that failed for a key that does not exist.
    if (reply.status > 500) throw new CommandError(refusal(reply).message, EXIT.unreachable);
    if (!reply.ok) throw refusal(reply);
    const { type, next } = reply.body;
    if (!options.json) (type === undefined ? printValue : printMembers)(reply, options);
    if (!options.all || typeof next !== "string") return;
    after = next;
  }
}

function printMembers(reply: Reply, { raw, all }: GetOptions): void {
  const { type, size, next } = reply.body;
  if (raw) {
    throw new CommandError("The key holds a collection, which has no raw value; omit --raw.");
  }
  const terminal = process.stdout.isTTY;
  const lines = elementTexts(memberTexts(reply.text).get("members") ?? "[]");
  if (lines.length > 0) printLine((terminal ? lines.map(printable) : lines).join("\n"));
  const what = describeCollection(type as CollectionType, Number(size));
  if (next === null && terminal) printNote(`${what}, ${showVersion(reply)}`);
  if (next !== null && !all) printNote(`${what}; more: --after ${next} or --all`);
}

function printValue(reply: Reply, options: GetOptions): void {
  const { value, base64 } = reply.body;
  const terminal = process.stdout.isTTY;
  const bytes = typeof base64 === "string" ? Buffer.from(base64, "base64") : undefined;
  if (bytes !== undefined && options.raw && !terminal) {
    process.stdout.write(bytes);
    return;
  }
  const text =
    base64 ??
    (options.raw && typeof value === "string" ? value : memberTexts(reply.text).get("value"));
  // Escape control characters for a terminal, but leave output to a file or pipe unchanged.
  printLine(terminal ? printable(String(text ?? "null")) : String(text ?? "null"));
  if (!terminal) return;
  const kind = bytes === undefined ? "" : `${count(bytes.length, "raw byte")} in base64, `;
  printNote(kind + showVersion(reply));
}

function showVersion({ body: { version, node, ttl } }: Reply): string {
  const expiry = typeof ttl === "string" ? `, ${showTtl(ttl)} left` : "";
  return `version ${version} at ${node}${expiry}`;
}
