/** The commands with which clients in Sentinel mode find a node; see ../../discovery/DESIGN.md. */

import { hostAndPort } from "#base/endpoints/loopback.ts";
import { named } from "#base/text/terms.ts";
import { type Endpoint, idOf } from "../../discovery/endpoint.ts";
import type { ShardNode } from "../../discovery/shard.ts";
import type { Args } from "../../resp/parser.ts";
import { array, bulk, fail, map, nil, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { checkReaches, ownEndpoint, reaches } from "./advertised.ts";
import { role } from "./role.ts";

export const SENTINEL = inGroup("server", {
  role: {
    summary: "Reports whether this node is a master or a replica.",
    since: "2.8.12",
    categories: ["admin", "dangerous"],
    fast: true,
    ...atNode(1, role),
  },
  sentinel: {
    summary: "Tells clients which node to connect to.",
    since: "2.8.4",
    helpSince: "6.2.0",
    categories: ["connection"],
  },
  "sentinel|get-master-addr-by-name": {
    summary: "Returns the leader's host and port.",
    syntax: "master-name",
    since: "2.8.4",
    categories: ["connection"],
    ...atNode(3, masterAddress),
  },
  "sentinel|master": {
    summary: "Describes the leader.",
    syntax: "master-name",
    since: "2.8.4",
    categories: ["connection"],
    ...byName(async (client) =>
      describeMaster(client, (await masterFor(client)) ?? namesNobody(client)),
    ),
  },
  "sentinel|masters": {
    summary: "Describes the leader, in a list of one.",
    since: "2.8.4",
    categories: ["connection"],
    // redis-py goes on to the next sentinel after an empty list, but not after an error.
    ...atNode(2, async (_, client) => {
      const master = await masterFor(client);
      return array(master === undefined ? [] : [describeMaster(client, master)]);
    }),
  },
  "sentinel|sentinels": {
    summary: "Describes the other nodes that have a Redis port.",
    syntax: "master-name",
    since: "2.8.4",
    categories: ["connection"],
    ...byName(describeOthers),
  },
  "sentinel|replicas": {
    summary: "Describes the read-only members.",
    syntax: "master-name",
    since: "5.0.0",
    categories: ["connection"],
    ...byName(describeReplicas),
  },
  "sentinel|slaves": {
    summary: "The older name of SENTINEL REPLICAS.",
    syntax: "master-name",
    since: "2.8.0",
    categories: ["connection"],
    ...byName(describeReplicas),
  },
});

function byName(reply: (client: Client) => Reply | Promise<Reply>) {
  return atNode(3, ([, , asked], client) => {
    const { name } = client.server.discovery;
    if (asked === name) return reply(client);
    fail(
      `No such master with that name; use '${name}', or change ${named("SENTINEL_NAME")} on the ` +
        "nodes.",
    );
  });
}

async function masterAddress([, , name]: Args, client: Client): Promise<Reply> {
  if (name !== client.server.discovery.name) return nil(client.protocol, "*");
  const { host, port } = (await masterFor(client)) ?? namesNobody(client);
  return array([bulk(host), bulk(port)]);
}

/** Throws IDONTKNOW. Predis tries the next sentinel after that error, but not after a nil reply. */
function namesNobody({ server }: Client): never {
  const why = server.discovery.unavailable ?? "knows no master";
  throw new ReplyError(`IDONTKNOW This node ${why}; ask another node.`);
}

async function masterFor(client: Client): Promise<Endpoint | undefined> {
  ownEndpoint(client, "Sentinel");
  const master = await client.server.discovery.master(client.ip);
  if (master !== undefined) checkReaches(client, master);
  return master;
}

function describeMaster(client: Client, master: Endpoint): Reply {
  const { discovery, peers } = client.server;
  return describe(client, master, {
    name: discovery.name,
    flags: "master",
    "role-reported": "master",
    "config-epoch": discovery.epoch,
    "num-slaves": replicasFor(client).length,
    "num-other-sentinels": peers.count,
    quorum: Math.floor((peers.count + 1) / 2) + 1,
  });
}

async function describeOthers(client: Client): Promise<Reply> {
  const others = (await client.server.discovery.sentinels()).filter((one) => reaches(client, one));
  return array(others.map((one) => describe(client, one, { flags: "sentinel" })));
}

function replicasFor(client: Client): ShardNode[] {
  return client.server.discovery.replicas().filter(({ endpoint }) => reaches(client, endpoint));
}

async function describeReplicas(client: Client): Promise<Reply> {
  await client.server.discovery.survey();
  const master = await masterFor(client);
  const described = replicasFor(client).map(({ endpoint, isUp }) =>
    describe(client, endpoint, {
      name: hostAndPort(endpoint.host, Number(endpoint.port)),
      flags: isUp ? "slave" : "s_down,slave,disconnected",
      "role-reported": "slave",
      "master-link-status": isUp && master ? "ok" : "err",
      "master-host": master?.host ?? "?",
      "master-port": master?.port ?? 0,
      // A read-only member never leads.
      "slave-priority": 0,
    }),
  );
  return array(described);
}

/** Describes a node. Keep the order: Predis reads the first five fields by position. */
function describe({ protocol }: Client, at: Endpoint, more: Record<string, string | number>) {
  const runid = idOf(at);
  const fields = Object.entries({ name: runid, ip: at.host, port: at.port, runid, ...more });
  return map(protocol, Object.fromEntries(fields.map(([name, is]) => [name, bulk(String(is))])));
}
