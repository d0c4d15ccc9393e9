/** Finds connections at all nodes, for CLIENT LIST, KILL and UNBLOCK. */
import { toByteString } from "#base/encoding/utf8.ts";
import type { Client, Server } from "./client.ts";

/**
 * How long to wait for other nodes. A slower node is left out of the result, so that a frozen node
 * does not make the client time out.
 */
const ANSWER_MS = 1_000;
const EVERY_OWNER = "*";

/** Fields of CLIENT INFO that are always 0 here. redis-py fails if they are missing. */
const UNCOUNTED = ["qbuf", "qbuf-free", "argv-mem", "obl", "oll", "omem", "tot-mem"];
const ZEROS = Object.fromEntries(UNCOUNTED.map((name) => [name, 0]));

/** For each filter, by name, the property of a connection that the filter compares. */
const FACTS = Object.entries<(client: Client) => string | number>({
  id: ({ id }) => id,
  addr: ({ address }) => address,
  laddr: ({ localAddress }) => localAddress,
  user: ({ token }) => toByteString(token?.name ?? "default"),
  type: ({ subscriber }) => (subscriber?.count ? "pubsub" : "normal"),
});

type Action = "list" | "kill" | "timeout" | "error";

export function serveClientList(server: Server): void {
  server.peers.serve("clients", (question) => [actHere(server, question)]);
}

/**
 * Applies the action to the matching connections on all nodes. Returns one item per node: its lines
 * for `list`, and otherwise the number of connections that it acted on.
 *
 * A filter is `skip=id`, `maxage=seconds`, or `name=value` with a name from FACTS. If a name has
 * several filters, any of them may match. A token affects only its own connections, unless it has
 * ACL rules or is an admin token without a prefix.
 */
export async function actEverywhere(client: Client, action: Action, filters: readonly string[]) {
  const { server, token } = client;
  const owner = token && (token.acl || client.isAdmin) ? EVERY_OWNER : ownerOf(client);
  const question = [owner, action, ...filters];
  // Cluster clients ask every node for its list, and would count each connection several times.
  if (action === "list" && server.discovery.mode === "cluster") return [actHere(server, question)];
  // Await the peers before acting locally, even if there are none. A connection can't kill itself
  // while its command is still being dispatched.
  const others = await server.peers.ask("clients", question, { timeoutMs: ANSWER_MS });
  return [actHere(server, question), ...others.flat()];
}

/** Returns a name for the client's token that is the same at all nodes, and has no secret. */
function ownerOf({ token }: Client): string {
  return token === undefined ? "" : toByteString(`${token.name} ${token.role} ${token.prefix}`);
}

function actHere(
  { clients, service }: Server,
  [owner, action, ...filters]: readonly string[],
): string {
  const wanted = new Set(filters);
  const facts = FACTS.filter(([name]) => filters.some((filter) => filter.startsWith(`${name}=`)));
  const ids = [...wanted].filter((filter) => filter.startsWith("id="));
  const named = ids.flatMap((filter) => clients.get(Number(filter.slice("id=".length))) ?? []);
  const maxAge = filters.find((filter) => filter.startsWith("maxage="))?.slice("maxage=".length);
  const connectedByMs = performance.now() - 1_000 * Number(maxAge ?? 0);
  const found = (ids.length > 0 ? named : [...clients.values()]).filter(
    (one) =>
      (owner === EVERY_OWNER || ownerOf(one) === owner) &&
      !wanted.has(`skip=${one.id}`) &&
      one.connectedAtMs <= connectedByMs &&
      facts.every(([name, of]) => wanted.has(`${name}=${of(one)}`)),
  );
  if (action === "list") return found.map((one) => lineOf(one, service.nodeId)).join("");
  let count = 0;
  for (const one of found) {
    if (action === "kill") one.controls.kill();
    else if ((action === "timeout" || action === "error") && one.unblock && !one.unblockedBy) {
      one.unblockedBy = action;
      one.unblock();
    } else continue;
    count += 1;
  }
  return String(count);
}

/**
 * Returns a client's line for CLIENT INFO or LIST. Only CLIENT LIST passes `node`, and gets the
 * totals, because go-redis fails on a field of CLIENT INFO that it does not know.
 */
export function lineOf(client: Client, node?: string): string {
  const { id, address, labels, queue, token, protocol, reads, command, subscriber } = client;
  const secondsSince = (ms: number) => Math.floor((performance.now() - ms) / 1_000);
  const waits = (subscriber?.count ? "P" : "") + (client.isBlocked ? "b" : "");
  const monitors = client.server.monitors.has(client) ? "O" : "";
  const { mode, isRedirectBroken } = client.tracker ?? {};
  const tracks = (mode ? "t" : "") + (isRedirectBroken ? "R" : "") + (mode?.bcast ? "B" : "");
  const modes = (client.controls.socketPath ? "U" : "") + (reads.mayBeStale ? "r" : "");
  const flags = monitors + waits + (queue ? "x" : "") + tracks + modes;
  const fields = {
    id,
    addr: address,
    laddr: client.localAddress,
    age: secondsSince(client.connectedAtMs),
    idle: secondsSince(client.activeAtMs),
    flags: flags || "N",
    db: client.database,
    multi: queue?.commands.length ?? -1,
    sub: subscriber?.names.channel.size ?? 0,
    psub: subscriber?.names.pattern.size ?? 0,
    ssub: subscriber?.names.shard.size ?? 0,
    watch: client.watched.size,
    ...ZEROS,
    cmd: command?.typed.toLowerCase().replace(" ", "|") ?? "NULL",
    user: token?.name ?? "default",
    redir: mode?.redirect ?? -1,
    resp: protocol,
    ...(node !== undefined && { node }),
    ...labels,
    ...(node !== undefined && {
      "tot-net-in": client.controls.origin.receivedBytes,
      "tot-net-out": client.sentBytes,
      "tot-cmds": client.commands,
    }),
  };
  return `${Object.entries(fields)
    .map((field) => field.join("="))
    .join(" ")}\n`;
}
