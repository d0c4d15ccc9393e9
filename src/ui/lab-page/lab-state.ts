/** Parses the cluster's state for the faults page. */
import type { LabView, SeenLink, SeenNode } from "../../api/lab-view.ts";
import { type ControllerStatus, toControllerStatus } from "../status/controller-status.ts";
import { type NodeStatus, toNodeStatus } from "../status/node-status.ts";

export interface NodeView extends Omit<SeenNode, "status"> {
  /** Undefined if the node does not respond. */
  readonly status: NodeStatus | undefined;
}

export interface LabState {
  /** True for a controller with workers, false for a single group. */
  readonly partitioned: boolean;
  /** The controller's status. Undefined if there is no controller or it does not respond. */
  readonly cluster: ControllerStatus | undefined;
  readonly nodes: readonly NodeView[];
  readonly links: readonly SeenLink[];
}

export const NOTHING_KNOWN: LabState = {
  ...{ partitioned: false, cluster: undefined },
  ...{ nodes: [], links: [] },
};

export function toLabState(body: Readonly<Record<string, unknown>>): LabState {
  const { partitioned, nodes, links } = body as unknown as LabView;
  const controller = nodes.find(({ status }) => status?.role === "controller");
  return {
    partitioned,
    cluster: controller?.status && toControllerStatus(controller.status),
    nodes: nodes.map((node) => ({
      ...node,
      status: node.status === undefined ? undefined : toNodeStatus(node.status),
    })),
    links,
  };
}

/**
 * Returns the leader. If several nodes claim the role, the highest epoch wins. In a partitioned
 * cluster, returns the primary of the selected key according to the newest assignment.
 */
export function leaderOf({ nodes, partitioned }: LabState): NodeView | undefined {
  if (partitioned) return nodes.find(({ copy }) => copy === "primary");
  return nodes
    .filter(({ status }) => status?.role === "leader")
    .sort((one, other) => (other.status?.epoch ?? 0) - (one.status?.epoch ?? 0))[0];
}
