/** Describes the connections of all nodes, for CLIENT LIST. */
import { toByteString } from "../base/utf8.ts";
import type { Client, Server } from "./client.ts";

/** A node that takes longer is left out, so that a frozen one makes no client time out. */
const ANSWER_MS = 1_000;
const EVERY_OWNER = "*";

/** Fields of CLIENT INFO without which redis-py fails. */
const UNCOUNTED = {
  qbuf: 0,
  "qbuf-free": 0,
  "argv-mem": 0,
  obl: 0,
  oll: 0,
  omem: 0,
  "tot-mem": 0,
};

export function serveClientList(server: Server): void {
  server.peers.serve("clients", ([owner]) => [listHere(server, owner)]);
}

/** A token sees its own connections. An admin token without a prefix sees all of them. */
export async function listEverywhere(client: Client): Promise<string> {
  const { server, token } = client;
  const owner = token?.role === "admin" && token.prefix === "" ? EVERY_OWNER : ownerOf(client);
  const own = listHere(server, owner);
  if (server.peers.featureLevel < 2) return own;
  const others = await server.peers.ask("clients", [owner], { timeoutMs: ANSWER_MS });
  return own + others.flat().join("");
}

/** Identifies a token across nodes without revealing it. */
function ownerOf({ token }: Client): string {
  return token === undefined ? "" : toByteString(`${token.name} ${token.role} ${token.prefix}`);
}

function listHere({ clients }: Server, owner: string | undefined): string {
  const shown = [...clients].filter((one) => owner === EVERY_OWNER || ownerOf(one) === owner);
  return shown.map(lineOf).join("");
}

export function lineOf(client: Client): string {
  const { id, address, labels, queue, token, protocol, reads, command, subscriber } = client;
  const secondsSince = (ms: number) => Math.floor((performance.now() - ms) / 1_000);
  const waits = (subscriber?.count ? "P" : "") + (client.unblock ? "b" : "");
  const flags = waits + (queue ? "x" : "") + (reads.mayBeStale ? "r" : "");
  const fields = {
    id,
    addr: address,
    age: secondsSince(client.connectedAtMs),
    idle: secondsSince(client.activeAtMs),
    flags: flags || "N",
    db: client.database,
    multi: queue?.commands.length ?? -1,
    sub: subscriber?.names.channel.size ?? 0,
    psub: subscriber?.names.pattern.size ?? 0,
    ssub: subscriber?.names.shard.size ?? 0,
    ...UNCOUNTED,
    cmd: command?.typed.toLowerCase().replace(" ", "|") ?? "NULL",
    user: token?.name ?? "default",
    resp: protocol,
    node: client.server.service.nodeId,
    ...labels,
  };
  return `${Object.entries(fields)
    .map((field) => field.join("="))
    .join(" ")}\n`;
}
