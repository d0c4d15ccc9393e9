/** `kvnode get`: reads one key. */

import { type Command, Option } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { memberTexts } from "../base/json-text.ts";
import { requestAtLeader } from "./at-leader.ts";
import { addClientOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { addDatabaseOption } from "./database.ts";
import { pathOfKey, refusal, withQuery } from "./node-client.ts";
import {
  count,
  onClosedOutput,
  printable,
  printLine,
  printNote,
  showKey,
  showTtl,
} from "./output.ts";

interface GetOptions extends ClientOptions {
  readonly level?: string;
  readonly raw?: boolean;
}

/** Registers the command. */
export function addGet(program: Command): void {
  const command = program
    .command("get")
    .summary("read a key")
    .description(
      "Reads a key and prints its value as JSON, exactly as it was written. Raw bytes are " +
        "printed as base64. In a terminal, it also shows the version and the remaining TTL.",
    )
    .argument("<key>", "the key, 1 to 1,024 bytes (put -- before a key that starts with -)")
    .addOption(
      new Option(
        "--level <level>",
        "local: this node's replica, which may be stale; linearizable: the latest committed " +
          "value",
      ).choices(["local", "linearizable"]),
    )
    .option("--raw", "print a string without quotes, and raw bytes unencoded")
    .action(get);
  addDatabaseOption(command);
  addClientOptions(command, [
    "kvnode get greeting",
    "kvnode get greeting --node http://127.0.0.1:5003",
    "kvnode get greeting --level linearizable",
    "kvnode get greeting --raw",
    "kvnode get photo --raw > photo.jpg",
  ]);
}

async function get(key: string, options: GetOptions): Promise<void> {
  const { level } = options;
  const path = withQuery(pathOfKey(key), level === undefined ? {} : { level });
  const client = clientOf(options);
  const reply = await requestAtLeader(client, { path });
  onClosedOutput("fail");
  if (options.json) printLine(reply.text.trim());
  if (reply.status === 404 && reply.body.error === "not_found") {
    throw new CommandError(`There is no key ${showKey(key)} at ${client.url}.`, EXIT.no);
  }
  if (!reply.ok) throw refusal(reply);
  if (options.json) return;
  const { value, base64, version, node, ttl } = reply.body;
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
  const expiry = typeof ttl === "string" ? `, ${showTtl(ttl)} left` : "";
  const kind = bytes === undefined ? "" : `${count(bytes.length, "raw byte")} in base64, `;
  printNote(`${kind}version ${version} at ${node}${expiry}`);
}
