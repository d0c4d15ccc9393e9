/** One partition, with everything that the rules need to know of it. */

import type { Assignment, Configuration, Copy } from "../api/assignment.ts";
import type { LeadReport } from "../api/heartbeat.ts";
import { allWants, type Want } from "../base/words.ts";
import type { ClusterState, Partition, Worker } from "./cluster-state.ts";
import { promisesOf } from "./cluster-state.ts";

export interface View {
  readonly state: ClusterState;
  readonly partition: Partition;
  readonly assignment: Assignment;
  readonly lead: LeadReport | undefined;
  readonly primary: Worker;
  /** Slots, best first. */
  readonly ideal: readonly number[];
}

/** Of a partition that has an assignment. */
export function viewOf(state: ClusterState, partition: Partition, assignment: Assignment): View {
  const primary = state.byId.get(assignment.primary) as Worker;
  const ideal = state.ideals.of(partition.partition);
  return { state, partition, assignment, lead: partition.lead, primary, ideal };
}

export function workerOf(view: View, copy: Copy): Worker {
  return view.state.workers[copy.slot] as Worker;
}

/** Whether the worker is up and has reported this replica, with this copy number, as not blank. */
export function remembers(view: View, copy: Copy): boolean {
  const heard = view.partition.copies.find(({ slot }) => slot === copy.slot)?.report;
  return (
    workerOf(view, copy).liveness === "up" &&
    heard !== undefined &&
    heard.copy === copy.copy &&
    !heard.blank
  );
}

/** Whether the worker has reported that it holds nothing under this copy number. */
export function saysBlank(view: View, copy: Copy): boolean {
  const heard = view.partition.copies.find(({ slot }) => slot === copy.slot)?.report;
  return heard === undefined
    ? workerOf(view, copy).reported
    : heard.copy < copy.copy || (heard.copy === copy.copy && heard.blank);
}

/** Whether the primary reports this replica as connected and synced; its own always is. */
export function isSynced(view: View, copy: Copy): boolean {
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

/**
 * The generations whose acknowledged writes the next one may not hold yet. A set that stands there
 * already counts only once.
 */
export function nextEarlier({ assignment, lead }: View): readonly Configuration[] {
  const { generation, members } = assignment;
  const own = { generation, members };
  if (assignment.earlier.length === 0 || lead?.open === true) {
    return [own];
  }
  return [...assignment.earlier.filter((one) => !sameMembers(one.members, members)), own];
}

function sameMembers(some: readonly Copy[], others: readonly Copy[]): boolean {
  return (
    some.length === others.length &&
    some.every((one) => others.some((o) => o.worker === one.worker && o.copy === one.copy))
  );
}

/** Whether enough members of each set can promise, so that a takeover can succeed. */
export function canPromise(
  view: View,
  sets: readonly (readonly Copy[])[],
  counts: (copy: Copy) => boolean,
): boolean {
  const { writeQuorum } = view.state.identity;
  return sets.every((members) => {
    return members.filter(counts).length >= promisesOf(members.length, writeQuorum);
  });
}

/** Who has to come back, with what they held, before `canPromise` holds for these sets. */
export function missingPromises(
  view: View,
  sets: readonly (readonly Copy[])[],
  counts: (copy: Copy) => boolean,
): Want {
  const { writeQuorum } = view.state.identity;
  const wants = sets.map((members) => {
    const missing = members.filter((copy) => !counts(copy)).map(({ worker }) => worker);
    const there = members.length - missing.length;
    return { missing, needed: promisesOf(members.length, writeQuorum) - there };
  });
  return allWants(wants.filter(({ needed }) => needed > 0));
}

/**
 * It may be made primary by choice. Its leader may say that it is up to date before it has said so
 * itself; appointed then, its last word would be that it is blank: it would be replaced at once.
 */
export function isFit(view: View, copy: Copy): boolean {
  const worker = workerOf(view, copy);
  const avoided = view.partition.avoided.some((one) => one.slot === copy.slot);
  return remembers(view, copy) && !worker.stopping && !worker.record.draining && !avoided;
}

/** Those of the ideal first, in its order. */
export function inIdealOrder(view: View, copies: readonly Copy[]): Copy[] {
  const place = (copy: Copy) => {
    const index = view.ideal.indexOf(copy.slot);
    return index < 0 ? view.ideal.length : index;
  };
  return [...copies].sort((one, other) => place(one) - place(other));
}
