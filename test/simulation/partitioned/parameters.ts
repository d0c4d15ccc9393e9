/**
 * The parameters of a cluster run, all drawn from its seed: workers and partitions, replicas and
 * quorum, heartbeats, the network, the clients and the rate of each fault.
 */

import type { Random } from "#base/random.ts";
import type { ControllerOptions } from "#core/controller/controller.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { drawCollections } from "../collections/workload.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import { drawForwarded } from "../forwarded/parameters.ts";
import {
  drawClients,
  drawLimits,
  drawNetwork,
  drawRates,
  type RunParameters,
} from "../parameters.ts";
import { drawOldSlots } from "../upgrades.ts";
import { FAULTS, type FaultName } from "./faults/names.ts";
import type { CallFaults } from "./world/calls.ts";

/** Failure detection, and the faults of HTTP calls (heartbeats and forwarded listings). */
export interface CallParameters extends CallFaults {
  readonly heartbeatIntervalMs: number;
  readonly heartbeatTimeoutMs: number;
  readonly checkIntervalMs: number;
  /** How long a worker waits for the response to a heartbeat and to a forwarded request. */
  readonly heartbeatCallTimeoutMs: number;
  readonly forwardTimeoutMs: number;
}

export interface ClusterParameters extends RunParameters<FaultName> {
  readonly workers: number;
  /** How many of the workers join only while faults are being injected. */
  readonly lateWorkers: number;
  readonly partitions: number;
  readonly replicas: number;
  /** The number of replicas that must hold a write, including the primary. */
  readonly writeQuorum: number;
  /** The maximum number of concurrent moves; see PlanSettings. */
  readonly movesAtOnce: number;
  /** The rate limit for copying data to learners. */
  readonly rebalanceBytesPerSecond: number;
  readonly calls: CallParameters;
}

/** The parameters for this seed, without a scripted schedule. */
export function drawFreely(seed: number): ClusterParameters {
  const random = createStream(seed, "cluster parameters");
  const workers = between(random, 3, 6);
  const replicas = between(random, 2, 4);
  const durable = chance(random, 0.5);
  const clients = drawClients(random);
  // Scale the rate limit to the data, so that copying a replica takes a few seconds at most.
  // The constant covers the records of forwarded writes. Streams and the receipts of their reads
  // take tens of kilobytes.
  const collections = drawCollections(seed);
  const streamBytes = collections.clients > 0 && collections.streams ? 20_000 : 0;
  const copyBytes = 2_000 + streamBytes + clients.keys * clients.valueLength;
  // Prefer a quorum of 2. One of three replicas may then be down, which allows the most cases.
  const writeQuorum = chance(random, 0.5)
    ? Math.min(replicas, workers, 2)
    : between(random, 1, Math.min(replicas, workers));
  return {
    seed,
    workers,
    lateWorkers: chance(random, 0.5) ? 0 : between(random, 0, workers - Math.max(2, writeQuorum)),
    partitions: between(random, 1, 4),
    replicas,
    writeQuorum,
    movesAtOnce: between(random, 1, 3),
    durable,
    faultsMs: logUniform(random, 1_000, 15_000),
    replicationTimeoutMs: logUniform(random, 300, 2_000),
    // The first ping alone takes 10 KB of the queue.
    linkQueueBytes: chance(random, 0.8) ? 16 * 1024 * 1024 : logUniform(random, 12_000, 60_000),
    pendingBytes: 64 * 1024 * 1024,
    // The last slot is that of the controller.
    oldSlots: drawOldSlots(seed, workers + 1),
    limits: drawLimits(createStream(seed, "limits")),
    rebalanceBytesPerSecond: copyBytes * (chance(random, 0.6) ? 1e6 : logUniform(random, 0.2, 100)),
    clockDrift: chance(random, 0.7) ? 0 : logUniform(random, 0.001, 0.2),
    calls: drawCalls(random),
    network: { ...drawNetwork(random), delayMs: logUniform(random, 0.05, 10) },
    clients,
    forwarded: drawForwarded(seed),
    collections,
    rates: drawRates(seed, FAULTS, durable),
    targeting: chance(random, 0.3) ? 0 : logUniform(random, 0.05, 1),
    schedule: "none",
  };
}

function drawCalls(random: Random): CallParameters {
  const heartbeatTimeoutMs = logUniform(random, 300, 2_000);
  const heartbeatIntervalMs = heartbeatTimeoutMs / pick(random, [3, 4, 6]);
  const rough = chance(random, 0.5);
  const often = () => (rough && chance(random, 0.6) ? logUniform(random, 0.005, 0.2) : 0);
  return {
    heartbeatTimeoutMs,
    heartbeatIntervalMs,
    checkIntervalMs: heartbeatTimeoutMs / pick(random, [3, 6]),
    heartbeatCallTimeoutMs: heartbeatTimeoutMs / 2,
    forwardTimeoutMs: logUniform(random, 300, 3_000),
    loss: often(),
    late: often(),
    duplication: often(),
  };
}

export function controllerSettingsOf(parameters: ClusterParameters): ControllerOptions {
  const { calls, partitions, replicas, writeQuorum, workers, lateWorkers, movesAtOnce } =
    parameters;
  const random = createStream(parameters.seed, "listed workers");
  // An outdated WORKERS lacks some workers, or names some that do not exist.
  const isOutdated = parameters.schedule === "none" && chance(random, 0.15);
  const first = isOutdated ? between(random, 0, workers) : 0;
  const length = isOutdated ? between(random, 1, workers + 1) : workers - lateWorkers;
  const expected = Array.from({ length }, (_, index) => `http://w${first + index}`);
  return {
    nodeId: "controller",
    cluster: "simulation",
    partitions,
    replicas,
    writeQuorum,
    workers: expected,
    heartbeatTimeoutMs: calls.heartbeatTimeoutMs,
    checkIntervalMs: calls.checkIntervalMs,
    rebalancePartitions: movesAtOnce,
  };
}
