/** `kvnode delete --prefix`: removes all keys with a prefix, after asking. */

import { createInterface } from "node:readline";
import { CommandError, EXIT, UsageError } from "../base/exit-code.ts";
import { count, size } from "../base/words.ts";
import { pathWith } from "../client/prefixes.ts";
import { requestAtLeader } from "./at-leader.ts";
import { type ClientOptions, clientOf } from "./client-options.ts";
import { selectedDatabase } from "./database.ts";
import type { NodeClient, Reply } from "./node-client.ts";
import { Progress, printable, printJson, printLine } from "./output.ts";
import { errorOfPrefixReply, readUsage } from "./prefix-requests.ts";

export interface DeletePrefixOptions extends ClientOptions {
  readonly prefix?: string;
  readonly all?: boolean;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

export async function deletePrefix(options: DeletePrefixOptions): Promise<void> {
  checkOptions(options);
  const { prefix = "", yes, dryRun, json } = options;
  const client = clientOf(options);
  const named = prefix === "" ? "" : ` with the prefix ${printable(JSON.stringify(prefix))}`;
  const which = selectedDatabase() === 0 ? named : `${named} in database ${selectedDatabase()}`;
  let progress: Progress | undefined;
  if (dryRun || !yes) {
    const { keys, bytes } = await readUsage(client, { prefix, delimiter: "" });
    const what = `${count(keys, "key")}${which} (${size(bytes)})`;
    if (dryRun) {
      return json ? printJson({ dryRun, keys, bytes }) : printLine(`Would delete ${what}.`);
    }
    if (!(await confirm(`Delete ${prefix === "" ? "all " : ""}${what} at ${client.url}?`))) {
      throw new CommandError("Nothing was deleted.", EXIT.no);
    }
    progress = new Progress(keys);
  }
  const path = pathWith("/kv", { prefix, all: options.all, progress: true });
  const reply = await send(client, path, progress);
  if (json) printLine(reply.ok ? `{"deleted":${reply.body.deleted}}` : reply.text.trim());
  if (!reply.ok) throw errorOfPrefixReply(path, reply);
  if (!json) printLine(`Deleted ${count(Number(reply.body.deleted), "key")}${which}.`);
}

function checkOptions({ prefix = "", all, yes, dryRun }: DeletePrefixOptions): void {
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

async function send(client: NodeClient, path: string, progress?: Progress): Promise<Reply> {
  let deleted = 0;
  const onProgress = (soFar: number) => {
    deleted = soFar;
    progress?.show(soFar);
  };
  try {
    return await requestAtLeader(client, { method: "DELETE", path, onProgress });
  } catch (error) {
    if (!(error instanceof CommandError) || error.exitCode !== EXIT.indeterminate) throw error;
    const [cause] = error.message.split(";");
    const gone = deleted === 0 ? "some keys may be" : `at least ${count(deleted, "key")} were`;
    throw new CommandError(`${cause}; ${gone} deleted: repeat the command.`, error.exitCode);
  } finally {
    progress?.end(deleted);
  }
}
