/**
 * One run of a partitioned cluster. The cluster forms without faults, clients work while faults are
 * injected, and then all faults heal. The cluster must then accept writes, move every replica to
 * its preferred worker, converge, and still have every acknowledged write.
 *
 * A run stops at the first violated invariant. It is a single synchronous call and is deterministic
 * for its seed.
 */

import type { Clients } from "../clients.ts";
import { CollectionClients } from "../collections/clients.ts";
import { createStream, pick } from "../draw.ts";
import { judge, resultOf, type SimulatedRun } from "../result.ts";
import { restoreDisks } from "../rollback/restores.ts";
import { isUnexpected } from "../rollback/warnings.ts";
import { ClusterClients } from "./clients.ts";
import { drawClusterParameters } from "./draw-parameters.ts";
import { ClusterFaults } from "./faults/faults.ts";
import { UNDRAIN_AFTER_MS } from "./faults/operators.ts";
import type { ClusterParameters } from "./parameters.ts";
import { Recovery } from "./recovery.ts";
import { CLUSTER_SCHEDULES, type ClusterScheduleName } from "./schedules/schedules.ts";
import { ClusterStage } from "./schedules/stage.ts";
import { ClusterWorld } from "./world/cluster-world.ts";
import { keyOf } from "./world/keys.ts";

export interface ClusterRunOptions {
  readonly seed: number;
  /** Keep the trace lines for printing. */
  readonly keepsTrace?: boolean;
  /** Start with this schedule, regardless of the seed. */
  readonly schedule?: ClusterScheduleName;
  /** Overrides the parameters drawn from the seed. */
  readonly change?: Partial<ClusterParameters>;
}

/** The time limit for the cluster to form, without faults. */
const FORMING_MS = 30_000;
/** How often the workers are checked for warnings of possible loss. */
const LISTEN_EVERY_MS = 100;

export function runClusterSeed(options: ClusterRunOptions): SimulatedRun {
  const { seed, keepsTrace = false, schedule, change } = options;
  const drawn = drawClusterParameters(seed, schedule);
  const parameters: ClusterParameters =
    change === undefined ? drawn : { ...drawn, schedule: schedule ?? "none", ...change };
  const world = new ClusterWorld({ parameters, keepsTrace });
  const clients = new ClusterClients(world);
  const random = createStream(seed, "woken");
  // A worker that was paused may still believe that it is the primary.
  const faults = new ClusterFaults(world, (slot) => {
    const client = parameters.clients.count + 1;
    clients.ask({ client, slot, kind: "read", key: pick(random, world.keys.client) });
  });
  const undecided = simulate({ world, clients, faults });
  return resultOf(world, { faults: faults.count, undecided });
}

/** Returns the number of histories that the checker could not decide. */
function simulate(parts: { world: ClusterWorld; clients: Clients; faults: ClusterFaults }): number {
  const { world, clients, faults } = parts;
  const { parameters } = world;
  const recovery = new Recovery(world, clients);
  world.controller.start();
  for (const machine of world.machines.slice(0, parameters.workers - parameters.lateWorkers)) {
    machine.start();
  }
  if (!recovery.untilFormed(FORMING_MS)) {
    world.broken("formed", `the cluster did not form within ${FORMING_MS} ms`);
    return 0;
  }
  const stopListening = listenForLoss(world);
  if (parameters.schedule !== "none") {
    const { play } = CLUSTER_SCHEDULES[parameters.schedule as ClusterScheduleName];
    new ClusterStage(world, clients).play(play);
  }
  const collections = new CollectionClients(world);
  clients.start();
  collections.start();
  world.forwarded.start();
  faults.start();
  world.runUntil(() => false, parameters.faultsMs);
  clients.stop();
  collections.stop();
  world.forwarded.stop();
  const stopReviving = faults.heal();
  world.runUntil(() => clients.inFlight === 0, world.clientTimeoutMs + 100);
  recovery.untilWritable();
  // The placement is not final until the operators have canceled their drains.
  world.runUntil(() => false, UNDRAIN_AFTER_MS);
  // A late heartbeat replaces newer reports, which can cause a takeover one timeout later.
  const calmAtMs = world.calls.lateUntilMs + 2 * parameters.calls.heartbeatTimeoutMs;
  world.runUntil(() => false, Math.max(0, calmAtMs - world.clock.nowMs()));
  recovery.untilInPlace();
  world.forwarded.conclude();
  const unjudged = collections.conclude();
  stopReviving();
  recovery.staysSettled();
  recovery.untilServingWithoutController();
  const values = recovery.readAll();
  stopListening();
  const undecided = judge(world, world.keys.all, values);
  // A crash that was set for its next commit must not outlast the faults.
  world.controller.disk.conditions.crash = undefined;
  restoreDisks({
    world,
    sites: world.machines,
    running({ process }) {
      if (process === undefined) return undefined;
      const { node, service } = process.worker;
      return {
        gate: process.gate,
        service,
        group: node.groups.get(0),
        upgraded: node.featureLevel >= 1,
      };
    },
    keyOf: (name) => keyOf(name, 0, parameters.partitions),
    nudge() {},
    converge: () => recovery.untilInPlace(),
  });
  return undecided + unjudged;
}

/** Checks that no worker warns of possible loss. Warnings from cluster formation are ignored. */
function listenForLoss(world: ClusterWorld): () => void {
  const said = () =>
    world.processes.flatMap(({ name, worker }) =>
      [...worker.node.groups].flatMap(([partition, { possibleLoss }]) =>
        possibleLoss
          .filter(isUnexpected)
          .map((sentence) => `${name}, partition ${partition}: ${sentence}`),
      ),
    );
  const past = new Set(said());
  return world.clock.every(LISTEN_EVERY_MS, () => {
    const news = said().find((sentence) => !past.has(sentence));
    if (news !== undefined) {
      world.broken("loss", news);
    }
  });
}
