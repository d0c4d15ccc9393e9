/**
 * The commands with which a group passes for a Redis Cluster of one shard. Only a node with
 * REDIS_DISCOVERY=cluster has them; see ../../discovery/DESIGN.md.
 */

import { HASH_SLOTS, hashSlotOf } from "#base/keyspace/hash-slot.ts";
import { generationOf } from "#core/entries/formats/epoch.ts";
import { type Endpoint, idOf } from "../../discovery/endpoint.ts";
import type { Shard, ShardNode } from "../../discovery/shard.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  bulk,
  integer,
  map,
  OK,
  type Reply,
  ReplyError,
  verbatim,
} from "../../resp/reply.ts";
import type { Client, Commands } from "../../session/client.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { checkReaches, ownEndpoint, portFor, reaches } from "./advertised.ts";
import { noteClusterTool } from "./replication.ts";

const LAST_SLOT = HASH_SLOTS - 1;

export const CLUSTER: Commands = inGroup("cluster", {
  cluster: {
    summary: "Describes the group as a Redis Cluster of one shard.",
    since: "3.0.0",
    helpSince: "5.0.0",
    advice:
      "The group is one shard that manages itself; change it with `kvnode member` or " +
      "`kvnode promote`, and list its keys with SCAN.",
  },
  "cluster|slots": {
    summary: "Returns one range of all slots, with the leader and its working replicas.",
    since: "3.0.0",
    ...atNode(2, slots),
  },
  "cluster|shards": {
    summary: "Describes the one shard, with all its nodes.",
    since: "7.0.0",
    ...atNode(2, shards),
  },
  "cluster|nodes": {
    summary: "Describes each node in one line.",
    since: "3.0.0",
    ...atNode(2, nodes),
  },
  "cluster|info": {
    summary: "Reports whether this node knows an owner of the slots.",
    since: "3.0.0",
    ...atNode(2, info),
  },
  "cluster|myid": {
    summary: "Returns this node's ID, which is derived from its Redis address.",
    since: "3.0.0",
    ...atNode(2, (_, client) => bulk(idOf(ownEndpoint(client, "Cluster")))),
  },
  "cluster|keyslot": {
    summary: "Returns the hash slot that a key has in Redis Cluster.",
    syntax: "key",
    since: "3.0.0",
    ...atNode(3, keySlot, { inScript: keySlot }),
  },
  asking: {
    summary: "Has no effect, because no slot ever migrates.",
    since: "3.0.0",
    categories: ["connection"],
    fast: true,
    ...atNode(1, () => OK),
  },
});

function keySlot([, , key = ""]: Args): Reply {
  return integer(hashSlotOf(key));
}

/** The shard as far as this client can reach it. */
async function shardFor(client: Client): Promise<Shard> {
  ownEndpoint(client, "Cluster");
  const { owner, others } = await client.server.discovery.shard(client.ip);
  if (owner !== undefined) checkReaches(client, owner);
  return { owner, others: others.filter(({ endpoint }) => reaches(client, endpoint)) };
}

async function servedShardFor(client: Client): Promise<Shard & { readonly owner: Endpoint }> {
  const { owner, others } = await shardFor(client);
  if (owner !== undefined) return { owner, others };
  const why = client.server.discovery.unavailable ?? "has no leader";
  throw new ReplyError(`CLUSTERDOWN The cluster is down. This node ${why}; ask another node.`);
}

async function slots(_: Args, client: Client): Promise<Reply> {
  const { owner, others } = await servedShardFor(client);
  const replicas = others.filter(({ isUp }) => isUp).map(({ endpoint }) => endpoint);
  const describe = (at: Endpoint) => {
    const otherNames = map(client.protocol, {
      ...(at.ip && at.ip !== at.host && { ip: bulk(at.ip) }),
      ...(at.hostname && at.hostname !== at.host && { hostname: bulk(at.hostname) }),
    });
    return array([bulk(at.host), integer(portFor(client, at)), bulk(idOf(at)), otherNames]);
  };
  return array([array([integer(0), integer(LAST_SLOT), ...[owner, ...replicas].map(describe)])]);
}

async function shards(_: Args, client: Client): Promise<Reply> {
  const { owner, others } = await servedShardFor(client);
  const { protocol, controls } = client;
  const describe = ({ endpoint, isUp }: ShardNode) =>
    map(protocol, {
      id: bulk(idOf(endpoint)),
      // Clients look only for their own kind of port.
      [controls.usesTls ? "tls-port" : "port"]: integer(portFor(client, endpoint)),
      ip: bulk(endpoint.ip ?? endpoint.host),
      endpoint: bulk(endpoint.host),
      ...(endpoint.hostname && { hostname: bulk(endpoint.hostname) }),
      role: bulk(endpoint === owner ? "master" : "replica"),
      // Surveys carry no offsets, and clients take a replica at 0 for one that is still loading.
      "replication-offset": integer(1),
      health: bulk(isUp ? "online" : "fail"),
    });
  const all = [{ endpoint: owner, isUp: true }, ...others].map(describe);
  return array([map(protocol, { slots: array([0, LAST_SLOT].map(integer)), nodes: array(all) })]);
}

async function nodes(_: Args, client: Client): Promise<Reply> {
  noteClusterTool(client);
  // Lettuce picks one of all nodes' replies, and could pick one without slots. It skips errors.
  const { owner, others } = await servedShardFor(client);
  const ownId = idOf(ownEndpoint(client, "Cluster"));
  const epoch = generationOf(client.server.discovery.epoch);
  const lineOf = ({ endpoint, isUp }: ShardNode) => {
    const id = idOf(endpoint);
    const isReplica = endpoint !== owner;
    const flags = [id === ownId && "myself", isReplica ? "slave" : "master", !isUp && "fail"];
    const { host, ip = host, hostname } = endpoint;
    return [
      id,
      // There is no cluster bus, whose port would follow the `@`.
      `${ip}:${portFor(client, endpoint)}@0${hostname ? `,${hostname}` : ""}`,
      flags.filter(Boolean).join(),
      isReplica ? idOf(owner) : "-",
      `0 0 ${epoch}`,
      isUp || id === ownId ? "connected" : "disconnected",
      ...(isReplica ? [] : [`0-${LAST_SLOT}`]),
    ].join(" ");
  };
  const all = [{ endpoint: owner, isUp: true }, ...others];
  return verbatim(client.protocol, all.map((one) => `${lineOf(one)}\n`).join(""));
}

async function info(_: Args, client: Client): Promise<Reply> {
  const { owner, others } = await shardFor(client);
  const owners = owner === undefined ? 0 : 1;
  const epoch = generationOf(client.server.discovery.epoch);
  const fields = {
    cluster_state: owner === undefined ? "fail" : "ok",
    cluster_slots_assigned: owners * HASH_SLOTS,
    cluster_slots_ok: owners * HASH_SLOTS,
    cluster_slots_pfail: 0,
    cluster_slots_fail: 0,
    cluster_known_nodes: owners + others.length,
    cluster_size: owners,
    cluster_current_epoch: epoch,
    cluster_my_epoch: epoch,
    cluster_stats_messages_sent: 0,
    cluster_stats_messages_received: 0,
    total_cluster_links_buffer_limit_exceeded: 0,
  };
  const lines = Object.entries(fields).map((field) => `${field.join(":")}\r\n`);
  return verbatim(client.protocol, lines.join(""));
}
