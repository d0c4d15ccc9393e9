/** Runs kvnode from bash, for tests of pipes and redirections. */
import { type Finished, KVNODE_COMMAND, type Launch, runKvnode } from "./kvnode-process.ts";

/** The command that starts kvnode, quoted for a shell. */
export const KVNODE_IN_SHELL = KVNODE_COMMAND.map((word) => `'${word}'`).join(" ");

/** Runs the script with `set -e` and `pipefail`, and with `kvnode` defined. */
export function runShell(script: string, launch: Launch = {}): Promise<Finished> {
  const prelude = `set -eo pipefail; kvnode() { ${KVNODE_IN_SHELL} "$@"; }`;
  return runKvnode([`${prelude}\n${script}`], { ...launch, command: ["bash", "-c"] });
}
