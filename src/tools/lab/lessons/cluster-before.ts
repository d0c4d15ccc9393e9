/** Records the cluster's state before a lesson and restores it afterward. */

import { isSamePlace } from "#base/endpoints/loopback.ts";
import { nodeAsSubject } from "#base/text/words.ts";
import type { ConfigAnswer } from "#server/contracts/config.ts";
import { leaderAmong } from "#server/diagnosis/group.ts";
import { keyPath } from "../../cli/nodes/node-client.ts";
import type { NodeRequest } from "../../client/exchange.ts";
import type { LabNode, LocalLab } from "../faults/local-lab.ts";
import { askNode, isHealthy, LessonError, statusOf, type TimedReply, until } from "./requests.ts";

/**
 * The time limit for restoring the cluster. It is long enough for a node that lost its data to
 * catch up and become leader again.
 */
const RESTORE_MS = 30_000;

export interface ClusterBefore {
  readonly leader: LabNode;
  readonly followers: readonly LabNode[];
  /** A key for the lesson. It is random, so that the lesson touches none of the user's keys. */
  readonly key: string;
  /** The leader's permanent settings. */
  readonly config: Readonly<Record<string, unknown>>;
}

/**
 * Throws if a temporary quorum or delay is in effect. A lesson sets both, so it would end the
 * temporary change early.
 */
export async function refuseTemporarySettings({ nodes }: LocalLab): Promise<void> {
  for (const node of nodes.filter(({ state }) => state === "running")) {
    if ((await statusOf(node)).role !== "leader" || !(await configOf(node)).revert) continue;
    throw new LessonError(
      "The quorum or the delay is temporary. Wait until that ends, or click Stop or Restore now " +
        "under Quorum and delay.",
    );
  }
}

async function configOf(node: LabNode): Promise<ConfigAnswer> {
  return (await askNode(node, { path: "/config" })).body as unknown as ConfigAnswer;
}

/** Records the cluster's state. Throws LessonError if it is not healthy enough for a lesson. */
export async function recordCluster(lab: LocalLab, signal: AbortSignal): Promise<ClusterBefore> {
  const running = lab.nodes.filter(({ state }) => state === "running");
  const seen = await Promise.all(
    running.map(async (node) => ({ node, status: await statusOf(node) })),
  );
  const { node: leader, status } = leaderAmong(seen) ?? {};
  // Only the leader knows who was removed: a node without a disk forgets that when it restarts.
  const nodes = lab.nodes.filter(
    ({ url }) => status?.members.some((address) => isSamePlace(address, url)) ?? true,
  );
  const away = nodes.find(({ state }) => state !== "running");
  if (away !== undefined)
    throw new LessonError(`${nodeAsSubject(away.name)} is ${away.state}. Click Repair all first.`);
  if (lab.links.length > 0)
    throw new LessonError("A link is cut or delayed. Click Repair all first.");
  const followers = nodes.filter(({ name }) => name !== leader?.name);
  if (leader === undefined || followers.length < 2) {
    throw new LessonError("A lesson needs a leader and at least two followers.");
  }
  const timeout = AbortSignal.any([signal, AbortSignal.timeout(RESTORE_MS)]);
  await until("all followers to catch up", timeout, () => isHealthy(leader, followers));
  // Record the permanent settings. A client that connects to the leader directly may have changed
  // them temporarily since the lesson started.
  const { revert, ...current } = await configOf(leader);
  const { after: _, ...permanent } = revert ?? {};
  const key = `lesson/${crypto.randomUUID()}`;
  return { leader, followers, key, config: { ...current, ...permanent } };
}

/** Restores the nodes, leader, quorum and delay, and deletes the lesson's key. */
export async function restoreCluster(
  lab: LocalLab,
  before: ClusterBefore,
  clusterEnded: AbortSignal,
): Promise<void> {
  const { leader, followers, key, config } = before;
  await lab.heal([leader, ...followers]);
  const signal = AbortSignal.any([clusterEnded, AbortSignal.timeout(RESTORE_MS)]);
  const ask = async (request: NodeRequest): Promise<TimedReply> => {
    const answer = await askNode(leader, { ...request, signal });
    if (answer.ok || answer.status === 404) return answer;
    throw new LessonError(String(answer.body.message));
  };
  // Retry all steps each time, because a leader that was cut off may not have stepped down yet.
  await until("the cluster to be restored", signal, async () => {
    await ask({ method: "POST", path: "/admin/promote", body: {} });
    await ask({ method: "PATCH", path: "/config", body: config });
    await ask({ method: "DELETE", path: keyPath(key) });
    // Only the actual leader can serve this read.
    await ask({ path: keyPath(key, { level: "linearizable" }) });
    return isHealthy(leader, followers);
  });
}
