/** `kvnode delete`: removes one key, or all keys with a prefix. */

import { createInterface } from "node:readline";
import type { Command } from "commander";
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { count, size } from "#base/text/words.ts";
import type { Reply } from "../../client/exchange.ts";
import { pathWith } from "../../client/keys.ts";
import { Progress, printable, printJson, printLine, showKey } from "../io/output.ts";
import { selectedDatabase } from "../nodes/database.ts";
import { IndeterminateError } from "../nodes/errors.ts";
import { keyPath, type NodeClient } from "../nodes/node-client.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import {
  addKeyOptions,
  clientOf,
  type KeyOptions,
  keyEncodingOption,
} from "../options/client-options.ts";
import {
  confirmation,
  headersOf,
  idempotencyKeyOption,
  ifVersionOption,
  sendWrite,
  type WriteOptions,
} from "../options/writes.ts";
import { readUsage } from "./usage.ts";

interface DeleteOptions extends KeyOptions, WriteOptions {
  readonly prefix?: string;
  readonly all?: boolean;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

export function addDelete(program: Command): void {
  const command = program
    .command("delete")
    .summary("remove a key, or all keys with a prefix")
    .description(
      "Removes a key and waits until the write quorum has confirmed it. With --prefix or " +
        "--all, it asks first, and then removes the keys in batches, not atomically.",
    )
    .argument("[key]", "the key (put -- before a key that starts with -)")
    .addOption(ifVersionOption())
    .addOption(idempotencyKeyOption())
    .option("--prefix <text>", "remove all keys with this prefix")
    .option("--all", "remove all keys")
    .option("--yes", "with --prefix or --all: do not ask")
    .option("--dry-run", "with --prefix or --all: only count the keys")
    .addOption(keyEncodingOption())
    .action(run);
  addKeyOptions(command, [
    kvnode("delete greeting"),
    kvnode("delete greeting --if-version 1.42"),
    kvnode("delete greeting --json"),
    kvnode("delete --prefix session/ --dry-run"),
  ]);
}

function run(key: string | undefined, options: DeleteOptions): Promise<void> {
  const isPrefix = options.prefix !== undefined || options.all === true;
  if (key === undefined) {
    if (!isPrefix) throw new UsageError("The key is missing: specify a key, or --prefix.");
    if (options.keyEncoding)
      throw new UsageError("--key-encoding applies to one key: omit it for a prefix.");
    if ((options.ifVersion ?? options.idempotencyKey) === undefined) return deletePrefix(options);
    throw new UsageError(
      "--if-version and --idempotency-key apply to one key: omit them for a prefix.",
    );
  }
  if (isPrefix)
    throw new UsageError("A key cannot be combined with --prefix or --all: use only one.");
  if (options.dryRun)
    throw new UsageError(`--dry-run needs --prefix: use ${kvnode("get")} to check one key.`);
  return remove(key, options);
}

async function remove(key: string, options: DeleteOptions): Promise<void> {
  const headers = headersOf(options);
  const path = keyPath(key, { keyEncoding: options.keyEncoding });
  const answer = await sendWrite(options, { method: "DELETE", path, headers }, key);
  if (answer.existed === false) throw new CommandError(`There was no key ${showKey(key)}.`);
  if (options.json) return;
  printLine(`${showKey(key)} deleted  version ${answer.version}, ${confirmation(answer)}`);
}

async function deletePrefix(options: DeleteOptions): Promise<void> {
  checkOptions(options);
  const { prefix = "", yes, dryRun, json } = options;
  const client = clientOf(options);
  const named = prefix === "" ? "" : ` with the prefix ${printable(JSON.stringify(prefix))}`;
  const which = selectedDatabase() === 0 ? named : `${named} in database ${selectedDatabase()}`;
  let progress = new Progress();
  if (dryRun || !yes) {
    const { keys, bytes } = await readUsage(client, { prefix, delimiter: "" });
    const what = `${count(keys, "key")}${which} (${size(bytes)})`;
    if (dryRun) {
      return json ? printJson({ dryRun, keys, bytes }) : printLine(`Would delete ${what}.`);
    }
    if (!(await confirm(`Delete ${prefix === "" ? "all " : ""}${what} at ${client.url}?`))) {
      throw new CommandError("Nothing was deleted.");
    }
    progress = new Progress(keys);
  }
  const path = pathWith("/kv", { prefix, all: options.all, progress: true });
  const reply = await send(client, path, progress);
  if (json) printLine(reply.ok ? `{"deleted":${reply.body.deleted}}` : reply.text.trim());
  if (!reply.ok) throw refusal(reply);
  if (!json) printLine(`Deleted ${count(Number(reply.body.deleted), "key")}${which}.`);
}

function checkOptions({ prefix = "", all, yes, dryRun }: DeleteOptions): void {
  // An unset shell variable must not delete everything.
  if (prefix === "" && !all) {
    throw new UsageError("The prefix is empty: use --all to delete every key.");
  }
  if (prefix !== "" && all) {
    throw new UsageError("--all and --prefix cannot be combined: use only one.");
  }
  if (!yes && !dryRun && !(process.stdin.isTTY && process.stderr.isTTY)) {
    throw new UsageError(
      "There is no terminal to ask for confirmation: add --yes to delete the keys, or --dry-run " +
        "to count them.",
    );
  }
}

/** Anything but yes, including the end of the input, means no. */
async function confirm(question: string): Promise<boolean> {
  process.stderr.write(`${question} [y/N] `);
  const lines = createInterface({ input: process.stdin, terminal: false });
  const { value = "" } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return /^y(es)?$/i.test(value.trim());
}

async function send(client: NodeClient, path: string, progress: Progress): Promise<Reply> {
  let deleted = 0;
  const onProgress = (soFar: number) => {
    deleted = soFar;
    progress.show(soFar);
  };
  try {
    return await requestAtLeader(client, { method: "DELETE", path, onProgress });
  } catch (error) {
    if (!(error instanceof IndeterminateError)) throw error;
    const gone = deleted === 0 ? "some keys may be" : `at least ${count(deleted, "key")} were`;
    throw new CommandError(
      `${error.problem}; ${gone} deleted: repeat the command.`,
      error.exitCode,
    );
  } finally {
    progress.clear();
  }
}
