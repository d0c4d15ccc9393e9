/** Whether the node calls itself a master or a replica, in ROLE, INFO and HELLO. */

import { hostnameOf } from "#base/endpoints/loopback.ts";
import type { NodeStatus } from "#core/contracts/api/status.ts";
import { isConfined } from "../../../security/scope.ts";
import type { MasterLink } from "../../discovery/discovery.ts";
import type { Args } from "../../resp/parser.ts";
import { array, bulk, integer, type Reply } from "../../resp/reply.ts";
import type { Client, NodeSession } from "../../session/client.ts";

type Server = NodeSession["server"];

const UNKNOWN_MASTER = { host: "?", port: "0" };

/** Undefined if the node calls itself a master. */
export function masterLinkOf({ discovery, loading }: Server): MasterLink | undefined {
  // While a member loads its data, an empty stand-in node answers, which takes itself for a leader.
  if (loading?.isMember && discovery.mode === "cluster") return { master: undefined, isUp: false };
  return discovery.masterLink();
}

export function role(_: Args, { server, token }: Client): Reply {
  const status = token && isConfined(token) ? undefined : server.service.status();
  const offset = integer(status ? offsetOf(status, server) : 0);
  const link = masterLinkOf(server);
  if (link !== undefined) {
    const { host, port } = link.master ?? UNKNOWN_MASTER;
    const state = bulk(link.isUp ? "connected" : "connect");
    return array([bulk("slave"), bulk(host), integer(Number(port)), state, offset]);
  }
  // In the other modes, the followers call themselves masters.
  const replicas = status && server.discovery.mode === "cluster" ? listedOf(status, server) : [];
  const described = replicas.map(({ host, port, watermark }) =>
    array([host, port, `${watermark}`].map(bulk)),
  );
  return array([bulk("master"), offset, array(described)]);
}

/** The fields of INFO replication that every token may see. */
export function roleInfo(server: Server): Record<string, string> {
  const link = masterLinkOf(server);
  if (link === undefined) return { role: "master" };
  const { host, port } = link.master ?? UNKNOWN_MASTER;
  return {
    role: "slave",
    master_host: host,
    master_port: port,
    master_link_status: link.isUp ? "up" : "down",
  };
}

/**
 * Returns INFO replication. Redisson passes `connected_slaves` to WAIT, so that field counts only
 * the followers that WAIT can count. Lettuce connects to the listed followers.
 */
export function replicationInfo(status: NodeStatus, server: Server) {
  const own = roleInfo(server);
  const offset = offsetOf(status, server);
  const listed = listedOf(status, server).map(({ host, port, watermark, lagMs }, at) => [
    `slave${at}`,
    `ip=${host},port=${port},state=online,offset=${watermark},lag=${Math.floor(lagMs / 1_000)}`,
  ]);
  return {
    ...own,
    ...(own.role === "slave" && { slave_repl_offset: offset }),
    connected_slaves: countedOf(status).length,
    ...Object.fromEntries(listed),
    master_repl_offset: offset,
    kvnode_role: server.loading?.isMember ? "follower" : status.role,
  };
}

/**
 * Offsets are sequence numbers, not bytes. Lettuce's cluster client never reads from a replica that
 * was at 0 when it connected.
 */
function offsetOf({ watermark }: NodeStatus, { discovery }: Server): number {
  return Math.max(watermark, discovery.mode === "cluster" ? 1 : 0);
}

function countedOf({ followers }: NodeStatus) {
  return followers.filter((one) => one.connected && one.synced && !one.learner);
}

function listedOf(status: NodeStatus, { discovery }: Server) {
  return countedOf(status).flatMap(({ address, watermark, lagMs }) => {
    const at = discovery.endpointOf(address);
    if (at === undefined || discovery.mode === "none") return [];
    return { host: at.isLocal ? hostnameOf(address) : at.host, port: at.port, watermark, lagMs };
  });
}
