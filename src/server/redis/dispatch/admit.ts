/** Decides whether a connection's command may run, and whether it needs to. */

import { checkScope } from "../../security/scope.ts";
import type { Token } from "../../security/tokens.ts";
import { checkWhileSubscribed } from "../commands/clients/pubsub.ts";
import { checkCommand, denialOf } from "../commands/table/permissions.ts";
import { toKey } from "../commands/toolkit/arguments.ts";
import { keysOf } from "../commands/toolkit/plans.ts";
import type { Args } from "../resp/parser.ts";
import { ReplyError } from "../resp/reply.ts";
import { type Client, type Command, type NamedCommand, notAdmitted } from "../session/client.ts";
import { checkWhileLoading } from "./loading.ts";
import { precedesRedirects, redirectionOf } from "./redirect.ts";

/** Throws if the client may not run or queue the command now. */
export function admit(command: NamedCommand, args: Args, client: Client): void {
  checkToken(command, args, client);
  if (client.server.loading !== undefined) checkWhileLoading(command, client.server.loading);
  else checkCluster(command, args, client);
  if (client.onlyListens) checkWhileSubscribed(command);
  if (command.kind !== "plan") command.check?.(args, client);
}

/**
 * Makes cluster clients leave a replica, or a node that can't serve, while an operator can still
 * inspect it. Where no MOVED can follow, HELLO fails too, because node-redis then renews its map
 * only when it can't reconnect. PUBLISH fails because its message may not reach the nodes that the
 * subscribers have moved to.
 */
function checkCluster(command: NamedCommand, args: Args, client: Client): void {
  const moved = redirectionOf(command, args, client);
  if (moved !== undefined && !precedesRedirects(client)) throw moved;
  const { discovery } = client.server;
  const why = discovery.clusterDown;
  if (why === undefined) return;
  if (command.kind === "node") {
    const { keys, planInMulti, publishes, typed } = command;
    const usesData = keys !== undefined || planInMulti !== undefined;
    if (!usesData && !publishes && (typed !== "HELLO" || discovery.redirects)) return;
  }
  throw new ReplyError(`CLUSTERDOWN The cluster is down. This node ${why}; use another node.`);
}

function checkToken(command: NamedCommand, args: Args, client: Client): void {
  if (command.needs === "nothing") return;
  if (!client.admitted) throw notAdmitted();
  const { token } = client;
  if (token === undefined) return;
  if (token.acl === undefined) checkRoleAndPrefix(token, command, args, client);
  else checkAcl(token, command, args);
}

function checkAcl(token: Token, command: NamedCommand, args: Args): void {
  const denial = denialOf(token, command, args);
  if (denial !== undefined) throw new ReplyError(`NOPERM ${denial}`);
}

function checkRoleAndPrefix(token: Token, command: NamedCommand, args: Args, client: Client): void {
  checkCommand(token, command);
  // The store checks keys too. Checking here fails only this command, before any of it runs.
  if (token.prefix !== "")
    for (const key of keysOf(command, args)) checkScope(token, toKey(key, client));
}

/** Whether the command is a read whose reply nobody can receive. */
export function isPointless(command: Command, client: Client): boolean {
  return (
    client.closed &&
    command.needs === "read" &&
    (command.kind === "plan" || command.kind === "view")
  );
}
