/** `kvnode serve`, the default command: runs one node. */

import { type Command, Option } from "commander";
import { withHttps } from "#base/endpoints/loopback.ts";
import { kvnode } from "#base/text/terms.ts";
import { flagOf, variablesOf } from "#server/config/flags.ts";
import { type ReadSettings, readSettings } from "#server/config/read-settings.ts";
import { SettingError } from "#server/config/setting.ts";
import type { CommonSettings } from "#server/config/settings.ts";
import { SETTINGS, type SettingName, settingNames } from "#server/config/table.ts";
import type { OnLinkRules } from "#server/contracts/link-rules.ts";
import { flagsOf } from "#server/diagnosis/note.ts";
import { onClosedOutput } from "./io/output.ts";
import { exampleHelp } from "./options/client-options.ts";
import { listenToParent } from "./parent.ts";

/**
 * Runs a node until it is stopped, and throws user errors as CommandError. `onLinkRules` delivers
 * the link faults that `kvnode cluster` injects.
 */
export type Serve = (read: ReadSettings, onLinkRules?: OnLinkRules) => Promise<void>;

export function addServe(program: Command, serve: Serve): void {
  const command = program
    .command("serve", { isDefault: true })
    .summary("run one node (the default command)")
    .description(
      "Runs one node. Each setting can be given as an environment variable or as the flag " +
        "of the same name; the flag takes precedence. On SIGTERM or Ctrl-C, the node finishes " +
        "the requests in progress and stops.",
    )
    .action(async () => {
      onClosedOutput("ignore");
      const flags = variablesOf(command.opts());
      const terminal = Boolean(process.stdout.isTTY);
      const read = readSettings({ env: process.env, flags, terminal });
      using parent = listenToParent(() => process.kill(process.pid, "SIGTERM"));
      await serve(read, parent?.onLinkRules);
    });
  for (const name of settingNames()) addSetting(command, name);
  const examples = exampleHelp([
    kvnode("serve --host 127.0.0.1 --redis-port 6379"),
    kvnode("serve --data-dir none"),
    kvnode("serve --role follower --port 5001"),
    kvnode("serve --followers 127.0.0.1:5001,127.0.0.1:5002 --write-quorum 2"),
    `ROLE=leader FOLLOWERS=follower1:5000 WRITE_QUORUM=1 DATA_DIR=data/leader ${kvnode()}`,
  ]);
  command.addHelpText(
    "after",
    `${examples}
Exit codes:
  0   stopped on request
  2   invalid usage or setting, the port is in use, or the data directory is unusable
  70  internal error (a bug in kvnode)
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
      const names = [name, `${name}_FILE`].filter((each) => each in SETTINGS).join(" or ");
      throw new SettingError(`A flag would expose this secret in the process list: set ${names}.`);
    });
    return;
  }
  command.addOption(new Option(`${flagOf(name)} <${placeholder}>`, text));
  for (const alias of aliases) {
    command.addOption(new Option(`${flagOf(alias)} <${placeholder}>`).hideHelp());
  }
}

/**
 * Returns the CLI flags that reach this node. They go into the commands that the node's messages
 * suggest.
 */
export function flagsToReach({ port, address, security }: CommonSettings): readonly string[] {
  // Add no flags for the default port. The node may run in a container that publishes this port,
  // and the container's address would not work on the host.
  if (port === 0 || port === SETTINGS.PORT.default) return [];
  return flagsOf({ node: security.tls.TLS_CERT ? withHttps(address) : address });
}
