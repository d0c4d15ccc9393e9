/** Adapts the controller to the service interface that the HTTP routes use. */

import { refusal } from "#base/errors.ts";
import { formatDuration } from "#base/text/duration.ts";
import type {
  ControllerStatus,
  EventView,
  MoveView,
  PartitionView,
  WorkerView,
} from "../contracts/api/status.ts";
import type {
  ControllerCounters,
  ControllerService,
} from "../contracts/interfaces/controller-service.ts";
import type { Readiness } from "../contracts/interfaces/service.ts";
import type { Heartbeat, HeartbeatAnswer } from "../contracts/protocol/heartbeat.ts";
import { partitionIn } from "../contracts/protocol/placement.ts";
import { type ClusterState, sinceMsOf } from "./cluster-state.ts";
import type { Controller } from "./controller.ts";
import { adviceOn, partitionStatus, workerStatus } from "./partition-status.ts";

export class ControllerView implements ControllerService {
  readonly nodeId: string;
  readonly #controller: Controller;

  constructor(controller: Controller) {
    this.#controller = controller;
    this.nodeId = controller.settings.nodeId;
  }

  heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer> {
    return this.#controller.heartbeat(heartbeat);
  }

  presence(): boolean {
    return false;
  }

  election(): undefined {
    return undefined;
  }

  async whenStored<T>(read: () => T | Promise<T>): Promise<T> {
    return read();
  }

  status(): ControllerStatus {
    const { state, uptimeMs, refusals, events, featureLevel, featureLevelMax } = this.#controller;
    const workers = this.workers();
    const partitions = this.partitions();
    return {
      node: this.nodeId,
      role: "controller",
      cluster: state?.identity ?? null,
      mapVersion: this.mapVersion(),
      uptimeMs: Math.round(uptimeMs),
      workers,
      partitions,
      moving: state === undefined ? [] : this.#moving(state),
      refused: refusals.all,
      events,
      problem: this.problem() ?? null,
      advice: adviceOn(partitions, workers) ?? null,
      upgraded: featureLevel >= featureLevelMax,
      featureLevel,
      featureLevelMax,
      upgradeWaitsFor: this.#controller.upgradeWaitsFor,
    };
  }

  workers(): readonly WorkerView[] {
    const { state, nowMs } = this.#controller;
    return state?.workers.map((worker) => workerStatus(state, worker, nowMs)) ?? [];
  }

  partitionOf(key: string): PartitionView {
    const { state } = this.#controller;
    const number = state === undefined ? 0 : partitionIn(state.identity, key);
    const partition = state?.partitions[number];
    if (state === undefined || partition === undefined) {
      throw refusal(
        "recovering",
        "No worker has registered yet, so no partition is assigned; start the workers.",
      );
    }
    const status = partitionStatus(state, partition);
    if (status.primary === null) {
      throw refusal(
        "recovering",
        `Partition ${number} has no replicas yet, because the first placement is waiting ` +
          "for more workers; start them.",
        { partition: number },
      );
    }
    return status;
  }

  partitions(): readonly PartitionView[] {
    const { state } = this.#controller;
    return state?.partitions.map((partition) => partitionStatus(state, partition)) ?? [];
  }

  mapVersion(): number {
    return this.#controller.state?.mapVersion ?? 0;
  }

  events(after: number): readonly EventView[] {
    return this.#controller.events.filter(({ number }) => number > after);
  }

  async drain(id: string, draining: boolean): Promise<WorkerView> {
    await this.#controller.drain(id, draining);
    return this.workers().find((worker) => worker.id === id) as WorkerView;
  }

  addressOf(worker: string): string | undefined {
    return this.#controller.state?.byId.get(worker)?.record.address;
  }

  problem(): string | undefined {
    return this.#controller.problem;
  }

  readiness(): Readiness {
    const problem = this.problem();
    if (problem !== undefined) {
      const error = this.#controller.failure === undefined ? "unsafe" : "storage_failed";
      return { ready: false, reason: problem, error };
    }
    const { uptimeMs, settings } = this.#controller;
    return readinessAfter(uptimeMs, settings.heartbeatTimeoutMs);
  }

  uptimeMs(): number {
    return this.#controller.uptimeMs;
  }

  counters(): ControllerCounters {
    return this.#controller.counters;
  }

  #moving(state: ClusterState): readonly MoveView[] {
    return [...state.learning].flatMap((partition) => {
      const learners = state.partitions[partition]?.assignment?.learners ?? [];
      return learners.map(({ worker }) => {
        const since = this.#controller.timeOf(sinceMsOf(state, partition, worker));
        return { partition, worker, since };
      });
    });
  }
}

/** The readiness of a controller that has no problem. */
export function readinessAfter(uptimeMs: number, heartbeatTimeoutMs: number): Readiness {
  if (uptimeMs < heartbeatTimeoutMs) {
    const elapsed = formatDuration(Math.round(uptimeMs));
    const whole = formatDuration(heartbeatTimeoutMs);
    return {
      ready: false,
      reason:
        `The controller is still collecting heartbeats after its start (${elapsed} of ` +
        `${whole}).`,
      error: "recovering",
    };
  }
  return { ready: true };
}
