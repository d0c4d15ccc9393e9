/** `kvnode delete`: removes one key. */
import type { Command } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { confirmation, sendWrite } from "./at-leader.ts";
import { addClientOptions, type ClientOptions } from "./client-options.ts";
import { type NodeRequest, pathOfKey, type Reply } from "./node-client.ts";
import { printLine, showKey } from "./output.ts";
import {
  hasWriteOptions,
  headersOf,
  idempotencyKeyOption,
  ifVersionOption,
  type WriteOptions,
} from "./write-options.ts";

interface DeleteOptions extends ClientOptions, WriteOptions {}

/** Registers the command. */
export function addDelete(program: Command): void {
  const command = program
    .command("delete")
    .summary("remove a key")
    .description("Removes a key and waits until the write quorum has confirmed it.")
    .argument("<key>", "the key (put -- before a key that starts with -)")
    .addOption(ifVersionOption())
    .addOption(idempotencyKeyOption())
    .action(remove);
  addClientOptions(command, [
    "kvnode delete greeting",
    "kvnode delete greeting --if-version 1.42",
    "kvnode delete greeting --json",
  ]);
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
