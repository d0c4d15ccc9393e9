/** Decides whether a connection's command may run, and whether it needs to. */

import { beyondPrefix, checkRole, checkScope } from "../../security/scope.ts";
import { checkWhileSubscribed } from "../commands/clients/pubsub.ts";
import { checkLevel } from "../commands/table/level.ts";
import { toKey } from "../commands/toolkit/arguments.ts";
import { keysOf } from "../commands/toolkit/plans.ts";
import type { Args } from "../resp/parser.ts";
import { type Client, type Command, type NamedCommand, notAdmitted } from "../session/client.ts";
import { checkWhileLoading } from "./loading.ts";

/** Throws if the client may not run or queue the command now. */
export function admit(command: NamedCommand, args: Args, client: Client): void {
  checkToken(command, args, client);
  if (client.server.loading !== undefined) checkWhileLoading(command, client.server.loading);
  checkLevel(command, client);
  if (client.onlyListens) checkWhileSubscribed(command);
  if (command.kind !== "plan") command.check?.(args, client);
}

function checkToken(command: Command, args: Args, client: Client): void {
  if (command.needs === "nothing") return;
  if (!client.admitted) throw notAdmitted();
  const { token } = client;
  if (token === undefined) return;
  checkRole(token, command.needs);
  if (command.needs === "admin" && token.prefix !== "") throw beyondPrefix(token);
  // The store checks keys too. Checking here fails only this command, before any of it runs.
  if (token.prefix !== "")
    for (const key of keysOf(command, args)) checkScope(token, toKey(key, client));
}

/** Whether it is a read whose reply nobody can receive. */
export function isPointless(command: Command, client: Client): boolean {
  return (
    client.closed &&
    command.needs === "read" &&
    (command.kind === "plan" || command.kind === "view")
  );
}
