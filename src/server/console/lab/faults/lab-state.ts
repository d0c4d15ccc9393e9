/** Interprets the lab's view of its nodes: who leads, what is stale, and what the picture says. */

import { count, roleBeside } from "#base/text/words.ts";
import type { LabView, SeenLink, SeenNode } from "../../../contracts/lab-view.ts";
import { type NodeStatus, toNodeStatus } from "../node-status.ts";

export interface NodeView extends Omit<SeenNode, "status"> {
  /** Undefined if the node does not respond. */
  readonly status: NodeStatus | undefined;
}

export interface LabState extends Omit<LabView, "nodes"> {
  readonly nodes: readonly NodeView[];
  /**
   * The leader; if several nodes claim to lead, the one in the highest epoch. In a partitioned
   * cluster, the primary of the watched key.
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

const SILENT = {
  running: { caption: "no response", tone: "warn" },
  frozen: { caption: "frozen", tone: "warn" },
  stopped: { caption: "down", tone: "bad", gone: true },
} as const;

/** The node's role, or its state if it does not respond. */
export function boxOf(node: NodeView, state: LabState) {
  const { leader } = state;
  const { name, status, copy } = node;
  if (status === undefined) return { name, ...SILENT[node.state] };
  const { role, watermark, primaries, controllerState } = status;
  const box = (caption: string, tone: "ok" | "warn" = "ok") => {
    return { name, caption, tone, leads: node === leader };
  };
  if (role === "controller") return box("assigns partitions");
  if (role === "worker") {
    if (controllerState !== "heard") return box("lost the controller", "warn");
    return box(copy ?? `leads ${count(primaries, "partition")}`);
  }
  if (status.removed || isOutsider(node, state)) return box("removed", "warn");
  const missing = (leader?.status?.watermark ?? 0) - watermark;
  if (role === "leader" && node !== leader) return box("old leader", "warn");
  const caption = roleBeside(name, role);
  // Omit the lag if the Promote button needs the space.
  return box(missing > 0 && !canPromote(node, state) ? `${caption}, ${missing} behind` : caption);
}

/** A node without a disk forgets its removal when it restarts, so ask the leader. */
function isOutsider(node: NodeView, { leader }: LabState): boolean {
  if (node === leader || !leader?.status?.ready) return false;
  // All nodes of the lab are on one machine, whose name may be spelled in several ways.
  const { port } = new URL(node.url);
  return !leader.status.followers.some(({ address }) => address.endsWith(`:${port}`));
}

/** One line for each pair of nodes that has a fault or replicates the watched key. */
export function wiresOf(state: LabState, { isWriting }: { readonly isWriting: boolean }) {
  const { nodes, leader } = state;
  const pairs = nodes.flatMap((one, index) =>
    nodes.slice(index + 1).map((other) => (other === leader ? [other, one] : [one, other])),
  ) as [NodeView, NodeView][];
  return pairs.flatMap(([from, to]) => {
    const faults = [faultOf(state, from.name, to.name), faultOf(state, to.name, from.name)].filter(
      (fault) => fault !== undefined,
    );
    const isUsed = carriesWrites(state, from, to) && from.status && to.status;
    if (faults.length === 0 && !isUsed) return [];
    const working = faults.length > 0 ? "slow" : isWriting ? "busy" : "up";
    const kind = faults.some(({ cut }) => cut) ? "down" : working;
    return [{ from: from.name, to: to.name, kind, label: labelOf(faults) } as const];
  });
}

function labelOf(faults: readonly SeenLink[]): string {
  const words = faults.map((fault) => (fault.cut ? "cut" : delayText(fault.delayMs)));
  if (words.length === 2 && words[0] === words[1]) return words[0] ?? "";
  return faults.map(({ to }, index) => `${words[index]} to ${shortName(to)}`).join(", ");
}

export function delayText(ms: number): string {
  return ms < 100 ? `${ms} ms` : `${ms / 1_000} s`;
}

/** An abbreviation such as `F1`. */
export function shortName(name: string): string {
  return name.replace(/^(.).*?(\d*)$/, "$1$2").toUpperCase();
}
