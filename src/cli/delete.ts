/** `kvnode delete`: removes one key. */
import type { Command } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { confirmation, sendWrite } from "./at-leader.ts";
import { addClientOptions, type ClientOptions } from "./client-options.ts";
import { type NodeRequest, pathOfKey, type Reply } from "./node-client.ts";
import { printLine, showKey } from "./output.ts";
import {
  hasTerms,
  headersOf,
  idempotencyKeyOption,
  ifVersionOption,
  type TermOptions,
} from "./write-options.ts";

interface DeleteOptions extends ClientOptions, TermOptions {}

/** Adds the command to the program. */
export function addDelete(program: Command): void {
  const command = program
    .command("delete")
    .summary("remove a key")
    .description("Removes a key and says when the write quorum has confirmed it.")
    .argument("<key>", "the key; one that begins with - comes behind --")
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
    hasTerms(options) ? JSON.stringify(answerOfBatch(key, answer)) : answer.text.trim(),
  );
  const { existed, version } = hasTerms(options) ? answerOfBatch(key, reply) : reply.body;
  if (existed === false) {
    throw new CommandError(`There was no key ${showKey(key)}.`, EXIT.no);
  }
  if (options.json) return;
  printLine(`${showKey(key)} deleted  version ${version}, ${confirmation(reply)}`);
}

/**
 * A node of an earlier version would take a DELETE with a condition for a plain one; batches it
 * does not know.
 */
function requestFor(key: string, options: DeleteOptions): NodeRequest {
  const path = pathOfKey(key);
  if (!hasTerms(options)) return { method: "DELETE", path };
  const { ifVersion: version, idempotencyKey } = options;
  const conditions = version === undefined ? [] : [{ key, version }];
  return {
    method: "POST",
    path: "/batch",
    body: JSON.stringify({ if: conditions, do: [{ delete: key }] }),
    headers: headersOf(idempotencyKey === undefined ? {} : { idempotencyKey }),
  };
}

/** What `DELETE /kv/{key}` would have answered. */
function answerOfBatch(key: string, { body }: Reply) {
  const { version, results, acks, required, node } = body;
  const [result] = results as readonly { readonly existed?: boolean }[];
  return { key, version, existed: result?.existed, acks, required, node };
}
