/** One partition, with everything that the rules need to know about it. */

import type { AssignedReplica, Assignment, Configuration } from "../api/assignment.ts";
import type { LeadReport } from "../api/heartbeat.ts";
import { allWants, type Want } from "../base/words.ts";
import type { ClusterState, Partition, Worker } from "./cluster-state.ts";
import { votesNeeded } from "./cluster-state.ts";

export interface View {
  readonly state: ClusterState;
  readonly partition: Partition;
  readonly assignment: Assignment;
  readonly lead: LeadReport | undefined;
  readonly primary: Worker;
  /** The slots of the ideal placement, best first. */
  readonly ideal: readonly number[];
}

/** Builds the view of a partition that has an assignment. */
export function viewOf(state: ClusterState, partition: Partition, assignment: Assignment): View {
  const primary = state.byId.get(assignment.primary) as Worker;
  const ideal = state.ideals.of(partition.partition);
  return { state, partition, assignment, lead: partition.lead, primary, ideal };
}

export function workerOf(view: View, copy: AssignedReplica): Worker {
  return view.state.workers[copy.slot] as Worker;
}

/** Whether the worker is up and has reported this replica, with this copy number, as not empty. */
export function hasData(view: View, copy: AssignedReplica): boolean {
  const report = view.partition.copies.find(({ slot }) => slot === copy.slot)?.report;
  return (
    workerOf(view, copy).liveness === "up" &&
    report !== undefined &&
    report.copy === copy.copy &&
    !report.blank
  );
}

/** Whether the worker has reported that it has no data for this copy number. */
export function reportsEmpty(view: View, copy: AssignedReplica): boolean {
  const report = view.partition.copies.find(({ slot }) => slot === copy.slot)?.report;
  return report === undefined
    ? workerOf(view, copy).reported
    : report.copy < copy.copy || (report.copy === copy.copy && report.blank);
}

/** Whether the primary reports this replica as connected and synced. Its own always is. */
export function isSynced(view: View, copy: AssignedReplica): boolean {
  if (view.lead === undefined) {
    return false;
  }
  return (
    copy.worker === view.assignment.primary ||
    view.lead.followers.some((one) => {
      return one.worker === copy.worker && one.copy === copy.copy && one.connected && one.synced;
    })
  );
}

/** Whether the primary reports that this replica has everything except the writes in flight. */
export function isUpToDate(view: View, copy: AssignedReplica): boolean {
  return isSynced(view, copy) && lagOf(view, copy) === 0;
}

/**
 * How many writes this replica would have to fetch as primary, according to the last primary. Those
 * in flight do not count. Infinity means that it may have to fetch everything.
 */
export function lagOf({ partition }: View, copy: AssignedReplica): number {
  const report = partition.lastFollowers.find((one) => {
    return one.worker === copy.worker && one.copy === copy.copy;
  });
  if (report?.synced !== true) {
    return Number.POSITIVE_INFINITY;
  }
  return report.connected && report.lagging !== true ? 0 : report.lagEntries;
}

/** The generation that this replica's state comes from, according to its own worker. */
export function syncedGenerationOf({ partition }: View, copy: AssignedReplica): number {
  return partition.copies.find(({ slot }) => slot === copy.slot)?.report.synced ?? 0;
}

/** Whether this replica's worker reports a slow disk. */
export function isSlow(view: View, copy: AssignedReplica): boolean {
  return workerOf(view, copy).disk?.slow === true;
}

/**
 * The generations that may hold acknowledged writes that the next one lacks. Generations with the
 * same members count only once.
 */
export function nextEarlier({ assignment, lead }: View): readonly Configuration[] {
  const { generation, members } = assignment;
  const own = { generation, members };
  if (assignment.earlier.length === 0 || lead?.open === true) {
    return [own];
  }
  return [...assignment.earlier.filter((one) => !sameMembers(one.members, members)), own];
}

function sameMembers(
  some: readonly AssignedReplica[],
  others: readonly AssignedReplica[],
): boolean {
  return (
    some.length === others.length &&
    some.every((one) => others.some((o) => o.worker === one.worker && o.copy === one.copy))
  );
}

/** Whether enough members of each set can vote for an election to succeed. */
export function hasEnoughVotes(
  view: View,
  sets: readonly (readonly AssignedReplica[])[],
  counts: (copy: AssignedReplica) => boolean,
): boolean {
  const { writeQuorum } = view.state.identity;
  return sets.every((members) => {
    return members.filter(counts).length >= votesNeeded(members.length, writeQuorum);
  });
}

/** The workers that must come back, with their data, before each set has enough votes. */
export function missingVotes(
  view: View,
  sets: readonly (readonly AssignedReplica[])[],
  counts: (copy: AssignedReplica) => boolean,
): Want {
  const { writeQuorum } = view.state.identity;
  const wants = sets.map((members) => {
    const missing = members.filter((copy) => !counts(copy)).map(({ worker }) => worker);
    const there = members.length - missing.length;
    return { missing, needed: votesNeeded(members.length, writeQuorum) - there };
  });
  return allWants(wants.filter(({ needed }) => needed > 0));
}

/**
 * Whether the replica is a good choice for primary. Its own report is required, because the leader
 * may report it synced first. If it were assigned then, its last report would still say that it is
 * empty, and it would be replaced immediately.
 */
export function isFit(view: View, copy: AssignedReplica): boolean {
  const worker = workerOf(view, copy);
  const avoided = view.partition.avoided.some((one) => one.slot === copy.slot);
  return hasData(view, copy) && !worker.stopping && !worker.record.draining && !avoided;
}

/** Sorts replicas in the order of the ideal placement, followed by the rest. */
export function inIdealOrder(view: View, copies: readonly AssignedReplica[]): AssignedReplica[] {
  const place = (copy: AssignedReplica) => {
    const index = view.ideal.indexOf(copy.slot);
    return index < 0 ? view.ideal.length : index;
  };
  return [...copies].sort((one, other) => place(one) - place(other));
}
