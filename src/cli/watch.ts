/** `kvnode watch`: shows changes as they come, or runs a command for each. */
import { once } from "node:events";
import type { Command } from "commander";
import { addExamples, addNodeOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { onClosedOutput, printNote } from "./output.ts";
import { type Change, watchChanges, withPlainStart } from "./watch/changes.ts";
import { ExecCommand } from "./watch/exec.ts";
import { holdBackGaps } from "./watch/hold-back.ts";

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
      "Prints each change as one line of JSON until Ctrl-C. After a lost connection it resumes, " +
        'at another node if necessary. "more":true marks each line of a batch but the last. ' +
        'Between {"event":"catching-up"} and {"event":"caught-up"} the state may be incomplete, ' +
        'and --exec waits. After {"event":"reset"}, discard your state: every key follows.',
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
  await using command = exec === undefined ? undefined : new ExecCommand(exec);
  const changes = watchChanges({ client: clientOf(options), prefix, state });
  for await (const change of command ? holdBackGaps(changes) : withPlainStart(changes)) {
    if (command === undefined) await print(change);
    else if (change.event !== "reset") await command.run(change);
    else printNote("What was removed meanwhile is not known; every key that stands follows.");
  }
}

/** Waits for a slow reader: the node remembers better than this process what is still to come. */
async function print({ text }: Change): Promise<void> {
  if (!process.stdout.write(`${text}\n`)) await once(process.stdout, "drain");
}
