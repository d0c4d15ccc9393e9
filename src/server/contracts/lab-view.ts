/** The state of a local cluster, as the Lab view receives it from src/tools/lab. */

import type { ReplicaStatus } from "#core/contracts/api/status.ts";
import type { LinkFaultRule } from "./link-rules.ts";

export interface SeenNode {
  readonly name: string;
  readonly url: string;
  readonly state: "running" | "frozen" | "stopped";
  /** The node's /status. Undefined if it does not respond. */
  readonly status?: Readonly<Record<string, unknown>> | undefined;
  /** The node's response to a read of the selected key. Undefined without a key or a response. */
  readonly held?: Readonly<Record<string, unknown>> | undefined;
  /** For a worker: its role in the key's partition, or null if it has no replica. */
  readonly copy?: ReplicaStatus["role"] | null;
}

/** One direction between two nodes. The opposite direction is a separate link. */
export interface SeenLink extends LinkFaultRule {
  readonly from: string;
  readonly to: string;
}

export interface LabView {
  /** True for a controller with workers, and false for a leader with followers. */
  readonly partitioned: boolean;
  readonly nodes: readonly SeenNode[];
  /** Only the links that have a fault. */
  readonly links: readonly SeenLink[];
}
