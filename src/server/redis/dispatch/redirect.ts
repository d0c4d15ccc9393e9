/** Sends cluster clients to the owner of the slots; see ../discovery/DESIGN.md. */

import { hashSlotOf } from "#base/keyspace/hash-slot.ts";
import { isReadOnlyScript } from "../commands/scripting/scripts.ts";
import { portFor, reaches } from "../commands/server/advertised.ts";
import { keyArguments } from "../commands/toolkit/plans.ts";
import type { Args } from "../resp/parser.ts";
import { ReplyError } from "../resp/reply.ts";
import type { Client, NamedCommand, Server } from "../session/client.ts";

/** Clients repeat the command at the owner, so no part of it may have been applied. */
export class Moved extends ReplyError {}

/**
 * Exempts the commands that have arrived when the node begins to redirect. Cluster clients repeat a
 * pipeline only as a whole, so they would fail one that has run in part.
 */
export function keepPipelinesWhole({ discovery, clients }: Pick<Server, "discovery" | "clients">) {
  let redirected = discovery.redirects;
  discovery.watchRedirects(() => {
    if (discovery.redirects && !redirected) {
      for (const one of clients.values()) one.forwardsUpToBytes = one.position.receivedBytes;
    }
    redirected = discovery.redirects;
  });
}

/** Whether the command that was parsed last had arrived before the node began to redirect. */
export function precedesRedirects({ position, forwardsUpToBytes, server }: Client): boolean {
  return position.parsedBytes <= forwardsUpToBytes && server.discovery.clusterDown === undefined;
}

/** Returns the error that redirects the command, or undefined if this node is to run it. */
export function redirectionOf(
  command: NamedCommand,
  args: Args,
  client: Client,
): Moved | undefined {
  const { discovery } = client.server;
  if (!discovery.redirects) return undefined;
  // The owner may have changed since the commands of a transaction were queued.
  const commands = command.typed === "EXEC" ? (client.queue?.commands ?? []) : [{ command, args }];
  const servesReads = client.reads.mayBeStale && discovery.clusterDown === undefined;
  if (servesReads && !commands.some((one) => mayWrite(one.command, one.args, client))) {
    return undefined;
  }
  for (const one of commands) {
    const [key] = keyArguments(one.command, one.args);
    if (key !== undefined) return movedFor(key, client);
  }
  return undefined;
}

function mayWrite(command: NamedCommand, args: Args, client: Client): boolean {
  if (command.kind === "script") return !isReadOnlyScript(command, args, client);
  if (command.kind === "node" && command.planInMulti === undefined) return false;
  return command.needs === "write";
}

function movedFor(key: string, client: Client): Moved | undefined {
  const owner = client.server.discovery.otherOwner();
  if (owner === undefined || !reaches(client, owner)) return undefined;
  return new Moved(`MOVED ${hashSlotOf(key)} ${owner.host}:${portFor(client, owner)}`);
}
