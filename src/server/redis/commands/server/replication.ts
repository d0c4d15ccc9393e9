/** The commands of Redis's replication that work without a replica. */

import { checkJoined } from "#core/contracts/interfaces/peers.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, OK, type Reply } from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";
import type { RdbScope } from "../../session/rdb-source.ts";
import { checkReadsEverything } from "../../session/reads-everything.ts";
import { toInteger } from "../toolkit/arguments.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { RdbTransfer } from "./rdb-transfer.ts";

/** What a connection has asked for with REPLCONF. */
interface SyncOptions {
  /** Whether the client wants only the file, and no stream of commands after it. */
  isRdbOnly?: boolean;
  /** Whether the client can find the end of the file by a delimiter, instead of by its size. */
  readsDelimiter?: boolean;
  scope?: RdbScope;
}

const SYNC_OPTIONS = new WeakMap<Client, SyncOptions>();
const CLUSTER_TOOLS = new WeakSet<Client>();
const OF_CLUSTER_BACKUP: SyncOptions = { isRdbOnly: true, readsDelimiter: true };

/**
 * `redis-cli --cluster backup` sends a bare SYNC after CLUSTER NODES, and understands the
 * delimiters. Other senders of a bare SYNC expect a size, and would save an empty file.
 */
export function noteClusterTool(client: Client): void {
  CLUSTER_TOOLS.add(client);
}

const REPLICA_OF = {
  summary: "Accepts only NO ONE on a single node, where it has no effect.",
  syntax: "<host port | NO ONE>",
  ...atNode(3, () => OK, { needs: "admin", check: checkFollowsNobody }),
};

export const REPLICATION = inGroup("server", {
  replicaof: { ...REPLICA_OF, since: "5.0.0" },
  slaveof: { ...REPLICA_OF, since: "1.0.0" },
  replconf: {
    summary: "Sets the options of SYNC for this connection.",
    since: "3.0.0",
    ...atNode(-1, configure, { needs: "admin" }),
  },
  sync: {
    summary: "Sends an RDB file to `redis-cli --rdb`, and closes the connection.",
    since: "1.0.0",
    ...atNode(1, sync, { needs: "admin", check: checkSync, slowOnPurpose: true }),
  },
});

function checkFollowsNobody([, host, port]: Args, { server: { peers, service } }: Client): void {
  if (!/^no one$/i.test(`${host} ${port}`)) {
    fail(
      "A node can't be a replica of Redis; manage replicas with `kvnode member`, or follow a " +
        "Redis with `kvnode import --follow`.",
    );
  }
  if (service.partitioned !== undefined) {
    fail("The controller chooses the primaries of a partitioned cluster; omit this command.");
  }
  if (peers.count > 0 || service.status().role !== "leader") {
    fail(
      "This node belongs to a group; choose its leader with `kvnode promote`, or change its " +
        "members with `kvnode member`.",
    );
  }
}

function configure([, ...options]: Args, client: Client): Reply {
  if (options.length % 2 === 1) throw syntaxError();
  const requested = SYNC_OPTIONS.get(client) ?? {};
  SYNC_OPTIONS.set(client, requested);
  for (let at = 0; at < options.length; at += 2) {
    const [name = "", value = ""] = options.slice(at, at + 2);
    switch (name.toLowerCase()) {
      case "capa":
        requested.readsDelimiter ||= /^eof$/i.test(value);
        break;
      case "rdb-only":
        if (![0, 1].includes(toInteger(value)))
          fail("value is out of range, value must between 0 and 1");
        requested.isRdbOnly = value === "1";
        break;
      case "rdb-filter-only":
        if (!/^functions$/i.test(value)) fail(`Unsupported rdb-filter-only option: ${value}`);
        requested.scope = "libraries";
        break;
      case "listening-port":
      case "ip-address":
        break;
      default:
        fail(`Unrecognized REPLCONF option: ${name}`);
    }
  }
  return OK;
}

function checkSync(_: Args, client: Client): void {
  const { server, queue, subscriber, tracker } = client;
  const implied = CLUSTER_TOOLS.has(client) ? OF_CLUSTER_BACKUP : {};
  const { isRdbOnly, readsDelimiter } = SYNC_OPTIONS.get(client) ?? implied;
  if (queue !== undefined) fail("Command not allowed inside a transaction");
  if (server.service.partitioned !== undefined) {
    if (isRdbOnly) server.transfers.hasFailed = true;
    fail(
      "A partitioned cluster sends no RDB file; use `kvnode export dump.rdb` or `kvnode backup`.",
    );
  }
  if (!isRdbOnly) {
    fail(
      "Redis can't be a replica of kvnode; add a replica with `kvnode member`, or get a backup " +
        "with `redis-cli --rdb` of Redis 6.2 or later.",
    );
  }
  if (!readsDelimiter)
    fail("The file's size is not known in advance; send REPLCONF capa eof first.");
  if (subscriber !== undefined || tracker !== undefined || server.monitors.has(client)) {
    fail("Messages for this connection would damage the file; send SYNC on a new connection.");
  }
  // The file comes from the leader, which a joining node can't ask yet.
  checkJoined(server.peers);
}

function sync(_: Args, client: Client): Promise<Reply> {
  const scope = SYNC_OPTIONS.get(client)?.scope ?? "everything";
  if (scope === "everything") checkReadsEverything(client.token, "SYNC");
  return new RdbTransfer(client).run(scope);
}
