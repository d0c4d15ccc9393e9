/** Describes the state of a cluster, for debugging a violation. */
import type { Surroundings } from "../world/surroundings.ts";

export function describeCluster(world: Surroundings): string[] {
  const state = world.controller.process?.controller.state;
  const workers = world.machines.map(({ id, process }) => {
    const seen = state?.byId.get(id);
    const contact = JSON.stringify(process?.worker.heartbeats.contact);
    const groups = [...(process?.worker.node.groups ?? [])].map(([partition, group]) => {
      const { role, record, waitsFor } = group;
      const why = waitsFor === undefined ? "" : ` waiting: ${waitsFor.message}`;
      const { promised, syncedEpoch, copy } = record;
      const numbers = `voted ${promised} synced ${syncedEpoch} replica ${copy}`;
      return `${partition}: ${role} ${numbers} revision ${group.assignment?.revision}${why}`;
    });
    const map = process?.worker.map.version;
    return `${id}: ${seen?.liveness} ${contact} map ${map}; ${groups.join("; ")}`;
  });
  const partitions = (state?.partitions ?? []).map(({ assignment, lead, avoided }) => {
    return `${JSON.stringify(assignment)} lead ${JSON.stringify(lead)} ${JSON.stringify(avoided)}`;
  });
  return [...workers, ...partitions];
}
