/**
 * Checks the final placement. Each partition must be on the workers that rendezvous hashing
 * prefers, led by the first of them, with equal replicas and none on any other worker.
 */

import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { Assignment } from "#core/contracts/protocol/assignment.ts";
import { Candidates } from "#core/contracts/protocol/placement.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";

/** Describes the first placement problem, or returns undefined if there is none. */
export function findMisplaced(world: ClusterWorld): string | undefined {
  const state = world.controller.process?.controller.state;
  if (state === undefined) {
    return "the controller has no state";
  }
  const ending = world.machines.find(({ process, leaving }) => process === undefined || leaving);
  if (ending !== undefined) {
    return `${ending.id} is still shutting down or has not restarted`;
  }
  const eligible = state.workers.filter(({ record }) => !record.draining);
  const candidates = new Candidates(eligible.map(({ record }) => record));
  for (const { partition, assignment } of state.partitions) {
    if (assignment === undefined) {
      return `partition ${partition} is not assigned`;
    }
    // A healed disk is retried only after a pause, and its primary may be replaced until then.
    if (state.unserved.has(partition)) {
      return `the controller does not know that partition ${partition} accepts writes`;
    }
    const slots = new Int32Array(state.identity.replicas).fill(-1);
    const scores = new Float64Array(state.identity.replicas).fill(-1);
    candidates.best(partition, slots.length, { slots, scores, at: 0 });
    const ideal = [...slots].flatMap((slot) => state.workers[slot]?.record.id ?? []);
    const wrong = misplacedIn(assignment, ideal) ?? differenceIn(world, assignment);
    if (wrong !== undefined) {
      return `partition ${partition}: ${wrong}`;
    }
  }
  return extraReplica(world);
}

function misplacedIn(assignment: Assignment, ideal: readonly string[]): string | undefined {
  const { members, primary, earlier, learners, retained } = assignment;
  const names = members.map(({ worker }) => worker).sort();
  if (names.join() !== [...ideal].sort().join()) {
    return `the members are ${names.join()} instead of ${ideal.join()}`;
  }
  if (primary !== ideal[0]) {
    return `the primary is ${primary} instead of ${ideal[0]}`;
  }
  const rest = { earlier, learners, retained };
  for (const [what, left] of Object.entries(rest)) {
    if (left.length > 0) {
      return `still has ${what}: ${JSON.stringify(left)}`;
    }
  }
  return undefined;
}

/** Checks that every member has caught up with the primary and holds the same data. */
function differenceIn(world: ClusterWorld, assignment: Assignment): string | undefined {
  const { partition, members, primary, generation } = assignment;
  const shown = members.map(({ worker: id, copy }) => {
    const worker = world.machines.find((machine) => machine.id === id)?.process?.worker;
    const group = worker?.node.groups.get(partition);
    if (group === undefined || group.empty || group.record.copy !== copy) {
      return { id, is: "has no such replica" };
    }
    const digest = runAtOnce(group.replica.digesting());
    const { watermark } = group.watermarks;
    return { id, is: `${digest.keys} keys up to ${watermark} ${digest.toHex()}` };
  });
  if (new Set(shown.map(({ is }) => is)).size > 1) {
    return shown.map(({ id, is }) => `${id} ${is}`).join("; ");
  }
  const leader = world.machines.find(({ id }) => id === primary)?.process?.worker;
  const led = leader?.node.groups.get(partition)?.leader;
  return led !== undefined && Math.floor(led.epoch) === generation
    ? undefined
    : `${primary} does not lead generation ${generation}`;
}

function extraReplica(world: ClusterWorld): string | undefined {
  const { newest } = world.decisions;
  for (const { worker, machine } of world.processes) {
    const held = [...worker.node.groups.keys()];
    const stored = [...worker.node.storedRecords].filter(([, { copy }]) => copy > 0);
    for (const partition of [...held, ...stored.map(([group]) => group)]) {
      const wanted = newest.get(partition)?.members.some((copy) => copy.worker === machine.id);
      if (wanted !== true) {
        return `${machine.id} still has an unassigned replica of partition ${partition}`;
      }
    }
  }
  return undefined;
}
