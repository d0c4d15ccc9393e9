/**
 * One run of a partitioned cluster. The cluster forms, clients work while faults are injected, and
 * then all faults heal. The cluster must then accept writes, move every replica to its preferred
 * worker, converge, and still have every acknowledged write.
 *
 * A run stops at the first violated invariant. It is a single synchronous call and is deterministic
 * for its seed.
 */

import { partitionOf } from "#core/contracts/protocol/placement.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { Clients } from "../clients.ts";
import { CollectionClients } from "../collections/clients.ts";
import { playLastingFaults } from "../connected/lasting-faults.ts";
import { pick } from "../draw.ts";
import { drawFirstStart, interruptFirstStart } from "../faults/first-start.ts";
import { FlushClients } from "../flush-clients.ts";
import { playFlappingLink } from "../forwarded/flapping.ts";
import { FunctionClients } from "../function-clients.ts";
import { playLargeValue } from "../large-value.ts";
import { playLoss } from "../losses/random-loss.ts";
import { judge, resultOf, type SimulatedRun } from "../result.ts";
import { restoreDisks } from "../rollback/restores.ts";
import { cacheDecoding } from "../world/decoding-cache.ts";
import { ClusterClients } from "./clients.ts";
import { drawClusterParameters } from "./draw-parameters.ts";
import { ClusterFaults } from "./faults/faults.ts";
import { UNDRAIN_AFTER_MS } from "./faults/operators.ts";
import { ClusterVictims } from "./faults/victims.ts";
import { playWrongDirectory } from "./faults/wrong-directory.ts";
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
  /** Start with this schedule, or with none, regardless of the seed. */
  readonly schedule?: ClusterScheduleName | "none";
  /** Leaves out the scenarios that follow the recovery, unless the schedule needs them. */
  readonly skipsEpilogue?: boolean;
  /** Overrides the parameters drawn from the seed. */
  readonly change?: Partial<ClusterParameters>;
}

/** The time limit for the cluster to form once nothing interrupts it. */
const FORMING_MS = 30_000;
/** The time limit for the slow commands that were sent before the faults healed. */
const BUSY_MS = 10_000;
/** How often the workers are checked for warnings of possible loss. */
const LISTEN_EVERY_MS = 100;

export function runClusterSeed(options: ClusterRunOptions): SimulatedRun {
  const { seed, keepsTrace = false, schedule, change } = options;
  const drawn = drawClusterParameters(seed, schedule);
  const parameters: ClusterParameters =
    change === undefined
      ? drawn
      : { ...drawn, schedule: schedule ?? "none", losesWrites: false, ...change };
  using _ = cacheDecoding(parameters.clients.valueLength);
  const world = new ClusterWorld({ parameters, keepsTrace });
  const clients = new ClusterClients(world);
  const random = createStream(seed, "woken");
  // A worker that was paused may still believe that it is the primary.
  const faults = new ClusterFaults(world, (slot) => {
    const client = parameters.clients.count + 1;
    clients.ask({ client, slot, kind: "read", key: pick(random, world.keys.client) });
  });
  const playsEpilogue = !options.skipsEpilogue || parameters.needsEpilogue === true;
  const undecided = simulate({ world, clients, faults, playsEpilogue });
  return resultOf(world, { faults: faults.count, undecided, ...world.forwarded.sums });
}

interface Parts {
  readonly world: ClusterWorld;
  readonly clients: Clients;
  readonly faults: ClusterFaults;
  readonly playsEpilogue: boolean;
}

/** Returns the number of histories that the checker could not decide. */
function simulate({ world, clients, faults, playsEpilogue }: Parts): number {
  const { parameters } = world;
  const recovery = new Recovery(world, clients);
  startMachines(world, clients);
  if (!recovery.untilFormed(FORMING_MS)) {
    world.broken("formed", `the cluster did not form within ${FORMING_MS} ms`);
    return 0;
  }
  const recover = () => {
    recovery.untilWritable();
    recovery.untilInPlace();
  };
  const stopListening = listenForLoss(world);
  if (parameters.schedule !== "none") {
    const { play } = CLUSTER_SCHEDULES[parameters.schedule as ClusterScheduleName];
    new ClusterStage(world, clients).play(play);
  }
  playLoss({
    world,
    clients,
    plainKeys: world.clientKeys.filter((key) => partitionOf(key, parameters.partitions) === 0),
    labOf: ({ slot }) => world.machine(slot).process?.worker.node.lab,
    toleratesWiped: parameters.writeQuorum - 1,
    groupsOf: ({ slot }) => world.machine(slot).process?.worker.node.groups ?? new Map(),
    converge: recover,
  });
  const collections = new CollectionClients(world);
  const flushes = new FlushClients(world, parameters.partitions, ({ worker }) => worker);
  const functions = new FunctionClients(world, parameters.partitions, ({ worker }) => worker);
  clients.start();
  functions.start();
  flushes.start();
  collections.start();
  world.forwarded.start();
  world.connected.start();
  faults.start();
  world.runUntil(() => false, parameters.faultsMs);
  clients.stop();
  functions.stop();
  flushes.stop();
  collections.stop();
  world.forwarded.stop();
  world.connected.stop();
  const stopReviving = faults.heal();
  world.bulk.heal();
  world.runUntil(() => clients.inFlight === 0, world.clientTimeoutMs + 100);
  recovery.untilWritable();
  world.runUntil(() => !faults.keepsBusy, BUSY_MS);
  // The placement is not final until the operators have canceled their drains.
  world.runUntil(() => false, UNDRAIN_AFTER_MS);
  recovery.untilInPlace();
  faults.completeUpgrades(recover, () =>
    world.processes.map(({ worker }) => worker.node.featureLevel),
  );
  if (playsEpilogue) {
    playLastingFaults(world, {
      connected: world.connected,
      canDoWithout: ({ id }) => canDoWithout(world, id),
      recover: () => recovery.untilInPlace(),
    });
    const key = world.clientKeys[0] as string;
    const partition = partitionOf(key, parameters.partitions);
    playLargeValue(world, {
      clients,
      key,
      groupOf: ({ process }) => process?.worker.node.groups.get(partition),
      canDoWithout: ({ id }) => canDoWithout(world, id),
      elect(_follower, primary) {
        if (parameters.durable) primary.kill("process");
      },
      recover,
    });
    playFlappingLink(world, recover);
    playWrongDirectory(world, recover);
  }
  world.forwarded.conclude();
  functions.conclude();
  flushes.conclude();
  const unjudged = collections.conclude();
  stopReviving();
  recovery.staysSettled();
  recovery.untilServingWithoutController();
  const values = recovery.readAll();
  stopListening();
  const undecided = judge(world, world.keys.all, values);
  // A crash that was set for its next commit must not outlast the faults.
  world.controller.disk.conditions.crash = undefined;
  if (playsEpilogue) {
    restoreDisks({
      world,
      sites: world.machines,
      running({ process }) {
        if (process === undefined) return undefined;
        const { node, service } = process.worker;
        return { gate: process.gate, service, group: node.groups.get(0) };
      },
      keyOf: (name) => keyOf(name, 0, parameters.partitions),
      nudge() {},
      converge: () => recovery.untilInPlace(),
    });
  }
  world.bulk.conclude();
  return undecided + unjudged;
}

function startMachines(world: ClusterWorld, clients: Clients): void {
  const { workers, lateWorkers, replicas, writeQuorum } = world.parameters;
  const machines = [world.controller, ...world.machines.slice(0, workers - lateWorkers)];
  const random = drawFirstStart(world);
  if (random === undefined) {
    for (const machine of machines) machine.start();
    return;
  }
  // With more replicas, a write quorum of them could still be empty when a write is acknowledged.
  const writers = replicas < 2 * writeQuorum ? clients : undefined;
  const victims = new ClusterVictims(world, random);
  interruptFirstStart({ world, victims, machines, clients: writers }, random);
}

/** Whether every partition keeps or regains a primary with a quorum. */
function canDoWithout({ decisions, parameters: { writeQuorum } }: ClusterWorld, id: string) {
  return decisions.newest.values().every(({ primary, members }) => {
    const others = members.filter(({ worker }) => worker !== id);
    return others.length >= writeQuorum && (primary !== id || writeQuorum > 1);
  });
}

/** Checks that no worker warns of possible loss. */
function listenForLoss(world: ClusterWorld): () => void {
  return world.clock.every(LISTEN_EVERY_MS, () => {
    for (const { name, worker } of world.processes) {
      for (const [partition, { possibleLoss }] of worker.node.groups) {
        const warning = possibleLoss.find((it) =>
          world.collections.loss.isUnexpected(it, name, partition),
        );
        if (warning) world.broken("loss", `${name}, partition ${partition}: ${warning}`);
      }
    }
  });
}
