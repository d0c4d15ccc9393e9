/** `kvnode delete`: removes one key, or all keys with a prefix. */

import type { Command } from "commander";
import { CommandError, EXIT, UsageError } from "../base/exit-code.ts";
import { confirmation, sendWrite } from "./at-leader.ts";
import { addClientOptions } from "./client-options.ts";
import { addDatabaseOption } from "./database.ts";
import { type DeletePrefixOptions, deletePrefix } from "./delete-prefix.ts";
import { type NodeRequest, pathOfKey, type Reply } from "./node-client.ts";
import { printLine, showKey } from "./output.ts";
import {
  hasWriteOptions,
  headersOf,
  idempotencyKeyOption,
  ifVersionOption,
  type WriteOptions,
} from "./write-options.ts";

interface DeleteOptions extends DeletePrefixOptions, WriteOptions {}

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
    .action(run);
  addDatabaseOption(command);
  addClientOptions(command, [
    "kvnode delete greeting",
    "kvnode delete greeting --if-version 1.42",
    "kvnode delete greeting --json",
    "kvnode delete --prefix session/ --dry-run",
  ]);
}

function run(key: string | undefined, options: DeleteOptions): Promise<void> {
  const isPrefix = options.prefix !== undefined || options.all === true;
  const wrong = (message: string) => new UsageError(message);
  if (key === undefined) {
    if (!isPrefix) throw wrong("The key is missing: specify a key, or --prefix.");
    if (!hasWriteOptions(options)) return deletePrefix(options);
    throw wrong("--if-version and --idempotency-key apply to one key: omit them for a prefix.");
  }
  if (isPrefix) throw wrong("A key cannot be combined with --prefix or --all: use only one.");
  if (options.dryRun) throw wrong("--dry-run needs --prefix: use kvnode get to check one key.");
  return remove(key, options);
}

async function remove(key: string, options: DeleteOptions): Promise<void> {
  const reply = await sendWrite(options, requestFor(key, options), key, (answer) =>
    hasWriteOptions(options) ? JSON.stringify(answerOfBatch(key, answer)) : answer.text.trim(),
  );
  const { existed, version } = hasWriteOptions(options) ? answerOfBatch(key, reply) : reply.body;
  if (existed === false) {
    throw new CommandError(`There was no key ${showKey(key)}.`, EXIT.no);
  }
  if (options.json) return;
  printLine(`${showKey(key)} deleted  version ${version}, ${confirmation(reply)}`);
}

/**
 * An older node would ignore the conditions of a DELETE. It rejects a batch, so that is sent
 * instead.
 */
function requestFor(key: string, options: DeleteOptions): NodeRequest {
  const path = pathOfKey(key);
  if (!hasWriteOptions(options)) return { method: "DELETE", path };
  const { ifVersion: version, idempotencyKey } = options;
  const conditions = version === undefined ? [] : [{ key, version }];
  return {
    method: "POST",
    path: "/batch",
    body: JSON.stringify({ if: conditions, do: [{ delete: key }] }),
    headers: headersOf(idempotencyKey === undefined ? {} : { idempotencyKey }),
  };
}

/** Converts a batch response to the format of `DELETE /kv/{key}`. */
function answerOfBatch(key: string, { body }: Reply) {
  const { version, results, acks, required, node } = body;
  const [result] = results as readonly { readonly existed?: boolean }[];
  return { key, version, existed: result?.existed, acks, required, node };
}
