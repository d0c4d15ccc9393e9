/** Replaces a partition's primary when it fails or is slow, and restores the ideal one later. */

import { type AssignedReplica, isFirst } from "../api/assignment.ts";
import { isMuchFaster } from "../api/disk.ts";
import type { Want } from "../base/words.ts";
import { nextGeneration, type Step } from "./step.ts";
import { isOverdue } from "./timeouts.ts";
import {
  hasData,
  hasEnoughVotes,
  inIdealOrder,
  isFit,
  isSlow,
  isSynced,
  isUpToDate,
  lagOf,
  missingVotes,
  nextEarlier,
  reportsEmpty,
  syncedGenerationOf,
  type View,
  workerOf,
} from "./view.ts";

/**
 * Why a primary needs replacing:
 * - down: it sends no heartbeats.
 * - forgot: it is up but has lost its data.
 * - idle: it is up but has failed to lead for too long.
 * - starved: it leads but has reached too few members for too long.
 * - leaving: it is about to stop.
 */
type Trouble = "down" | "forgot" | "idle" | "starved" | "leaving";

/** Assigns another member as primary if the current one has failed or is about to stop. */
export function replacePrimary(view: View): Step | "lost" | undefined {
  const trouble = troubleOf(view);
  if (trouble === undefined) {
    return undefined;
  }
  const successor = successorOf(view, trouble);
  if (successor === undefined || !isWorthwhile(view, trouble)) {
    const leads = trouble === "starved" || trouble === "leaving";
    return leads || isBootstrapping(view) || canElect(view) ? undefined : "lost";
  }
  const { assignment, primary } = view;
  return {
    assignment: nextGeneration(view, { primary: successor.worker }),
    change: {
      type: trouble === "leaving" ? "handover" : "takeover",
      worker: successor.worker,
      partition: assignment.partition,
      detail: assignment.primary,
    },
    ...(trouble === "idle" || trouble === "starved" ? { failed: primary.record.slot } : {}),
  };
}

/**
 * Hands the partition over if its primary's disk is slow and an up-to-date member's is much faster.
 * It does not wait for move budget, because all of the partition's writes are held up.
 */
export function relieveSlowPrimary(view: View): Step | undefined {
  const { assignment, lead, primary } = view;
  const { disk } = primary;
  if (disk?.slow !== true || lead?.open !== true) {
    return undefined;
  }
  const wanted = inIdealOrder(view, assignment.members).find((copy) => {
    const isFaster = isMuchFaster(workerOf(view, copy).disk, disk);
    return isFaster && isFit(view, copy) && isUpToDate(view, copy);
  });
  return wanted === undefined || !canElect(view) ? undefined : handOver(view, wanted);
}

/** Hands the partition over to its ideal primary, once no membership change is in progress. */
export function restoreIdealPrimary(view: View): Step | undefined {
  const { assignment, lead, primary, ideal } = view;
  if (lead?.open !== true || assignment.earlier.length > 0 || assignment.learners.length > 0) {
    return undefined;
  }
  const fit = inIdealOrder(view, assignment.members).filter((copy) => {
    return copy.slot !== primary.record.slot && isFit(view, copy) && isUpToDate(view, copy);
  });
  const fast = fit.filter((copy) => !isSlow(view, copy));
  const wanted = primary.record.draining
    ? (fast[0] ?? fit[0])
    : fast.find((copy) => copy.slot === ideal[0]);
  if (wanted === undefined || !canElect(view)) {
    return undefined;
  }
  return { ...handOver(view, wanted), moveKind: "handover" };
}

function handOver(view: View, wanted: AssignedReplica): Step {
  const { assignment } = view;
  return {
    assignment: nextGeneration(view, { primary: wanted.worker }),
    change: {
      type: "handover",
      worker: wanted.worker,
      partition: assignment.partition,
      detail: assignment.primary,
    },
  };
}

/** Whether enough members are up and have their data for an election to succeed. */
export function canElect(view: View): boolean {
  return hasEnoughVotes(view, setsOf(view), (copy) => hasData(view, copy));
}

/** The workers that must come back before an election can succeed. */
export function missingForElection(view: View): Want {
  return missingVotes(view, setsOf(view), (copy) => hasData(view, copy));
}

function setsOf(view: View): (readonly AssignedReplica[])[] {
  return [...nextEarlier(view).map((one) => one.members), view.assignment.members];
}

function troubleOf(view: View): Trouble | undefined {
  const { assignment, lead, partition, primary, state } = view;
  if (primary.liveness === "down") {
    return "down";
  }
  const own = assignment.members.find((copy) => copy.worker === assignment.primary);
  // A bootstrapping primary starts empty, and its followers may report before it does.
  const hadData = partition.led || !isFirst(assignment);
  if (own !== undefined && lead === undefined && hadData && reportsEmpty(view, own)) {
    return "forgot";
  }
  if (isOverdue(state, partition)) {
    return lead === undefined ? "idle" : "starved";
  }
  return primary.stopping && lead !== undefined ? "leaving" : undefined;
}

/**
 * Picks the best other member: by fitness, then by how little it has to fetch, then by the speed of
 * its disk, then by ideal order. A primary that is still leading hands over only to a synced one.
 */
function successorOf(view: View, trouble: Trouble): AssignedReplica | undefined {
  const { assignment } = view;
  const others = inIdealOrder(view, assignment.members).filter((copy) => {
    return copy.worker !== assignment.primary && hasData(view, copy);
  });
  const candidates =
    trouble === "leaving"
      ? others.filter((copy) => isFit(view, copy) && isSynced(view, copy))
      : others;
  // The sort is stable, so ties keep the ideal order.
  return candidates.sort((one, other) => {
    return compareCosts(costsOf(view, one), costsOf(view, other));
  })[0];
}

/** What speaks against this member as primary, most important first. Lower is better. */
function costsOf(view: View, copy: AssignedReplica): readonly number[] {
  const lag = lagOf(view, copy);
  // A member's own report may be older than its primary's, so it decides only if that says nothing.
  const age = Number.isFinite(lag) ? 0 : -syncedGenerationOf(view, copy);
  return [Number(!isFit(view, copy)), lag, age, Number(isSlow(view, copy))];
}

function compareCosts(one: readonly number[], other: readonly number[]): number {
  const at = one.findIndex((cost, index) => cost !== other[index]);
  return at < 0 ? 0 : Math.sign((one[at] ?? 0) - (other[at] ?? 0));
}

/** Whether another primary could do better than the assigned one. */
function isWorthwhile(view: View, trouble: Trouble): boolean {
  const { assignment, state } = view;
  const others = (copy: AssignedReplica) =>
    copy.worker !== assignment.primary && hasData(view, copy);
  if (trouble === "starved") {
    const reachable = assignment.members.filter(others).length;
    return reachable >= state.identity.writeQuorum && hasEnoughVotes(view, setsOf(view), others);
  }
  if (trouble === "idle") {
    const living = assignment.members.filter((copy) => workerOf(view, copy).liveness === "up");
    return living.length >= state.identity.writeQuorum && canElect(view);
  }
  return canElect(view);
}

/** Whether the first primary is up but has not led yet, so that there is no data to lose. */
function isBootstrapping({ assignment, partition, primary }: View): boolean {
  return isFirst(assignment) && !partition.led && primary.liveness === "up";
}
