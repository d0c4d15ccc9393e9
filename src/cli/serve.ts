/** `kvnode serve`, also plain `kvnode`: runs one node by its settings. */

import { type Command, Option } from "commander";
import type { OnLinkRules } from "../api/link-rules.ts";
import { type ReadSettings, readSettings } from "../config/read-settings.ts";
import { SettingError } from "../config/setting.ts";
import { flagOf, SETTINGS, type SettingName, settingNames, variablesOf } from "../config/table.ts";
import { exampleHelp } from "./client-options.ts";
import { goOnUnheard } from "./output.ts";
import { hearParent } from "./parent.ts";

/**
 * Runs a node until it is stopped; errors that a person can cause are thrown as CommandError. What
 * a local cluster's command says of its links comes by `hearLinkRules`.
 */
export type Serve = (read: ReadSettings, onLinkRules?: OnLinkRules) => Promise<void>;

/** Adds the command to the program. */
export function addServe(program: Command, serve: Serve): void {
  const command = program
    .command("serve", { isDefault: true })
    .summary("run one node by the environment and flags (what `kvnode` alone does)")
    .description(
      "Runs one node. Every setting is an environment variable or the flag of the same name; the " +
        "flag wins. SIGTERM or Ctrl-C finishes what is under way and stops.",
    )
    .action(async () => {
      goOnUnheard();
      const flags = variablesOf(command.opts());
      const terminal = Boolean(process.stdout.isTTY);
      const read = readSettings({ env: process.env, flags, terminal });
      const parent = hearParent(() => process.kill(process.pid, "SIGTERM"));
      try {
        await serve(read, parent?.onLinkRules);
      } finally {
        parent?.release();
      }
    });
  for (const name of settingNames()) addSetting(command, name);
  const examples = exampleHelp([
    "kvnode serve --role follower --port 5001",
    "kvnode serve --followers 127.0.0.1:5001,127.0.0.1:5002 --write-quorum 2",
    "ROLE=leader FOLLOWERS=follower1:5000 WRITE_QUORUM=1 DATA_DIR=data/leader kvnode",
  ]);
  command.addHelpText(
    "after",
    `${examples}
Exit codes:
  0   stopped as asked
  2   wrong usage or setting, the port is taken, or the data directory is in use or damaged
  70  a fault in kvnode itself
  75  a temporary failure such as a full disk: start it again later
`,
  );
}

function addSetting(command: Command, name: SettingName): void {
  const { aliases, placeholder, meaning, defaultText, secret } = SETTINGS[name];
  const variables = [name, ...aliases].join(", ");
  const text = `${meaning} (${variables}; default: ${defaultText})`;
  if (secret) {
    command.addHelpText("after", `\n${name}: ${meaning}`);
    // The parser's own error would repeat the secret.
    command.addOption(new Option(`${flagOf(name)} [${placeholder}]`).hideHelp());
    command.on(`option:${flagOf(name).slice(2)}`, () => {
      throw new SettingError(`A flag shows in the list of processes: set ${name} or ${name}_FILE.`);
    });
    return;
  }
  command.addOption(new Option(`${flagOf(name)} <${placeholder}>`, text));
  for (const alias of aliases) {
    command.addOption(new Option(`${flagOf(alias)} <${placeholder}>`).hideHelp());
  }
}
