/** Builds a cluster's state, and updates the parts of it that are stored. */

import { invariant } from "#base/invariant.ts";
import {
  type Assignment,
  type ClusterIdentity,
  replicasOf,
} from "../contracts/protocol/assignment.ts";
import {
  ClusterState,
  type Liveness,
  nameOf,
  type PlanSettings,
  type StoredAssignment,
  Worker,
  type WorkerRecord,
} from "./cluster-state.ts";

/** Builds the state from the store at startup. Every worker gets a full timeout to report. */
export function createCluster(options: {
  readonly identity: ClusterIdentity;
  readonly settings: PlanSettings;
  readonly workers: readonly WorkerRecord[];
  readonly assignments: readonly StoredAssignment[];
  readonly nowMs: number;
}): ClusterState {
  const state = new ClusterState(options.identity, options.settings, options.nowMs);
  for (const record of options.workers.toSorted((one, other) => one.slot - other.slot)) {
    addWorker(state, record, "unheard");
  }
  const oldestFirst = options.assignments.toSorted(
    (one, other) => one.mapVersion - other.mapVersion,
  );
  for (const { assignment, mapVersion } of oldestFirst) {
    state.mapVersion = mapVersion;
    setAssignment(state, assignment);
  }
  return state;
}

/** Adds a worker, whose slot must be the next one. */
export function addWorker(state: ClusterState, record: WorkerRecord, liveness: Liveness): Worker {
  invariant(record.slot === state.workers.length, "worker slots are consecutive");
  const worker = new Worker(record, liveness, state.nowMs);
  state.workers.push(worker);
  state.byId.set(record.id, worker);
  state.idealsStale = true;
  return worker;
}

/** Replaces a partition's assignment with one that is stored as of `state.mapVersion`. */
export function setAssignment(state: ClusterState, assignment: Assignment): void {
  const partition = state.partitions[assignment.partition];
  invariant(partition !== undefined, "an assignment belongs to an existing partition");
  const before = partition.assignment;
  invariant(
    before === undefined ||
      (before.revision < assignment.revision && before.generation <= assignment.generation),
    "an assignment is replaced by a later one",
  );
  if (before !== undefined) {
    countWorkers(state, before, -1);
  }
  countWorkers(state, assignment, 1);
  noteTimes(state, before, assignment);
  partition.assignment = assignment;
  for (const slot of partition.copies.keys()) {
    if (!state.workers[slot]?.partitions.has(assignment.partition)) partition.copies.delete(slot);
  }
  if (before === undefined || before.generation < assignment.generation) {
    partition.lead = undefined;
    partition.led = false;
    partition.waitingSinceMs = state.nowMs;
    partition.starvedSinceMs = undefined;
    state.unserved.add(assignment.partition);
  }
  state.unplaced.delete(assignment.partition);
  state.mapLog.note(assignment.partition, state.mapVersion);
  setPresence(state.learning, assignment.partition, assignment.learners.length > 0);
  setPresence(state.retaining, assignment.partition, assignment.retained.length > 0);
}

function countWorkers(state: ClusterState, assignment: Assignment, by: 1 | -1): void {
  for (const copy of replicasOf(assignment)) {
    const worker = state.byId.get(copy.worker);
    invariant(worker?.record.slot === copy.slot, "a replica belongs to a known worker");
    setPresence(worker.partitions, assignment.partition, by === 1);
  }
  for (const member of assignment.members) {
    const worker = state.workers[member.slot];
    if (worker !== undefined) {
      worker.memberships += by;
      worker.primaries += member.worker === assignment.primary ? by : 0;
    }
  }
}

/** Records when each replica became a learner or retained. */
function noteTimes(state: ClusterState, before: Assignment | undefined, after: Assignment): void {
  const kept = new Set([...after.learners, ...after.retained].map((copy) => copy.worker));
  for (const kind of ["learners", "retained"] as const) {
    const were = before?.[kind].map((copy) => copy.worker) ?? [];
    for (const worker of were.filter((one) => !kept.has(one))) {
      state.sinceMs.delete(nameOf(after.partition, worker));
    }
    for (const { worker } of after[kind].filter((copy) => !were.includes(copy.worker))) {
      state.sinceMs.set(nameOf(after.partition, worker), state.nowMs);
    }
  }
}

export function setPresence(set: Set<number>, item: number, present: boolean): void {
  if (present) {
    set.add(item);
  } else {
    set.delete(item);
  }
}
