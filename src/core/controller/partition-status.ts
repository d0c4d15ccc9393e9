/** The status of workers and partitions, as the API reports it. */

import { allWants, anyOf, list } from "#base/text/words.ts";
import type {
  MemberView,
  PartitionState,
  PartitionView,
  WorkerView,
} from "../contracts/api/status.ts";
import type { AssignedReplica } from "../contracts/protocol/assignment.ts";
import type { ClusterState, Partition, Worker } from "./cluster-state.ts";
import {
  hasData,
  isCopy,
  isLost,
  isSynced,
  livingMembers,
  missingForElection,
  type PlannerView,
  reportsEmpty,
  viewOf,
  workerOf,
} from "./view.ts";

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
    needed: Math.min(missing.length, neededOf(view, condition, missing)),
  };
}

export function workerStatus(state: ClusterState, worker: Worker, nowMs: number): WorkerView {
  const { id, address, slot, draining } = worker.record;
  const alive = draining ? "draining" : "up";
  const ageMs = Math.round(Math.max(state.nowMs, nowMs) - worker.lastHeartbeatMs);
  return {
    id,
    address,
    slot,
    status: worker.liveness === "down" ? "down" : alive,
    heartbeatAgeMs: worker.instance === undefined ? null : ageMs,
    partitions: worker.memberships,
    primaries: worker.primaries,
    disk: worker.disk ?? null,
  };
}

function conditionOf(view: PlannerView): PartitionState {
  const { assignment, lead, ideal, state } = view;
  if (lead?.open !== true) {
    return lead === undefined && isLost(view) ? "lost" : "taking over";
  }
  if (livingMembers(view) < state.identity.replicas) {
    return assignment.learners.length > 0 ? "catching up" : "under-replicated";
  }
  if (assignment.members.some((copy) => !isSynced(view, copy))) {
    return "catching up";
  }
  const member = (slot: number) => assignment.members.some((copy) => copy.slot === slot);
  const stable = assignment.learners.length === 0 && assignment.earlier.length === 0;
  return stable && ideal.every(member) ? "ok" : "moving";
}

function missingOf(view: PlannerView): string[] {
  const { assignment } = view;
  const copies = [assignment, ...assignment.earlier].flatMap((one) => one.members);
  const missing = copies.filter((copy) => {
    const { liveness } = workerOf(view, copy);
    return liveness === "down" || (assignment.begun && reportsEmpty(view, copy));
  });
  return [...new Set(missing.map((copy) => copy.worker))];
}

function neededOf(
  view: PlannerView,
  condition: PartitionState,
  missing: readonly string[],
): number {
  const { assignment, lead, state } = view;
  if (condition === "lost") {
    return missingForElection(view).needed;
  }
  if (lead === undefined) {
    return 0;
  }
  // A member that is about to sync with its primary needs no help from the missing ones.
  const willSync = (copy: AssignedReplica) =>
    !missing.includes(copy.worker) &&
    (!lead.open || lead.followers.some((one) => isCopy(one, copy) && one.connected));
  const able = assignment.members.filter((copy) => isSynced(view, copy) || willSync(copy));
  return Math.max(0, state.identity.writeQuorum - able.length);
}

function membersOf(view: PlannerView): MemberView[] {
  const { assignment } = view;
  const former = assignment.earlier
    .flatMap((one) => one.members)
    .filter((copy) => !assignment.members.some((member) => member.worker === copy.worker));
  const away = new Map([...former, ...assignment.retained].map((copy) => [copy.worker, copy]));
  for (const { worker } of assignment.learners) away.delete(worker);
  return [
    ...assignment.members.map((copy) => {
      return memberOf(view, copy, copy.worker === assignment.primary ? "primary" : "replica");
    }),
    ...assignment.learners.map((copy) => memberOf(view, copy, "learner")),
    ...away.values().map((copy) => memberOf(view, copy, "away")),
  ];
}

function memberOf(view: PlannerView, copy: AssignedReplica, role: MemberView["role"]): MemberView {
  const { lead } = view;
  const { id, address } = workerOf(view, copy).record;
  const followed = lead?.followers.find((one) => isCopy(one, copy));
  const leads = role === "primary" && lead !== undefined;
  return {
    id,
    address,
    role,
    state: memberState(view, copy),
    lagEntries: leads ? 0 : (followed?.lagEntries ?? null),
  };
}

function memberState(view: PlannerView, copy: AssignedReplica): MemberView["state"] {
  if (workerOf(view, copy).liveness === "down") {
    return "down";
  }
  if (isSynced(view, copy)) {
    return "synced";
  }
  return view.lead !== undefined || hasData(view, copy) ? "catching up" : "unknown";
}

/**
 * Returns a sentence that names the workers to start so that all partitions accept writes again, or
 * undefined if no action is needed. A worker that is up but has lost its data does not help.
 */
export function adviceOn(
  partitions: readonly Pick<PartitionView, "missing" | "needed">[],
  workers: readonly Pick<WorkerView, "id" | "status">[],
): string | undefined {
  const stuck = partitions.filter(({ needed }) => needed > 0);
  if (stuck.length === 0) {
    return undefined;
  }
  const down = new Set(workers.filter(({ status }) => status === "down").map(({ id }) => id));
  const { missing, needed } = allWants(
    stuck.map((each) => ({ ...each, missing: each.missing.filter((id) => down.has(id)) })),
  );
  if (missing.length > 0) {
    return `Start ${anyOf(missing, needed)} with their existing data.`;
  }
  const { missing: blank } = allWants(stuck);
  return `${list(blank)} lost their data: restart them with their original data directories.`;
}
