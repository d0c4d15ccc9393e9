/** How the cluster was before a lesson, and the way back to it. */
import type { StatusAnswer } from "../../api/status.ts";
import type { LabNode, LocalLab } from "../faults/local-lab.ts";
import { LessonError } from "./lesson-error.ts";
import { type Answer, askNode, type NodeCall } from "./node-calls.ts";

/** Every key of a lesson begins with it. */
export const LESSON_KEYS = "lesson/";

/** A node that has lost its memory is brought up to date before it can lead again. */
const PUT_BACK_MS = 30_000;
const LOOK_EVERY_MS = 50;
const STATUS_MS = 2_000;

export interface ClusterBefore {
  readonly leader: LabNode;
  readonly followers: readonly LabNode[];
  /** As the leader's `/config` says it. */
  readonly config: Readonly<Record<string, unknown>>;
}

/** Looks at the cluster; throws LessonError where it is not whole, so that a lesson can't run. */
export async function lookBefore(lab: LocalLab, signal: AbortSignal): Promise<ClusterBefore> {
  const { nodes } = lab;
  const away = nodes.find(({ state }) => state !== "running");
  if (away !== undefined) throw new LessonError(`${away.name} is ${away.state}: heal first.`);
  const faulty = nodes.some((from) => nodes.some((to) => lab.faultOf(from.name, to.name)));
  if (faulty) throw new LessonError("A link is cut or slow: heal first.");
  const leader = await findLeader(nodes);
  const followers = nodes.filter((node) => node !== leader);
  if (leader === undefined || followers.length < 2) {
    throw new LessonError("A lesson needs a leader and at least two followers.");
  }
  const patience = AbortSignal.any([signal, AbortSignal.timeout(PUT_BACK_MS)]);
  await until("every follower to be up to date", patience, () => isWhole(leader, followers));
  const { body: config } = await askNode(leader.url, { path: "/config", signal });
  return { leader, followers, config };
}

/** The same nodes, leader, quorum and delay as before, and no key of a lesson. */
export async function putBack(
  lab: LocalLab,
  before: ClusterBefore,
  clusterEnded: AbortSignal,
): Promise<void> {
  await lab.heal();
  const signal = AbortSignal.any([clusterEnded, AbortSignal.timeout(PUT_BACK_MS)]);
  // From the start each time: a leader that was cut off may think for a while that it still leads.
  await until("the cluster to be as it was", signal, () => tryToPutBack(before, signal));
}

async function tryToPutBack(before: ClusterBefore, signal: AbortSignal): Promise<boolean> {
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
  // Only who really leads can answer that.
  await ask({ path: `/kv/${LESSON_KEYS}?level=linearizable` });
  return isWhole(leader, followers);
}

/** Tries until `look` gives something; a node that does not answer has not given it yet. */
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
    if (signal.aborted) throw new LessonError(`It waited in vain for ${what}.${why}`);
    await Bun.sleep(LOOK_EVERY_MS);
  }
}

/** The status of a node. */
export async function statusOf(url: string): Promise<StatusAnswer> {
  const signal = AbortSignal.timeout(STATUS_MS);
  const answer: Answer = await askNode(url, { path: "/status?data=false", signal });
  return answer.body as unknown as StatusAnswer;
}

async function findLeader(nodes: readonly LabNode[]) {
  const seen = await Promise.all(nodes.map(({ url }) => statusOf(url)));
  return nodes.find((_, index) => seen[index]?.role === "leader");
}

/** Whether `leader` leads, and all others hold all that it holds and would count in a takeover. */
export async function isWhole(leader: LabNode, others: readonly LabNode[]): Promise<boolean> {
  const { role, followers } = await statusOf(leader.url);
  const there = followers.filter((one) => one.connected && one.synced && one.lagEntries === 0);
  if (role !== "leader" || there.length < others.length) return false;
  const seen = await Promise.all(others.map(({ url }) => statusOf(url)));
  return seen.every(({ blank }) => !blank);
}
