/** `kvnode watch`: shows changes as they come, or runs a command for each. */
import { once } from "node:events";
import type { Command } from "commander";
import { AnyNode } from "./any-node.ts";
import { addExamples, addNodeOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { onClosedOutput, printNote } from "./output.ts";
import { type Change, watchChanges } from "./watch/changes.ts";
import { ExecCommand } from "./watch/exec.ts";

interface WatchOptions extends ClientOptions {
  readonly state?: boolean;
  readonly exec?: string;
}

/** Adds the command to the program. */
export function addWatch(program: Command): void {
  const command = program
    .command("watch")
    .summary("see changes as they come")
    .description(
      "Prints each change as one line of JSON, until Ctrl-C ends it. After a broken connection " +
        "it goes on where it was, also at another node of the group. What a batch has changed " +
        'has one version. {"event":"reset"} says: forget what you know, everything that stands ' +
        "follows.",
    )
    .argument("[prefix]", "only keys that begin so")
    .option("--state", "first everything that stands already")
    .option(
      "--exec <command>",
      "run this in a shell for each change, one after the other, instead of printing it: the " +
        "line is its standard input, and KVNODE_EVENT, KVNODE_KEY and KVNODE_VERSION are set",
    )
    .action(watch);
  addExamples(addNodeOptions(command), [
    "kvnode watch",
    "kvnode watch user/ --state",
    "kvnode watch config/ --exec 'systemctl reload nginx'",
    `kvnode watch order/ --exec 'echo "$KVNODE_EVENT $KVNODE_KEY"; jq .value'`,
  ]);
}

async function watch(prefix = "", options: WatchOptions): Promise<void> {
  const { state = false, exec } = options;
  onClosedOutput("stop");
  const nodes = new AnyNode(clientOf(options));
  await using command = exec === undefined ? undefined : new ExecCommand(exec);
  for await (const change of watchChanges({ nodes, prefix, state })) {
    if (command === undefined) await print(change);
    else if (change.event !== "reset") await command.run(change);
    else printNote("What was removed meanwhile is not known; every key that stands follows.");
  }
}

/** Waits for a slow reader: the node remembers better than this process what is still to come. */
async function print({ text }: Change): Promise<void> {
  if (!process.stdout.write(`${text}\n`)) await once(process.stdout, "drain");
}
