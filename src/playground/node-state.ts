/** What the page shows of a node. */
import { KvError } from "../base/errors.ts";
import { generationOf } from "../entries/epoch.ts";
import type { Group } from "../replication/group.ts";
import { describeValue } from "./phrasebook.ts";
import { CONTROLLER, type Happening, type Lane, nameOf } from "./timeline.ts";

export interface NodeState {
  readonly lane: Lane;
  readonly role: Group["role"] | "empty" | "crashed" | "controller";
  readonly epoch: number;
  /** What a local read returns. A crashed node keeps the values that it had. */
  readonly values: Readonly<Record<string, string | undefined>>;
}

export function emptyState(lane: Lane): NodeState {
  return { lane, role: lane === CONTROLLER ? "controller" : "empty", epoch: 0, values: {} };
}

/** Of a process that is alive. A worker has no group while it has no replica. */
export function nextState(last: NodeState, group: Group | undefined, keys: Set<string>): NodeState {
  if (group === undefined || group.blank) return emptyState(last.lane);
  const values = { ...last.values };
  try {
    for (const key of keys) values[key] = group.read(key)?.value;
  } catch (error) {
    // It refuses reads for now, as in the middle of a catch-up.
    if (!(error instanceof KvError)) throw error;
  }
  const epoch = generationOf(group.leader?.epoch ?? group.record.promised);
  return { lane: last.lane, role: group.role, epoch, values };
}

export function* changesOf(
  last: NodeState,
  { lane, role, epoch, values }: NodeState,
): Generator<Happening> {
  const changed = Object.keys(values).filter((key) => values[key] !== last.values[key]);
  if (changed.length > 0) {
    const text = changed.map((key) => describeValue(key, values[key])).join(", ");
    yield { kind: "state", lane, text, tone: "data", sentence: `${lane} now has ${text}.` };
  }
  if (role !== last.role && role !== "crashed") {
    const what = {
      leader: `the leader of epoch ${epoch}`,
      candidate: "a candidate",
      follower: "a follower",
      empty: "empty",
      controller: "running",
    };
    const sentence = `${nameOf(lane)} is now ${what[role]}.`;
    yield { kind: "state", lane, text: role, tone: "election", sentence };
  }
}
