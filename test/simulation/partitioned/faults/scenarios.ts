/**
 * Sequences of faults that are harmful only in an order that random faults rarely produce. The
 * workers and times are random, and the order is fixed. Like all faults, they stay within what the
 * guarantees cover.
 *
 * - *Isolated primary*: a primary and a few of its members are cut off from the other workers and
 *   the controller until a new primary is assigned, possibly with other members. Meanwhile, workers
 *   on both sides crash and restart, and one loses its data, including its votes.
 */
import type { Random } from "../../../../src/base/random.ts";
import { between, chance, logUniform, pick } from "../../draw.ts";
import { type Route, routesBetween } from "../../world/cuts.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";
import type { WorkerMachine } from "../world/worker-machine.ts";

export interface ScenarioActions {
  readonly world: ClusterWorld;
  readonly random: Random;
  die(machine: WorkerMachine): void;
  wipe(machine: WorkerMachine): void;
  cut(routes: readonly Route[], what: string, forMs: number): void;
}

export function isolatePrimary({ world, random, die, wipe, cut }: ScenarioActions): void {
  const { decisions, machines, controller, parameters, clock } = world;
  const partitions = [...decisions.newest.values()];
  if (partitions.length === 0) {
    return;
  }
  const { primary, members } = pick(random, partitions);
  const others = members.map(({ worker }) => worker).filter((worker) => worker !== primary);
  const few = between(random, 0, Math.min(others.length, parameters.writeQuorum - 1));
  const isolated = [primary, ...shuffled(random, others).slice(0, few)];
  const here = machines.filter(({ id }) => isolated.includes(id));
  const there = machines.filter(({ id }) => !isolated.includes(id));
  const forMs = parameters.calls.heartbeatTimeoutMs * logUniform(random, 1.5, 5);
  const slotsOf = (side: readonly WorkerMachine[]) => side.map(({ slot }) => slot);
  cut(
    routesBetween(slotsOf(here), [...slotsOf(there), controller.slot]),
    "primary isolated",
    forMs,
  );
  const within = (act: () => void) => clock.after(random.next() * forMs * 1.3, act);
  if (chance(random, 0.6)) {
    within(() => wipe(pick(random, machines)));
  }
  for (const side of [here, there]) {
    if (side.length > 0 && chance(random, 0.4)) {
      within(() => die(pick(random, side)));
    }
  }
}

function shuffled<T>(random: Random, items: readonly T[]): T[] {
  return items
    .map((item) => ({ item, at: random.next() }))
    .sort((one, other) => one.at - other.at)
    .map(({ item }) => item);
}
