/**
 * The interface between a controller and its HTTP API. Methods throw a KvError for any failure that
 * a client can cause. On a controller that does not lead, those that need the cluster's state throw
 * `controller_unavailable`.
 */

import type {
  ControllerStatus,
  ElectionStatus,
  EventView,
  PartitionView,
  WorkerView,
} from "../api/status.ts";
import type { Heartbeat, HeartbeatAnswer, Presence } from "../protocol/heartbeat.ts";
import type { Readiness } from "./service.ts";

/** The outcomes of a heartbeat: `taken` if it was accepted, or else an error code. */
export const HEARTBEAT_OUTCOMES = [
  "taken",
  "invalid_request",
  "not_member",
  "id_taken",
  "unsafe",
  "storage_failed",
  "stopping",
] as const;

/** Totals since the controller started. */
export class ControllerCounters {
  /** Heartbeats by outcome. */
  readonly heartbeats: Record<string, number> = {};
  /** Events by type. */
  readonly events: Record<string, number> = {};
  /** Partition assignments made. */
  assignments = 0;
  /** Transactions that were stored. */
  commits = 0;
  /** Transactions that could not be stored. */
  failures = 0;
}

export interface ControllerService {
  readonly nodeId: string;
  /** Rejects with `invalid_request`, `not_member`, `id_taken`, `unsafe` or `storage_failed`. */
  heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer>;
  /** Notes that the worker is up. Returns whether this controller holds the lead in etcd. */
  presence(presence: Presence): boolean;
  /** The workers that have contacted this controller. It knows them even without etcd. */
  heardWorkers?(): readonly Presence[];
  /** Undefined with the embedded store, whose only controller always leads. */
  election(): ElectionStatus | undefined;
  /** Returns the result of `read` once every decision that it may reveal is stored. */
  whenStored<T>(read: () => T | Promise<T>): Promise<T>;
  status(): ControllerStatus;
  workers(): readonly WorkerView[];
  /** Returns the key's partition. Throws `recovering` until the first worker registers. */
  partitionOf(key: string): PartitionView;
  partitions(): readonly PartitionView[];
  mapVersion(): number;
  /** Returns the events with a higher number than `after`, oldest first. */
  events(after: number): readonly EventView[];
  /** Starts or cancels draining a worker, and resolves once stored. May reject with `not_found`. */
  drain(worker: string, draining: boolean): Promise<WorkerView>;
  /** Returns undefined if no worker with this ID has registered. */
  addressOf(worker: string): string | undefined;
  /** Explains why the controller currently can't store decisions, if that is the case. */
  problem(): string | undefined;
  uptimeMs(): number;
  readiness(): Readiness;
  counters(): Readonly<ControllerCounters>;
}
