/** The service of a controller that shares its store with others, and leads only at times. */

import { KvError, refusal } from "#base/errors.ts";
import type {
  ControllerStatus,
  ElectionStatus,
  EventView,
  PartitionView,
  WorkerView,
} from "../../contracts/api/status.ts";
import type {
  ControllerCounters,
  ControllerService,
} from "../../contracts/interfaces/controller-service.ts";
import type { Readiness } from "../../contracts/interfaces/service.ts";
import type { Heartbeat, HeartbeatAnswer, Presence } from "../../contracts/protocol/heartbeat.ts";
import { readinessAfter } from "../service.ts";
import { Election, type ElectionParts } from "./election.ts";
import { Presences } from "./presences.ts";
import type { Term } from "./term.ts";

export class ElectedController implements ControllerService {
  readonly nodeId: string;
  readonly #parts: Omit<ElectionParts, "onElected">;
  readonly #election: Readonly<Election>;
  readonly #presences = new Presences();
  readonly #startedMs: number;

  /** Throws ClusterSettingError if the settings conflict with the cluster in the data directory. */
  constructor(parts: Omit<ElectionParts, "onElected">) {
    this.nodeId = parts.settings.nodeId;
    this.#parts = parts;
    this.#startedMs = parts.clock.nowMs();
    this.#election = new Election({
      ...parts,
      onElected: ({ controller: { state } }) => state && this.#presences.applyTo(state),
    });
  }

  start(): Promise<void> {
    return this.#election.start();
  }

  stop(): Promise<void> {
    return this.#election.stop();
  }

  /** The cluster's ID. Undefined on a standby. */
  get clusterId(): string | undefined {
    return this.#election.term?.controller.state?.identity.id;
  }

  election(): ElectionStatus {
    const { term, other, problem } = this.#election;
    const { address, store } = this.#parts;
    return {
      leads: term !== undefined,
      leader: term === undefined ? (other ?? null) : { id: this.nodeId, address },
      etcd: { endpoints: store.endpoints, problem: problem ?? null },
    };
  }

  async whenStored<T>(read: () => T | Promise<T>): Promise<T> {
    const term = this.#term();
    try {
      return await read();
    } catch (error) {
      if (error instanceof KvError && error.code === "stopping") throw this.#unavailable();
      // `unsafe` means that a worker has a newer map. A leader that was replaced without knowing it
      // would see the same, so confirm the leadership before reporting that the store is outdated.
      if (error instanceof KvError && error.code === "unsafe") term.confirm();
      throw error;
    } finally {
      await term.stored.catch(() => Promise.reject(this.#lostLead()));
    }
  }

  heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer> {
    return this.whenStored(() => this.#term().view.heartbeat(heartbeat));
  }

  presence(presence: Presence): boolean {
    const { term } = this.#election;
    this.#presences.note(presence, this.#parts.clock.nowMs(), term?.controller.state);
    return term !== undefined;
  }

  heardWorkers(): readonly Presence[] {
    return this.#presences.workers;
  }

  /** The addresses of the workers and the other controllers, as far as this one knows them. */
  addresses(): string[] {
    const { term, other, standbys } = this.#election;
    const workers = term?.controller.state?.workers.map(({ record }) => record) ?? [];
    const all = [...workers, ...this.heardWorkers(), ...standbys, ...(other ? [other] : [])];
    return all.map(({ address }) => address);
  }

  drain(worker: string, draining: boolean): Promise<WorkerView> {
    return this.whenStored(() => this.#term().view.drain(worker, draining));
  }

  status(): ControllerStatus {
    const status = this.#term().view.status();
    const problem = this.problem() ?? null;
    const standbys = this.#election.standbys.map(({ id, address }) => ({ id, address }));
    const election = { ...this.election(), standbys };
    return { ...status, uptimeMs: Math.round(this.uptimeMs()), problem, election };
  }

  workers(): readonly WorkerView[] {
    return this.#election.term?.view.workers() ?? [];
  }

  partitionOf(key: string): PartitionView {
    return this.#term().view.partitionOf(key);
  }

  partitions(): readonly PartitionView[] {
    return this.#election.term?.view.partitions() ?? [];
  }

  mapVersion(): number {
    return this.#term().view.mapVersion();
  }

  events(after: number): readonly EventView[] {
    return this.#term().view.events(after);
  }

  addressOf(worker: string): string | undefined {
    return this.#term().view.addressOf(worker);
  }

  problem(): string | undefined {
    return this.#election.problem ?? this.#election.term?.view.problem();
  }

  /**
   * A standby counts as ready, because it forwards to the leader. It stays ready as it takes over.
   */
  readiness(): Readiness {
    const { term, other, problem } = this.#election;
    if (problem !== undefined || (term === undefined && other === undefined)) {
      const { code: error, message: reason } = this.#unavailable();
      return { ready: false, reason, error };
    }
    const behind = term?.view.problem();
    if (behind !== undefined) return { ready: false, reason: behind, error: "unsafe" };
    return readinessAfter(this.uptimeMs(), this.#parts.settings.heartbeatTimeoutMs);
  }

  counters(): ControllerCounters {
    return this.#election.counters;
  }

  uptimeMs(): number {
    return this.#parts.clock.nowMs() - this.#startedMs;
  }

  #term(): Readonly<Term> {
    const { term } = this.#election;
    if (term === undefined) throw this.#unavailable();
    return term;
  }

  #unavailable(): KvError {
    const { problem } = this.#election;
    return refusal(
      "controller_unavailable",
      problem === undefined
        ? "The controllers are electing a leader; try again in a few seconds."
        : `The controller can't make decisions: ${problem}`,
    );
  }

  #lostLead(): KvError {
    return new KvError({
      code: "controller_unavailable",
      message: "The controller lost the lead while it stored a decision; send the request again.",
      outcome: "indeterminate",
    });
  }
}
