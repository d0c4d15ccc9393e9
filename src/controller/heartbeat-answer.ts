/** What a worker is told in the answer to its heartbeat. */
import type { Assignment, Copy } from "../api/assignment.ts";
import type { ClusterState, Partition } from "./cluster-state.ts";
import { isSynced, viewOf } from "./view.ts";

/** The assignments that are newer than this version of the map. */
export function assignmentsSince(state: ClusterState, mapVersion: number): Assignment[] {
  return state.mapLog
    .since(mapVersion)
    .flatMap((number) => state.partitions[number]?.assignment ?? []);
}

/**
 * Whether it is worth waiting for a worker that is about to stop: another one, that lives and
 * stays, will lead what this one leads, or will hold what so far this one alone holds beside the
 * primary. Where all are told to stop at once nobody will, and to wait would only delay their end.
 */
export function hasSuccessors(state: ClusterState, id: string): boolean {
  const leaving = state.byId.get(id);
  if (leaving === undefined) return false;
  const stays = ({ worker }: { readonly worker: string }): boolean => {
    const other = state.byId.get(worker);
    return other !== leaving && other?.liveness === "up" && !other.stopping;
  };
  return [...leaving.partitions].some((number) => {
    const partition = state.partitions[number];
    const { assignment, copies } = partition ?? {};
    if (partition === undefined || assignment === undefined) return false;
    const own = copies?.find(({ slot }) => slot === leaving.record.slot);
    const leads = own?.report.leads !== undefined || assignment.primary === leaving.record.id;
    if (leads) return [...assignment.members, ...assignment.learners].some(stays);
    return isReliedOn({ state, partition, assignment, stays });
  });
}

/** Whether writes would fail without this member until another one, who stays, is up to date. */
function isReliedOn(of: {
  readonly state: ClusterState;
  readonly partition: Partition;
  readonly assignment: Assignment;
  readonly stays: (copy: Copy) => boolean;
}): boolean {
  const { state, partition, assignment, stays } = of;
  const { writeQuorum } = state.identity;
  const view = viewOf(state, partition, assignment);
  const others = assignment.members.filter(stays);
  const upToDate = others.filter((copy) => isSynced(view, copy));
  return others.length >= writeQuorum && upToDate.length < writeQuorum;
}
