/** Records the cluster's state before a lesson and restores it afterward. */
import type { StatusAnswer } from "../../api/status.ts";
import type { LabNode, LocalLab } from "../faults/local-lab.ts";
import { LessonError } from "./lesson-error.ts";
import { type Answer, askNode, type NodeCall } from "./node-calls.ts";

/** The prefix of all keys that lessons write. */
export const LESSON_KEYS = "lesson/";

/** Long enough for a node that lost its data to catch up and become leader again. */
const RESTORE_MS = 30_000;
const LOOK_EVERY_MS = 50;
const STATUS_MS = 2_000;

export interface ClusterBefore {
  readonly leader: LabNode;
  readonly followers: readonly LabNode[];
  /** The leader's `/config` response. */
  readonly config: Readonly<Record<string, unknown>>;
}

/** Records the cluster's state. Throws LessonError if it is not healthy enough for a lesson. */
export async function recordCluster(lab: LocalLab, signal: AbortSignal): Promise<ClusterBefore> {
  const { nodes } = lab;
  const away = nodes.find(({ state }) => state !== "running");
  if (away !== undefined)
    throw new LessonError(`${away.name} is ${away.state}. Click Repair all first.`);
  const faulty = nodes.some((from) => nodes.some((to) => lab.faultOf(from.name, to.name)));
  if (faulty) throw new LessonError("A link is cut or delayed. Click Repair all first.");
  const leader = await findLeader(nodes);
  const followers = nodes.filter((node) => node !== leader);
  if (leader === undefined || followers.length < 2) {
    throw new LessonError("A lesson needs a leader and at least two followers.");
  }
  const timeout = AbortSignal.any([signal, AbortSignal.timeout(RESTORE_MS)]);
  await until("all followers to catch up", timeout, () => isHealthy(leader, followers));
  const { body: config } = await askNode(leader.url, { path: "/config", signal });
  return { leader, followers, config };
}

/** Restores the nodes, leader, quorum and delay, and deletes the lessons' keys. */
export async function restoreCluster(
  lab: LocalLab,
  before: ClusterBefore,
  clusterEnded: AbortSignal,
): Promise<void> {
  await lab.heal();
  const signal = AbortSignal.any([clusterEnded, AbortSignal.timeout(RESTORE_MS)]);
  // Retry all steps each time, because a leader that was cut off may not have stepped down yet.
  await until("the cluster to be restored", signal, () => tryToRestore(before, signal));
}

async function tryToRestore(before: ClusterBefore, signal: AbortSignal): Promise<boolean> {
  const { leader, followers, config } = before;
  const ask = async (call: Omit<NodeCall, "signal">): Promise<Answer> => {
    const answer = await askNode(leader.url, { ...call, signal });
    if (answer.ok || answer.status === 404) return answer;
    throw new LessonError(String(answer.body.message));
  };
  await ask({ method: "POST", path: "/admin/promote", body: {} });
  await ask({ method: "PATCH", path: "/config", body: config });
  const { body } = await ask({ path: `/kv?prefix=${LESSON_KEYS}` });
  for (const { key } of body.items as readonly { readonly key: string }[]) {
    await ask({ method: "DELETE", path: `/kv/${encodeURIComponent(key)}` });
  }
  // Only the actual leader can serve this read.
  await ask({ path: `/kv/${LESSON_KEYS}?level=linearizable` });
  return isHealthy(leader, followers);
}

/** Polls until `look` returns a result or the signal aborts. Errors count as no result yet. */
export async function until<T>(
  what: string,
  signal: AbortSignal,
  look: () => Promise<T | undefined | false>,
): Promise<T> {
  let why = "";
  for (;;) {
    try {
      const seen = await look();
      if (seen !== undefined && seen !== false) return seen;
    } catch (error) {
      if (error instanceof LessonError) why = ` ${error.message}`;
    }
    if (signal.aborted) throw new LessonError(`Timed out waiting for ${what}.${why}`);
    await Bun.sleep(LOOK_EVERY_MS);
  }
}

export async function statusOf(url: string): Promise<StatusAnswer> {
  const signal = AbortSignal.timeout(STATUS_MS);
  const answer: Answer = await askNode(url, { path: "/status?data=false", signal });
  return answer.body as unknown as StatusAnswer;
}

async function findLeader(nodes: readonly LabNode[]) {
  const seen = await Promise.all(nodes.map(({ url }) => statusOf(url)));
  return nodes.find((_, index) => seen[index]?.role === "leader");
}

/** Whether `leader` is the leader, and all other nodes are caught up and able to vote. */
export async function isHealthy(leader: LabNode, others: readonly LabNode[]): Promise<boolean> {
  const { role, followers } = await statusOf(leader.url);
  const there = followers.filter((one) => one.connected && one.synced && one.lagEntries === 0);
  if (role !== "leader" || there.length < others.length) return false;
  const seen = await Promise.all(others.map(({ url }) => statusOf(url)));
  return seen.every(({ blank }) => !blank);
}
