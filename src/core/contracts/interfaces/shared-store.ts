/**
 * The interface of a store that several controllers share, such as etcd. One controller at a time
 * holds the leadership, and only its commits succeed. Every method rejects with a StorageError
 * that says what to do.
 */

import type { ControllerName } from "../api/status.ts";
import type { ClusterIdentity } from "../protocol/assignment.ts";
import type { RecordChange, StoredRecord } from "./controller-store.ts";

/** The controller that holds the leadership. */
export interface LeaderRecord extends ControllerName {
  /** Identifies the controller's process. */
  readonly instance: string;
  /** Counts this process's attempts to become leader, which gives each term a distinct record. */
  readonly attempt: number;
}

export interface Standby extends ControllerName {
  readonly featureLevelMax: number;
}

export interface SharedStore {
  /** The `host:port` of each server, for messages. */
  readonly endpoints: readonly string[];
  /** Reads the current leader and a summary of the stored data. The read is linearizable. */
  observe(): Promise<Observation>;
  /** Lists this controller among the standbys for another `leaseMs`. */
  standBy(controller: Standby, leaseMs: number): Promise<void>;
  close(): void;
}

export interface Observation {
  readonly leader: LeaderRecord | undefined;
  /** The standby controllers. The list may include one that has just become the leader. */
  readonly standbys: readonly Standby[];
  /** The identity of the stored cluster. Undefined if the store is empty. */
  readonly cluster: ClusterIdentity | undefined;
  /** The store's version, which rises with each commit. It is 0 if the store is empty. */
  readonly version: number;
  /**
   * Takes the leadership, even from a current leader. Resolves to undefined if the store has
   * changed since this observation.
   */
  acquire(leader: LeaderRecord, leaseMs: number): Promise<ControllerLeadership | undefined>;
}

export interface ControllerLeadership {
  /** How long the leadership lasts after it was acquired or renewed. */
  readonly leaseMs: number;
  /** The store's version after the last commit that is known to have succeeded. */
  readonly version: number;
  /** Returns all records in no particular order. Call it once, before the first commit. */
  load(): Promise<StoredRecord[]>;
  /**
   * Stores the changes atomically, if this controller is still the leader. Call it for one commit
   * at a time. After a rejection the outcome is unknown, and this leadership must not be used
   * again.
   */
  commit(changes: readonly RecordChange[]): Promise<void>;
  /** Extends the lease. Resolves to false if it has already expired. */
  renew(): Promise<boolean>;
  /** Lets another controller lead without waiting for the lease to expire. */
  release(): Promise<void>;
}

/** A controller's own data directory, which holds or once held a cluster. */
export interface FormerStore {
  /** The directory's path, for messages. */
  readonly directory: string;
  readonly records: readonly StoredRecord[];
  /** Stores the changes durably. Throws StorageError. */
  commit(changes: readonly RecordChange[]): void;
}
