/** Who leads a local group, as its nodes say. */
import type { StatusAnswer } from "../../api/status.ts";
import { transport } from "../../cli/access/transport.ts";
import type { ChildNode } from "./child-node.ts";
import type { Scout } from "./failover-watch.ts";

/** A node that takes longer may be frozen, or gone. */
const ASK_TIMEOUT_MS = 750;

/** A node's process, and what it says of itself; undefined where it does not answer. */
export interface SeenProcess {
  readonly node: ChildNode;
  readonly status: StatusAnswer | undefined;
}

/** Asks all nodes at once. */
export function lookAtGroup(nodes: readonly ChildNode[]): Promise<readonly SeenProcess[]> {
  return Promise.all(nodes.map(async (node) => ({ node, status: await statusOf(node) })));
}

/** Who leads: of several that say so the one of the highest epoch. */
export function leaderAmong(seen: readonly SeenProcess[]): SeenProcess | undefined {
  const leading = seen.filter(({ status }) => status?.role === "leader");
  return leading.toSorted((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0))[0];
}

/** Asks the known leader alone while that leads. */
export function groupScout(nodes: () => readonly ChildNode[]): Scout {
  return async (known) => {
    const before = nodes().find(({ plan }) => plan.id === known);
    const own = before && { node: before, status: await statusOf(before) };
    const stays = own?.status?.role === "leader";
    const leader = stays ? own : leaderAmong(await lookAtGroup(nodes()));
    const id = leader?.node.plan.id;
    const silent = own !== undefined && own.status === undefined;
    return {
      ...{ leader: id, named: id, generation: leader?.status?.epoch },
      silentSince: silent && id === undefined ? "the time when it did not answer" : undefined,
      why: silent ? `${known} does not answer` : "it was handed the lead",
    };
  };
}

async function statusOf({ running, plan }: ChildNode): Promise<StatusAnswer | undefined> {
  if (!running) return undefined;
  try {
    const signal = AbortSignal.timeout(ASK_TIMEOUT_MS);
    const answer = await transport().send(`${plan.address}/status?data=false`, { signal });
    return answer.ok ? ((await answer.json()) as StatusAnswer) : undefined;
  } catch {
    return undefined;
  }
}
