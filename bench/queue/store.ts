/** What the failover experiment needs from a replicated store. */
import type { DelayingProxy } from "../cluster/delaying-proxy.ts";

export type Fault = "kill" | "freeze";

export const SENTINEL_NAME = "mymaster";
/** A freeze lasts for this many times `timeoutMs`, and at least until there is a new leader. */
export const FREEZE_TIMEOUTS = 3;

export interface StoreOptions {
  /** An empty directory for configuration files. */
  readonly directory: string;
  readonly logDirectory: string;
  /** How long the leader must be silent to count as failed. */
  readonly timeoutMs: number;
  /** Delays replication; by default, the nodes connect directly. */
  readonly proxy?: DelayingProxy | undefined;
}

/** Where clients connect: to one node, or to Sentinels if there is a `sentinelName`. */
export interface Endpoint {
  readonly host: string;
  readonly ports: readonly number[];
  readonly sentinelName?: string;
}

export interface Store extends AsyncDisposable {
  readonly description: string;
  readonly endpoint: Endpoint;
  /** Resolves when the store is ready for the next fault. No jobs are added meanwhile. */
  prepare(): Promise<void>;
  /**
   * Kills or freezes the leader, waits for its successor, and restarts the node without its data or
   * resumes it. Resolves when all nodes replicate again, with the `performance.now()` of the fault.
   */
  failOver(fault: Fault): Promise<number>;
}
