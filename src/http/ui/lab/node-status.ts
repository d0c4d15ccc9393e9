/** Parses the `/status` of a group member or a worker for the page. */
import { quorumRisk } from "../../../api/quorum-risk.ts";
import type { StatusAnswer, WorkerStatus } from "../../../api/status.ts";

/** The fields of both kinds of node. Those that do not apply have their UNKNOWN_NODE values. */
export interface NodeStatus
  extends Omit<StatusAnswer, "role" | "promised">,
    Pick<WorkerStatus, "controllerReason" | "primaries" | "partitions"> {
  readonly role: StatusAnswer["role"] | "controller" | "node";
  readonly controller: string | null;
  readonly controllerState: WorkerStatus["controllerState"] | null;
}

/** The status before the first response. */
export const UNKNOWN_NODE: NodeStatus = {
  node: "node",
  address: null,
  role: "node",
  leader: null,
  epoch: 0,
  synced: false,
  watermark: 0,
  commitWatermark: 0,
  writeQuorum: null,
  minDelay: "0ms",
  maxDelay: "0ms",
  keys: 0,
  followers: [],
  blank: false,
  durable: false,
  members: [],
  learners: [],
  readOnly: [],
  removed: false,
  possibleLoss: [],
  automaticFailover: false,
  ready: false,
  reason: "Waiting for the node to respond.",
  controller: null,
  controllerState: null,
  controllerReason: null,
  primaries: 0,
  partitions: [],
};

/** A warning if this write quorum would make failover unsafe or impossible in the node's group. */
export function riskOf(status: NodeStatus, writeQuorum: number | null): string | undefined {
  const { members, automaticFailover = false } = status;
  if (writeQuorum === null) return undefined;
  return quorumRisk({ nodes: members.length, writeQuorum, automaticFailover });
}

/** Parses a response. Fields that the node's role omits keep their defaults. */
export function toNodeStatus(body: Readonly<Record<string, unknown>>): NodeStatus {
  const fields = Object.keys(UNKNOWN_NODE) as (keyof NodeStatus)[];
  const label = fields.filter((name) => body[name] !== undefined);
  const known = Object.fromEntries(label.map((name) => [name, body[name]]));
  return { ...UNKNOWN_NODE, ...(known as Partial<NodeStatus>) };
}
