/** Finds the leader of a local group by querying its nodes. */
import { setTimeout as sleep } from "node:timers/promises";
import { isSamePlace } from "#base/endpoints/loopback.ts";
import { nodeAsSubject } from "#base/text/words.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { leaderAmong } from "#server/diagnosis/group.ts";
import { colors, printLine } from "../../cli/io/output.ts";
import { ignoreFailure } from "../../cli/nodes/errors.ts";
import { NodeClient } from "../../cli/nodes/node-client.ts";
import type { ChildNode } from "./child-node.ts";
import type { RunningCluster } from "./running-cluster.ts";

/** The timeout of a status request. A node that takes longer may be frozen or down. */
const ASK_TIMEOUT_MS = 750;
const LED_POLL_MS = 50;
const ANNOUNCE_POLL_MS = 1_000;

/** A node's process and its status. The status is undefined if the node does not respond. */
export interface SeenProcess {
  readonly node: ChildNode;
  readonly status: StatusAnswer | undefined;
}

export function lookAtGroup(nodes: readonly ChildNode[]): Promise<readonly SeenProcess[]> {
  return Promise.all(nodes.map(async (node) => ({ node, status: await statusOf(node) })));
}

export interface Leadership {
  /** The ID of the leader, if there is one. */
  readonly leader: string | undefined;
  readonly epoch: number | undefined;
  /** If the known leader is unresponsive, a phrase for when that started. */
  readonly silentSince: string | undefined;
  /** A phrase that explains why the known leader was replaced. */
  readonly why: string;
}

/** Queries only the last leader, whose ID is `known`, for as long as it remains the leader. */
export async function findLeader(running: RunningCluster, known?: string): Promise<Leadership> {
  const before = running.nodes.find(({ plan }) => plan.id === known);
  const own = before && { node: before, status: await statusOf(before) };
  const stays = own?.status?.role === "leader";
  const leader = stays ? own : leaderAmong(await lookAtGroup(running.nodes));
  const id = leader?.node.plan.id;
  const silent = own !== undefined && own.status === undefined;
  return {
    leader: id,
    epoch: leader?.status?.epoch,
    silentSince: silent && id === undefined ? "its first missed response" : undefined,
    why: silent ? `${known} is not responding` : "leadership was handed over",
  };
}

/** Prints each new leader. Unlike FailoverWatch, it writes no key, which would disturb lessons. */
export async function announceLeaders(running: RunningCluster): Promise<void> {
  let known = { node: running.nodes[0], epoch: 0 };
  for (; !running.stopping; await sleep(ANNOUNCE_POLL_MS, undefined, { ref: false })) {
    const { node, status } = leaderAmong(await lookAtGroup(running.nodes)) ?? {};
    // A deposed leader that is cut off still claims the role.
    if (node === undefined || status === undefined || status.epoch < known.epoch) continue;
    const name = nodeAsSubject(node.plan.id);
    const at = `process ${node.pid}, ${node.plan.address}`;
    if (node !== known.node) printLine(`${colors.green(name)} is now the leader (${at}).`);
    known = { node, epoch: status.epoch };
  }
}

async function statusOf({ running, plan }: ChildNode): Promise<StatusAnswer | undefined> {
  if (!running) return undefined;
  return new NodeClient(plan.address, ASK_TIMEOUT_MS).status().catch(ignoreFailure);
}

/** The current state of a started group. It may differ from the settings because of stored data. */
export interface StartedGroup {
  readonly leaderUrl: string;
  readonly writeQuorum: number;
  /** The voters besides the leader, including those that run elsewhere. */
  readonly followers: number;
  /** The local nodes that are still members, other than the leader. */
  readonly others: readonly ChildNode[];
  /** The local nodes that were removed from the group. */
  readonly removed: readonly ChildNode[];
}

/** Waits until a node accepts writes or follows a leader. Undefined if the cluster stops first. */
export async function untilLed(running: RunningCluster): Promise<StartedGroup | undefined> {
  for (; !running.stopping; await Bun.sleep(LED_POLL_MS)) {
    const { nodes } = running;
    const seen = await lookAtGroup(nodes);
    const leader = leaderAmong(seen);
    const { status } = leader ?? seen.find((one) => one.status?.ready && one.status.leader) ?? {};
    const leaderUrl = leader?.node.plan.address ?? status?.leader;
    if (!status?.ready || !leaderUrl) continue;
    const { members, learners = [], writeQuorum } = status;
    const isMember = ({ plan }: ChildNode) =>
      [...members, ...learners].some((address) => isSamePlace(address, plan.address));
    return {
      leaderUrl,
      writeQuorum: writeQuorum ?? 0,
      followers: members.length - 1,
      others: nodes.filter((node) => node !== leader?.node && isMember(node)),
      removed: nodes.filter((node) => node !== leader?.node && !isMember(node)),
    };
  }
  return undefined;
}
