/** The user who runs the node. Root may enter any directory, so it would hide a denied access. */
import { chmodSync, copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { runShell } from "../../../support/processes/beside-files.ts";
import { KVNODE_COMMAND } from "../../../support/processes/kvnode-process.ts";
import { has } from "../../../support/runner/needs.ts";

const NOBODY = 65_534;
const IS_ROOT = process.getuid?.() === 0;

export interface User {
  readonly name: string;
  /** Whether modes apply to this user. */
  readonly canBeDenied: boolean;
  readonly launch: { readonly command: readonly string[]; readonly env: Record<string, string> };
  /** Gives the user all files at this path. */
  own(path: string): void;
}

/** Copies the executable to `shared`, because another user may have no access to the checkout. */
export function usersWith(shared: string): User[] {
  const temporary = join(shared, "tmp");
  mkdirSync(temporary);
  chmodSync(temporary, 0o1777);
  chmodSync(shared, 0o755);
  const env = { TMPDIR: temporary };
  const launch = { command: KVNODE_COMMAND, env };
  const self = { name: "the operator", canBeDenied: !IS_ROOT, launch, own() {} };
  if (!IS_ROOT || KVNODE_COMMAND.length > 1 || !has("setpriv")) return [self];
  const program = join(shared, "kvnode");
  copyFileSync(KVNODE_COMMAND[0]!, program);
  const command = ["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups", program];
  const nobody: User = {
    name: "another user",
    canBeDenied: true,
    launch: { command, env: { ...env, KVNODE_PROGRAM: "kvnode" } },
    own: (path) => runShell(`chown -R ${NOBODY}:${NOBODY} ${path}`),
  };
  return [self, nobody, nobody];
}
