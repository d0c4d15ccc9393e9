/** Finds the nodes that `kvnode top` samples, and asks one of them for a sample. */

import { CommandError } from "#base/process/exit-code.ts";
import { formatDuration } from "#base/text/duration.ts";
import type { Sample } from "#server/contracts/top/sample.ts";
import { type Member, nameOf } from "#server/diagnosis/group.ts";
import { pathWith } from "../../client/keys.ts";
import { findGroup, findPartitioned, reachWorkers } from "../nodes/discovery.ts";
import { asFailure, ForbiddenError, ignoreFailure, ignoreForbidden } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { reachNode } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";

export interface Question {
  readonly ms: number;
  readonly prefix?: string | undefined;
  readonly delimiter?: readonly string[] | undefined;
  readonly signal?: AbortSignal;
}

export interface Source {
  readonly node: string;
  /** The address that the other nodes use, which identifies the node. */
  readonly address: string;
  /** Throws CommandError. */
  sample(question: Question): Promise<Sample>;
}

export interface Found {
  readonly sources: readonly Source[];
  /** The URLs that have responded, where a later search can start. */
  readonly urls: readonly string[];
  /** Why other nodes may be missing. */
  readonly warning?: string;
}

/** The node will never give a sample, because of its release. */
export class NoSamplesError extends CommandError {}

interface Reached {
  readonly node: string;
  readonly address: string;
  readonly client: NodeClient;
  /** Why the node was not reached directly. It explains more than a proxy's error does. */
  readonly problem?: string | undefined;
}

/**
 * Throws CommandError only if `entry` does not respond. A node that is silent for `probeMs` is
 * asked through another node, and gets only that much time again, so that it delays no report long.
 */
export async function findSources(entry: NodeClient, probeMs: number): Promise<Found> {
  const status = await entry.status().catch(ignoreForbidden);
  try {
    if (status === undefined) throw new ForbiddenError("The user needs the rule +info for that.");
    const all = await reachAll(entry, probeMs);
    const urls = all.flatMap(({ client, problem }) => (problem ? [] : client.url));
    return { sources: all.map(sourceOf), urls };
  } catch (error) {
    const warning = `The other nodes were not found. ${asFailure(error).message}`;
    const { url } = entry;
    const alone = { node: status?.node ?? url, address: status?.address ?? url };
    return { sources: [sourceOf({ ...alone, client: entry.at(url) })], urls: [], warning };
  }
}

async function reachAll(entry: NodeClient, probeMs: number): Promise<Reached[]> {
  const cluster = await findPartitioned(entry);
  if (cluster === undefined) {
    const { members } = await findGroup(entry, probeMs);
    return Promise.all(members.map((member) => reachMember(entry, member, probeMs)));
  }
  return (await reachWorkers(cluster)).map(({ id: node, address, client }) => {
    if (client.url === address) return { node, address, client };
    const problem = `${address} did not respond.`;
    return { node, address, client: client.within(probeMs), problem };
  });
}

async function reachMember(entry: NodeClient, member: Member, probeMs: number): Promise<Reached> {
  const { address, url, problem } = member;
  const node = nameOf(member);
  if (problem !== undefined) {
    const client = entry.at(`${entry.url}/via/id:${encodeURIComponent(node)}`, probeMs);
    return { node, address, client, problem };
  }
  // The URL in --node may be a load balancer's, which would choose another node for each sample.
  const mayBeShared = url === entry.url && url !== address;
  const own = mayBeShared && (await reachNode(entry.within(probeMs), address).catch(ignoreFailure));
  return {
    node,
    address,
    client: entry.at(own && own.status.node === node ? own.client.url : url),
  };
}

function sourceOf({ node, address, client, problem }: Reached): Source {
  async function sample({ ms, prefix, delimiter, signal }: Question): Promise<Sample> {
    const path = pathWith("/top", { for: formatDuration(ms), prefix, delimiter });
    const reply = await client.within(ms + client.timeoutMs).request({ path, signal });
    if (!reply.ok) throw refusal(reply);
    // A node whose status is forbidden is known only by its URL.
    if (reply.body.node === node || node === client.url) return reply.body as unknown as Sample;
    throw new CommandError(`${client.url} leads to several nodes: use --node with one of them.`);
  }
  const explain = (error: unknown) => {
    const failure = asFailure(error);
    throw problem === undefined ? failure : new CommandError(problem, failure.exitCode);
  };
  return { node, address, sample: (question) => sample(question).catch(explain) };
}
