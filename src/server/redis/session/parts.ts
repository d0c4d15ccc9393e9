/** The dependencies of a node's Redis port. */

import type { Cancel } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import type { Budgets } from "#base/memory/budgets.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { ReadStalls } from "#core/contracts/api/status.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import type { KvService, WriteMeter } from "#core/contracts/interfaces/service.ts";
import type { SlowLog } from "#core/contracts/requests/slow-log.ts";
import type { ReplicaSettings, SecuritySettings } from "../../config/settings.ts";
import type { Access } from "../../security/access.ts";
import type { Discovery } from "../discovery/discovery.ts";
import type { Libraries } from "../functions/libraries.ts";
import type { Channels } from "../pubsub/channels.ts";
import type { Notifier } from "../pubsub/notifier.ts";
import type { Args } from "../resp/parser.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Tracking } from "../tracking/tracking.ts";
import type { Counts } from "./counts.ts";
import type { Cursors } from "./cursors.ts";
import type { HolderCounts } from "./holder-counts.ts";
import type { RdbSource } from "./rdb-source.ts";
import type { RdbTransfers } from "./rdb-transfers.ts";

export interface LoadingState {
  readonly isMember: boolean;
  /** The fields of INFO persistence. */
  info(): Readonly<Record<string, string | number>>;
}

export interface Gauges {
  /** The Unix time at which the process started. */
  readonly startedAtSeconds: number;
  /** How often the node has stored or deleted a client's key since the process started. */
  changedKeys(): number;
  /** The memory of the keys and their indexes. */
  dataBytes(): number;
  /** The highest estimate of the process's memory so far. */
  peakBytes(): number;
  hasStorageFailed(): boolean;
}

/** The parameters of a node on which CONFIG SET can change them. Names are in lower case. */
export interface Configuration {
  /** The current values, which CONFIG GET reports instead of those that the node started with. */
  readonly parameters: Readonly<Record<string, string | number>>;
  has(name: string): boolean;
  /**
   * Whether the parameter's value is plain text, so that values are equal only if spelled alike.
   */
  isText(name: string): boolean;
  /** Whether the parameter is unset, and even setting it to its current value has an effect. */
  isImplied(name: string): boolean;
  /** Checks a new value, and returns a function that applies it and can't fail. */
  prepare(name: string, value: string, refuse: (reason: string) => never): () => void;
}

/** What a leader needs to run Redis commands, even if it has no Redis port. */
export interface LeaderCommandParts {
  /** Accepts any key, and forwards the request if another node is the leader. */
  readonly service: KvService;
  readonly peers: Peers;
  readonly scripts: Scripts;
  readonly cursors: Cursors;
  readonly libraries: Libraries;
  readonly channels: Channels;
  readonly notifier: Notifier;
  readonly tracking: Tracking;
  readonly discovery: Discovery;
  readonly counts: Counts;
  readonly gauges: Gauges;
  readonly transfers: RdbTransfers;
  readonly holderCounts: HolderCounts;
  readonly stalls: ReadStalls;
  readonly clock: ProcessClock;
  readonly logger: Logger;
  /** The executable's version. */
  readonly version: string;
  readonly port: number;
  readonly credentials: SecuritySettings["credentials"];
  readonly redisParameters: ReplicaSettings["redisParameters"];
  /** Converts the memory of the process to what `maxmemory` and `used_memory` count. */
  reportedBytes(processBytes: number): number;
  /** Tells whether DISABLED_COMMANDS has a command. Undefined unless that setting is set. */
  readonly isDisabled: ((args: Args) => boolean) | undefined;
  readonly maxValueBytes: number;
  /** CONFIG SET may change these limits. With 0 seconds, an idle connection stays open. */
  readonly clientLimits: { connectionsMax: number; idleSeconds: number };
  readonly budgets: Budgets;
  readonly durable: boolean;
  /**
   * Set on a `kvnode redis-server` that was started without peers. Such a node may reply to a write
   * before syncing it to disk.
   */
  readonly syncs?: LocalSyncs | undefined;
  /** The fields of INFO that describe Redis's files, if the node writes those. */
  readonly persistence?: (() => Readonly<Record<string, string | number>>) | undefined;
  /** Called after FLUSHALL. Outside MULTI, the reply waits for it. */
  readonly flushedAll?: (() => Promise<void>) | undefined;
  /** Set while the node loads its data. The other parts then belong to an empty stand-in node. */
  readonly loading?: LoadingState | undefined;
  /** How long a command may wait for the group to become ready. */
  readonly requestTimeoutMs: number;
}

export interface RedisParts extends LeaderCommandParts {
  readonly rdbSource: RdbSource;
  readonly meter: WriteMeter;
  readonly slowLog: SlowLog;
  /** Undefined if access control is off. */
  readonly access: Pick<Access, "tokens" | "authFailures"> | undefined;
  readonly maxMemoryBytes: number;
  readonly configuration?: (() => Configuration | undefined) | undefined;
  /** Called with the size of each read and large reply, and minus that of each freed value. */
  madeGarbage(bytes: number): void;
}

export interface LocalSyncs {
  /** The sequence number of the last write that was stored. */
  readonly sequence: number;
  /** Whether the stored writes up to this one are durable. */
  has(sequence: number): boolean;
  /** Starts syncing the stored writes to disk now, instead of at the next once-per-second sync. */
  request(): void;
  /** Calls back whenever the answer of `has` may have changed. */
  watch(changed: () => void): Cancel;
}
