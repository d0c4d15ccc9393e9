/** The initial assignment of partitions to workers. */
import type { AssignedReplica, Assignment } from "../api/assignment.ts";
import type { ClusterState } from "./cluster-state.ts";

/**
 * Whether to place the partitions now. The controller waits for the expected workers, so that
 * nothing has to move right after placement. After one heartbeat timeout, it uses those it has.
 */
export function isTimeToPlace(state: ClusterState): boolean {
  const { identity, nowMs, settings, workers } = state;
  const { expected } = settings;
  if (state.firstHeartbeatMs === undefined || workers.some((one) => one.liveness === "unheard")) {
    return false;
  }
  const up = workers.filter((one) => one.liveness === "up" && !one.record.draining);
  if (up.length < identity.writeQuorum) {
    return false;
  }
  if (nowMs - state.firstHeartbeatMs >= settings.heartbeatTimeoutMs) {
    return true;
  }
  const addresses = new Set(up.map((one) => one.record.address));
  return expected.length > 0
    ? up.length >= expected.length || expected.every((address) => addresses.has(address))
    : up.length >= identity.replicas && nowMs - state.lastJoinedMs >= settings.checkIntervalMs;
}

/** A partition's first assignment, or undefined if there are too few workers for a write quorum. */
export function firstAssignment(state: ClusterState, partition: number): Assignment | undefined {
  const members = state.ideals.of(partition).map((slot): AssignedReplica => {
    const { id, address } = state.workers[slot]?.record ?? { id: "", address: "" };
    return { worker: id, address, slot, copy: 1 };
  });
  const [primary] = members;
  if (primary === undefined || members.length < state.identity.writeQuorum) {
    return undefined;
  }
  return {
    partition,
    generation: state.settings.firstGeneration,
    revision: 1,
    primary: primary.worker,
    members,
    earlier: [],
    learners: [],
    retained: [],
    begun: false,
  };
}
