/** What `/status` says of a node of a group or of a worker, as the page reads it. */
import { quorumRisk } from "../api/quorum-risk.ts";
import type { StatusAnswer, WorkerStatus } from "../api/status.ts";

/** Both in one; what the other kind of node has alone is as in UNKNOWN_NODE. */
export interface NodeStatus
  extends Omit<StatusAnswer, "role" | "promised">,
    Pick<WorkerStatus, "controllerReason" | "primaries" | "partitions"> {
  readonly role: StatusAnswer["role"] | "controller" | "node";
  readonly controller: string | null;
  readonly controllerState: WorkerStatus["controllerState"] | null;
}

/** Before the first answer. */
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
  possibleLoss: [],
  automaticFailover: false,
  ready: false,
  reason: "It has not answered yet.",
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

/** Reads an answer; what a node of another role leaves out is as before the first answer. */
export function toNodeStatus(body: Readonly<Record<string, unknown>>): NodeStatus {
  const fields = Object.keys(UNKNOWN_NODE) as (keyof NodeStatus)[];
  const said = fields.filter((name) => body[name] !== undefined);
  const known = Object.fromEntries(said.map((name) => [name, body[name]]));
  return { ...UNKNOWN_NODE, ...(known as Partial<NodeStatus>) };
}
