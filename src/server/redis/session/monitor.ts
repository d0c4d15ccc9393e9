/** Reports the commands that have run to INFO commandstats and to the connections in MONITOR. */

import { readsEverything } from "../../security/scope.ts";
import { Frame } from "../pubsub/mailbox.ts";
import type { Args } from "../resp/parser.ts";
import type { Client, NamedCommand } from "./client.ts";

/** A line is cut at about this size, because escaping megabytes would block the node. */
const SHOWN_BYTES = 16 * 1024;
const ESCAPES = Array.from({ length: 256 }, (_, byte) => {
  const letter = '\\"nrtab'['\\"\n\r\t\x07\b'.indexOf(String.fromCharCode(byte))];
  return `\\${letter ?? `x${byte.toString(16).padStart(2, "0")}`}`;
});

export function report(command: NamedCommand, args: Args, client: Client, ms = 0): void {
  const { counts, monitors } = client.server;
  counts.addCalls(command.typed, 1, ms);
  client.commands += 1;
  // Like Redis, MONITOR hides administrative commands. CONFIG SET may carry a password.
  if (monitors.size > 0 && command.needs !== "admin") show(command, args, client);
}

function show(command: NamedCommand, args: Args, client: Client): void {
  const { server, database } = client;
  const address = client.controls.socketPath ? `unix:${client.ip}` : client.address;
  const origin = `${(Date.now() / 1_000).toFixed(6)} [${database} ${address}]`;
  const frame = new Frame(Buffer.from(`+${origin}${quoted(command, args)}\r\n`), true);
  for (const monitor of server.monitors) {
    const { mailbox } = monitor.toSubscriber();
    // The monitor's token may have been revoked or replaced since it ran MONITOR.
    if (!mayMonitor(monitor)) mailbox.disconnect();
    else if (!monitor.quits) mailbox.push(frame);
  }
  server.channels.deliveries.limit();
}

export function mayMonitor({ isAdmin, token }: Client): boolean {
  if (token === undefined) return isAdmin;
  return (isAdmin || token.allowed?.has("monitor") === true) && readsEverything(token);
}

function quoted(command: NamedCommand, args: Args): string {
  const secretFrom = (command.kind === "node" ? command.secretFrom : undefined) ?? Infinity;
  let line = "";
  for (const [at, arg] of args.entries()) {
    const room = SHOWN_BYTES - line.length;
    if (room <= 0) return `${line} "... (${args.length - at} more arguments)"`;
    const large = args.large?.at(at);
    const { length } = large ?? arg;
    const more = length > room ? `... (${length - room} more bytes)` : "";
    const shown =
      at >= secretFrom ? "(redacted)" : (large?.head(room) ?? arg.slice(0, room)) + more;
    line += ` "${shown.replace(/[^ -~]|["\\]/g, (byte) => ESCAPES[byte.charCodeAt(0)] ?? "")}"`;
  }
  return line;
}
