/** A worker of the simulated cluster. */

import type { WorkerSettings } from "#core/worker/worker.ts";
import { ClusterMachine, type WorkerProgram } from "#playground/simulation/cluster-machine.ts";
import { PLAIN_SETTINGS } from "#playground/simulation/plain-settings.ts";
import { createTraceLogger } from "#playground/simulation/trace-logger.ts";
import { DiskWithFiles } from "../../bulk/disk-with-files.ts";
import { LeftTimers } from "../../invariants/left-timers.ts";
import type { InspectedDisk } from "../../world/inspected-disk.ts";
import { exit } from "../../world/node-machine.ts";
import { DroppedReplicas } from "../invariants/dropped-replicas.ts";
import type { ClusterParameters } from "../parameters.ts";
import { createCallee, createForwardPort } from "./forward-port.ts";
import type { Surroundings, WorkerProcess } from "./surroundings.ts";

/** How long a stopping worker waits for its handovers, and then for its pending writes. */
const LEAVE_MS = 3_000;
const LAST_REPLIES_MS = 500;

export class WorkerMachine extends ClusterMachine<WorkerProcess> {
  readonly dropped: DroppedReplicas;
  /** Whether it has been started at least once, and so belongs to the cluster. */
  added = false;
  declare disk: InspectedDisk | undefined;
  leaving = false;
  readonly #world: Surroundings;
  readonly #timers: LeftTimers;

  constructor(world: Surroundings, slot: number) {
    super(world, slot, `w${slot}`);
    this.#world = world;
    this.#timers = new LeftTimers(world);
    this.dropped = new DroppedReplicas(this.id, world.parameters.partitions);
  }

  /** The number of the synced replica of this partition that the worker has, if any. */
  remembers(partition: number): number | undefined {
    if (this.disk !== undefined || this.process === undefined) {
      return this.disk?.recordOf(partition)?.copy;
    }
    const group = this.process.worker.node.groups.get(partition);
    return group === undefined || group.empty ? undefined : group.record.copy;
  }

  override start(): void {
    super.start();
    if (this.process) this.#timers.watchGroups(this.process, this.process.worker.node);
  }

  leave(): void {
    const { process } = this;
    if (process === undefined || this.leaving) {
      return;
    }
    const { worker, callee, gate } = process;
    this.leaving = true;
    this.world.trace?.log(`${process.name} is shutting down`);
    const end = async () => {
      await worker.leave(LEAVE_MS);
      await worker.drain(LEAVE_MS);
      worker.stop();
      await callee.stop(LAST_REPLIES_MS);
      this.world.clock.endOfTurn(() => exit(this, process, worker.node, this.#timers));
    };
    gate.run(() => void end());
  }

  protected programOf(process: WorkerProcess): WorkerProgram {
    const world = this.#world;
    Object.assign(process, { machine: this });
    this.added = true;
    const featureLevelMax = world.upgrades.levelMaxAt(this.slot);
    return {
      clock: this.#timers.countFor(process),
      build: world.bulk.starting(this, process),
      settings: { ...settingsOf(this, world.parameters), featureLevelMax },
      heartbeatCallTimeoutMs: world.parameters.calls.heartbeatCallTimeoutMs,
      logger: {
        ...createTraceLogger(world.trace, process.name),
        debug: (event, fields) => world.bulk.logged(event, this, Number(fields?.partition)),
      },
      createEngine: (leader) => {
        if (leader.partition === 0) world.forgotten.elected(leader.epoch, this);
        world.observe(leader);
        return world.forwarded.observe(world.collections.createEngine(leader, process.gate));
      },
      forward: (node) => createForwardPort(world, process, node),
      createCallee: () => createCallee(world, process),
    };
  }

  protected override createDisk(): DiskWithFiles {
    return new DiskWithFiles();
  }

  protected override started(process: WorkerProcess): void {
    super.started(process);
    this.leaving = false;
  }

  protected override died(process: WorkerProcess): void {
    super.died(process);
    this.#world.bulk.died(this, process);
    this.#world.died(this);
  }
}

function settingsOf(machine: WorkerMachine, parameters: ClusterParameters): WorkerSettings {
  const { partitions, replicas, writeQuorum, replicationTimeoutMs } = parameters;
  const { linkQueueBytes, pendingBytes, calls } = parameters;
  return {
    ...PLAIN_SETTINGS,
    nodeId: machine.id,
    address: machine.address,
    cluster: "simulation",
    controller: "http://controller",
    partitions,
    replicas,
    writeQuorum,
    minDelayMs: 0,
    maxDelayMs: 0,
    replicationTimeoutMs,
    linkQueueBytes,
    pendingBytes,
    ...parameters.limits,
    tombstoneMaxAgeMs: parameters.limits.tombstoneMaxAgeMs ?? PLAIN_SETTINGS.tombstoneMaxAgeMs,
    shareAfterMs: parameters.forwarded.shareAfterMs,
    heartbeatIntervalMs: calls.heartbeatIntervalMs,
    rebalanceBytesPerSecond: parameters.rebalanceBytesPerSecond,
  };
}
