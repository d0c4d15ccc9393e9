/** Discovers all nodes of a group or cluster from any one of them, with or without a leader. */

import { CommandError, EXIT } from "#base/process/exit-code.ts";
import type { ControllerStatus, StatusAnswer, WorkerStatus } from "#core/contracts/api/status.ts";
import { askedSince } from "#server/diagnosis/clocks.ts";
import { addressesOf, type Group, groupOf, type Member, nameOf } from "#server/diagnosis/group.ts";
import { surveyGroup, surveyWorkers, type WorkerReports } from "#server/diagnosis/survey.ts";
import type { Answer } from "../../client/exchange.ts";
import { asFailure, ignoreFailure, LoadingError, UnknownHostError } from "./errors.ts";
import type { NodeClient } from "./node-client.ts";
import { type ReachedNode, reachNode } from "./reach.ts";

/** Throws CommandError only if the first node does not respond. The others get `othersMs`. */
export async function findGroup(entry: NodeClient, othersMs = entry.timeoutMs): Promise<Group> {
  const status = await entry.status<Answer>();
  const first = toMember(entry.url, { client: entry, status });
  const ask = (address: string) =>
    reachNode(entry.within(othersMs), address)
      .then((reached) => toMember(address, reached))
      .catch((error: unknown) => ({ url: address, ...silenceOf(error) }));
  const found = await surveyGroup(ask, [first]);
  const order = found.flatMap(addressesOf);
  found.sort((one, other) => order.indexOf(one.address) - order.indexOf(other.address));
  return groupOf(first, found);
}

function silenceOf(error: unknown) {
  return {
    problem: asFailure(error).message,
    isHostUnknown: error instanceof UnknownHostError,
    isLoading: error instanceof LoadingError,
  };
}

/** A node is identified by its advertised address, whichever URL it was reached at. */
function toMember(address: string, { client, status: body }: ReachedNode): Member {
  if (typeof body.role !== "string" || !Array.isArray(body.members)) {
    throw new CommandError(
      `${address} is not a compatible kvnode: its /status has no role or members.`,
      EXIT.unreachable,
    );
  }
  const status = body as unknown as StatusAnswer;
  return { address: status.address ?? address, url: client.url, status };
}

export interface PartitionedCluster {
  /** A client for the URL at which the controller is reachable from here. */
  readonly controller: NodeClient;
  readonly status: ControllerStatus;
}

/** Returns the node's cluster, or undefined if the node belongs to a leader/follower group. */
export async function findPartitioned(entry: NodeClient): Promise<PartitionedCluster | undefined> {
  const { role, controller, cluster } = await entry.status<Answer>();
  if (role === "controller") return readCluster(entry);
  const idOf = (identity: unknown) => (identity as ControllerStatus["cluster"])?.id;
  if (typeof controller !== "string") return undefined;
  try {
    const { client } = await reachNode(entry, controller, (status) => {
      return status.role === "controller" && idOf(status.cluster) === idOf(cluster);
    });
    return await readCluster(client);
  } catch (error) {
    const { message, exitCode } = asFailure(error);
    throw new CommandError(
      `${entry.url} is a worker, and the request to its controller failed: ${message} ` +
        "Reads and writes continue without the controller.",
      exitCode,
    );
  }
}

export async function readCluster(controller: NodeClient): Promise<PartitionedCluster> {
  const status = askedSince(performance.now(), await controller.get<ControllerStatus>("/status"));
  if (status.role !== "controller" || ![status.workers, status.partitions].every(Array.isArray)) {
    throw new CommandError(
      `${controller.url} is not a controller, or runs an incompatible version.`,
      EXIT.unreachable,
    );
  }

  // Natural order: worker2 comes before worker10.
  const { compare } = new Intl.Collator("en", { numeric: true });
  const workers = [...status.workers].sort((a, b) => compare(a.id, b.id));
  return { controller, status: { ...status, workers } };
}

/** If a worker does not respond within this time, its requests go through the controller. */
const DIRECT_TIMEOUT_MS = 1_000;

/**
 * Returns each worker with a client. A worker's address may be unreachable from here (a name
 * in a container network) or lead to a different node (another machine's 127.0.0.1). In that case
 * the controller proxies the requests.
 */
export function reachWorkers({ controller, status }: PartitionedCluster) {
  const reached = status.workers.map(async ({ id, address }) => {
    const own = await controller.at(address, DIRECT_TIMEOUT_MS).status().catch(ignoreFailure);
    const url = own?.node === id ? address : `${controller.url}/via/${id}`;
    return { id, address, client: controller.at(url) };
  });
  return Promise.all(reached);
}

export async function workerReports(cluster: PartitionedCluster): Promise<WorkerReports> {
  const ask = ({ client }: ReachedMember) =>
    client.status<StatusAnswer<WorkerStatus>>().then((status) => ({ status }), silenceOf);
  return surveyWorkers(ask, await reachWorkers(cluster));
}

/** A member or worker, and the client that reaches it from here. */
export interface ReachedMember {
  readonly id: string;
  /** The URL by which the other nodes know it. */
  readonly address: string;
  readonly client: NodeClient;
}

/**
 * Finds the workers of a cluster, or the members of a group. Members that do not respond now are
 * left out, because from this machine their addresses might lead to unrelated nodes.
 */
export async function findNodes(entry: NodeClient): Promise<FoundNodes> {
  const cluster = await findPartitioned(entry);
  if (cluster) return { all: await reachWorkers(cluster), controller: cluster.controller };
  const { members, leader } = await findGroup(entry);
  const all = members
    .filter(({ status }) => status !== undefined)
    .map((one) => ({ id: nameOf(one), address: one.address, client: entry.at(one.url) }));
  return { all, leader: leader && all[0] };
}

export interface FoundNodes {
  readonly all: readonly ReachedMember[];
  /** Set for a partitioned cluster, where any worker accepts a write and forwards it. */
  readonly controller?: NodeClient;
  /** The group's leader, if one is known. */
  leader?: ReachedMember | undefined;
}
