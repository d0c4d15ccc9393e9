/** Refuses the commands that a leader of 0.6 lacks. It would apply the rest of their MULTI. */

import { refusal } from "#base/errors.ts";
import type { Args } from "../../resp/parser.ts";
import type { Client, Commands } from "../../session/client.ts";

export function afterUpgrade(commands: Commands): Commands {
  const check = checkUpgraded;
  const checked = Object.entries(commands).map(([name, command]) => [name, { check, ...command }]);
  return Object.fromEntries(checked);
}

/** The error begins like that of 0.6, so that libraries keep using their fallback. */
export function checkUpgraded([name = ""]: Args, { server }: Client): void {
  if (server.peers.hasNewFormats) return;
  const why = "which needs kvnode 0.7 on every node; upgrade the others";
  throw refusal("upgrade_first", `unknown command '${name}', ${why}.`);
}
