/** What the picture says about the lab's nodes and links. */
import type { SeenLink } from "../../../../api/lab-view.ts";
import { count } from "../../../../base/words.ts";
import { canPromote, carriesWrites, faultOf, type LabState, type NodeView } from "./lab-state.ts";

const SILENT = {
  running: { caption: "no response", tone: "warn" },
  frozen: { caption: "frozen", tone: "warn" },
  stopped: { caption: "stopped", tone: "bad", gone: true },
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
  if (status.removed) return box("removed", "warn");
  const missing = (leader?.status?.watermark ?? 0) - watermark;
  if (role === "leader" && node !== leader) return box("old leader", "warn");
  // The button to promote it needs the room.
  return box(missing > 0 && !canPromote(node, state) ? `${role}, ${missing} behind` : role);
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
