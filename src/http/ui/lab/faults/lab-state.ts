/** Interprets the lab's view of its nodes: who leads, and which values are stale. */
import type { LabView, SeenLink, SeenNode } from "../../../../api/lab-view.ts";
import { type NodeStatus, toNodeStatus } from "../node-status.ts";

export interface NodeView extends Omit<SeenNode, "status"> {
  /** Undefined if the node does not respond. */
  readonly status: NodeStatus | undefined;
}

export interface LabState extends Omit<LabView, "nodes"> {
  readonly nodes: readonly NodeView[];
  /**
   * If several nodes claim to lead, the one in the highest epoch. In a partitioned cluster, the
   * primary of the watched key.
   */
  readonly leader: NodeView | undefined;
}

export function toLabState(view: LabView): LabState {
  const nodes = view.nodes.map((node) => ({
    ...node,
    status: node.status && toNodeStatus(node.status),
  }));
  const [leader] = nodes
    .filter(({ status, copy }) => status?.role === "leader" || copy === "primary")
    .sort((one, other) => (other.status?.epoch ?? 0) - (one.status?.epoch ?? 0));
  return { ...view, nodes, leader };
}

export function faultOf({ links }: LabState, from: string, to: string): SeenLink | undefined {
  return links.find((link) => link.from === from && link.to === to);
}

/** Whether the watched key is replicated between these two nodes. */
export function carriesWrites(state: LabState, one: NodeView, other: NodeView): boolean {
  const areReplicas = !state.partitioned || Boolean(one.copy && other.copy);
  return areReplicas && (one === state.leader || other === state.leader);
}

/** The nodes to offer for a write: all workers, or every node that claims to be the leader. */
export function writableNodes({ nodes, partitioned }: LabState): readonly NodeView[] {
  return nodes.filter(({ status }) => status?.role === (partitioned ? "worker" : "leader"));
}

/** Promotion is offered while no node of the group accepts writes. */
export function canPromote(node: NodeView, { partitioned, leader }: LabState): boolean {
  return !partitioned && node.status?.role !== "leader" && !leader?.status?.ready;
}

/** A node's value of the watched key, or why it has none. */
export function heldText({ held, copy }: NodeView): string {
  if (copy === null) return "no replica here";
  if (held === undefined) return "";
  if (held.error === "not_found") return "not found";
  if (held.error !== undefined) return String(held.message ?? held.error);
  return JSON.stringify(held.value);
}

/** Whether another node has a newer version of the watched key. */
export function isStale({ held }: NodeView, { nodes }: LabState): boolean {
  if (held === undefined) return false;
  const [epoch, sequence] = versionOf(held);
  return nodes
    .map((other) => versionOf(other.held))
    .some((other) => other[0] > epoch || (other[0] === epoch && other[1] > sequence));
}

/** Returns the epoch and sequence number, or zeros for a missing key. */
function versionOf(held: NodeView["held"]): readonly [number, number] {
  const [epoch = 0, sequence = 0] = String(held?.version ?? "")
    .split(/\.(?=\d+$)/)
    .map(Number);
  return [epoch, sequence];
}
