/** The status of workers and partitions, as the API reports it. */
import { type AssignedReplica, type Assignment, isFirst } from "../api/assignment.ts";
import type { MemberView, PartitionState, PartitionView, WorkerView } from "../api/status.ts";
import type { ClusterState, Partition, Worker } from "./cluster-state.ts";
import { nameOf } from "./cluster-state.ts";
import { canElect, missingForElection } from "./primaries.ts";
import { hasData, isSynced, reportsEmpty, type View, viewOf, workerOf } from "./view.ts";

export function partitionStatus(state: ClusterState, partition: Partition): PartitionView {
  const { assignment } = partition;
  const number = partition.partition;
  if (assignment === undefined) {
    const unassigned = { epoch: null, primary: null, members: [], missing: [], needed: 0 };
    return { partition: number, state: "unplaced", generation: 0, ...unassigned };
  }
  const view = viewOf(state, partition, assignment);
  const condition = conditionOf(view);
  const missing = missingOf(view);
  return {
    partition: number,
    generation: assignment.generation,
    epoch: partition.lead?.epoch ?? null,
    primary: assignment.primary,
    members: membersOf(view),
    state: condition,
    missing,
    needed: Math.min(missing.length, neededOf(view, condition)),
  };
}

export function workerStatus(state: ClusterState, worker: Worker, nowMs: number): WorkerView {
  const { id, address, slot, draining } = worker.record;
  const alive = draining ? "draining" : "up";
  const heartbeatMs = worker.instance === undefined ? undefined : worker.lastHeartbeatMs;
  return {
    id,
    address,
    slot,
    status: worker.liveness === "down" ? "down" : alive,
    heartbeatAgeMs: heartbeatMs === undefined ? null : Math.max(state.nowMs, nowMs) - heartbeatMs,
    partitions: worker.memberships,
    primaries: worker.primaries,
    disk: worker.disk ?? null,
  };
}

/** The learners, and when each started to catch up, by the controller's clock. */
export function moving(
  state: ClusterState,
): { readonly partition: number; readonly worker: string; readonly sinceMs: number }[] {
  return [...state.learning].flatMap((partition) => {
    const learners = state.partitions[partition]?.assignment?.learners ?? [];
    return learners.map(({ worker }) => {
      const sinceMs = state.sinceMs.get(nameOf(partition, worker)) ?? state.startedMs;
      return { partition, worker, sinceMs };
    });
  });
}

function conditionOf(view: View): PartitionState {
  const { assignment, lead, ideal, state } = view;
  const { replicas } = state.identity;
  if (lead?.open !== true) {
    return lead === undefined && isLost(view) ? "lost" : "taking over";
  }
  const living = assignment.members.filter(
    (copy) => workerOf(view, copy).liveness !== "down",
  ).length;
  if (living < replicas) {
    return assignment.learners.length > 0 ? "catching up" : "under-replicated";
  }
  if (assignment.members.some((copy) => !isSynced(view, copy))) {
    return "catching up";
  }
  const member = (slot: number) => assignment.members.some((copy) => copy.slot === slot);
  const stable = assignment.learners.length === 0 && assignment.earlier.length === 0;
  return stable && ideal.every(member) ? "ok" : "moving";
}

/** Whether no primary can be elected, and no outstanding report could change that. */
function isLost(view: View): boolean {
  const { assignment, partition } = view;
  const bootstrapping = isFirst(assignment) && !partition.led;
  if (bootstrapping && workerOf(view, primaryCopy(assignment)).liveness !== "down") {
    return false;
  }
  const unknown = assignment.members.some((copy) => {
    const { liveness, reported } = workerOf(view, copy);
    return liveness === "unheard" || (liveness === "up" && !reported);
  });
  return !unknown && !canElect(view);
}

function missingOf(view: View): string[] {
  const { assignment, partition } = view;
  const bootstrapping = isFirst(assignment) && !partition.led;
  const copies = [assignment, ...assignment.earlier].flatMap((one) => one.members);
  const missing = copies.filter((copy) => {
    const { liveness } = workerOf(view, copy);
    return liveness === "down" || (!bootstrapping && reportsEmpty(view, copy));
  });
  return [...new Set(missing.map((copy) => copy.worker))];
}

function neededOf(view: View, condition: PartitionState): number {
  const { assignment, lead, state } = view;
  if (condition === "lost") {
    return missingForElection(view).needed;
  }
  const synced = assignment.members.filter((copy) => isSynced(view, copy)).length;
  return lead === undefined ? 0 : Math.max(0, state.identity.writeQuorum - synced);
}

function membersOf(view: View): MemberView[] {
  const { assignment } = view;
  const former = assignment.earlier
    .flatMap((one) => one.members)
    .filter((copy) => !assignment.members.some((member) => member.worker === copy.worker));
  const away = new Map([...former, ...assignment.retained].map((copy) => [copy.worker, copy]));
  const toStatus = (role: MemberView["role"]) => (copy: AssignedReplica) =>
    memberOf(view, copy, role);
  return [
    ...assignment.members.map((copy) => {
      return memberOf(view, copy, copy.worker === assignment.primary ? "primary" : "replica");
    }),
    ...assignment.learners.map(toStatus("learner")),
    ...[...away.values()]
      .filter((copy) => !assignment.learners.some((learner) => learner.worker === copy.worker))
      .map(toStatus("away")),
  ];
}

function memberOf(view: View, copy: AssignedReplica, role: MemberView["role"]): MemberView {
  const { lead } = view;
  const { id, address } = workerOf(view, copy).record;
  const followed = lead?.followers.find((one) => {
    return one.worker === copy.worker && one.copy === copy.copy;
  });
  const leads = role === "primary" && lead !== undefined;
  return {
    id,
    address,
    role,
    state: memberState(view, copy),
    lagEntries: leads ? 0 : (followed?.lagEntries ?? null),
  };
}

function memberState(view: View, copy: AssignedReplica): MemberView["state"] {
  if (workerOf(view, copy).liveness === "down") {
    return "down";
  }
  if (isSynced(view, copy)) {
    return "synced";
  }
  return view.lead !== undefined || hasData(view, copy) ? "catching up" : "unknown";
}

function primaryCopy(assignment: Assignment): AssignedReplica {
  return assignment.members.find((copy) => copy.worker === assignment.primary) as AssignedReplica;
}
