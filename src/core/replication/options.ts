/** The settings of a node, and what it passes to each of its groups. */

import type { Clock } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import type { Random } from "#base/random.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { CreateEngine } from "../contracts/interfaces/engine.ts";
import type { ReadLevel } from "../contracts/interfaces/service.ts";
import type { CreateFile, Storage, StoredGroup } from "../contracts/interfaces/storage.ts";
import type { Assignment } from "../contracts/protocol/assignment.ts";
import type { DiskStatus } from "../contracts/protocol/disk.ts";
import type { StoredQuorumSetting } from "../contracts/protocol/group-record.ts";
import type { HelloMessage } from "../contracts/protocol/messages.ts";
import type { Build } from "../contracts/protocol/replica-state.ts";
import type { Entry } from "../entries/formats/entry.ts";
import type { Builds } from "../links/builds.ts";
import type { LinkPool } from "../links/link-pool.ts";
import type { CatchUpThrottle } from "./resources/catch-up-throttle.ts";
import type { DiskMonitor } from "./resources/disk-monitor.ts";
import type { Images } from "./resources/images.ts";
import type { Journal } from "./resources/journal.ts";
import type { Memory, MemorySettings } from "./resources/memory.ts";
import type { TombstoneSettings } from "./tombstone-limits.ts";

export interface GroupSettings extends TombstoneSettings {
  /** The URL at which other nodes reach this one. */
  readonly address: string;
  /** The URLs of all members in slot order. Used to tell the node that members have moved. */
  readonly members: readonly string[] | undefined;
  /** Whether this node asks the leader to add it to the group if it is not a member. */
  readonly autoJoin: boolean;
  /** Whether the nodes use TLS, in which case suggested commands must use HTTPS. */
  readonly overTls?: boolean;
  /** How long a write or a linearizable read may wait. */
  readonly replicationTimeoutMs: number;
  /** How long a request may wait for a leader and be retried; `replicationTimeoutMs` if unset. */
  readonly requestTimeoutMs: number | undefined;
  /**
   * How long a follower waits without a leader before it campaigns; undefined if automatic failover
   * is off.
   */
  readonly failoverMs: number | undefined;
  /** With automatic failover, the healthy voter with the highest priority leads. */
  readonly leaderPriority: number;
  /** How many bytes may be in flight to one follower before replication to it pauses. */
  readonly linkQueueBytes: number;
  /** How many bytes of writes may be pending before new ones are rejected. */
  readonly pendingBytes: number;
  /** Whether a node without peers answers reads while its disk fails; see leader/DESIGN.md. */
  readonly readsOnFailedDisk?: boolean;
  /** Whether keys expire by the wall clock while the node has no peer. */
  readonly unixClock?: boolean;
  /** Overrides THRIFT_AFTER_TURNS for the simulator, whose bursts of load are short. */
  readonly thriftAfterTurns?: number;
  /** Overrides all sizes of a catch-up for the simulator, whose states are tiny. */
  readonly catchUpBytes?: number | undefined;
  /** Lets a catch-up always fit in memory, even if it exceeds `catchUpBytes`. */
  readonly catchUpFits?: boolean | undefined;
  /**
   * Overrides BULK_ENTRIES for the simulator. A follower that lacks at least this many entries is
   * offered a snapshot. 0 also drops the condition that it must lack a minimum share of the data.
   */
  readonly bulkEntries?: number | undefined;
}

export interface NodeSettings extends GroupSettings, MemorySettings, LabSettings {
  readonly nodeId: string;
  readonly cluster: string;
  /**
   * A `leader` bootstraps the group if it does not exist yet; after that, the group's state
   * determines who leads. A `worker` hosts the groups that a controller assigns to it.
   */
  readonly role: "leader" | "follower" | "worker";
  /** The followers' URLs. Ignored on a follower. */
  readonly followers: readonly string[];
  /** The write quorum of a new group. In an existing group, see node/quorum-setting.ts. */
  readonly writeQuorum: number;
  /** Whether `writeQuorum` is the default, which follows the number of voters. */
  readonly defaultQuorum: boolean | undefined;
  /** The level of reads that do not specify one; see `KvService.readLevel`. */
  readonly readLevel: ReadLevel | undefined;
  /**
   * A node combines forwarded writes into one request to the leader only after writes of the same
   * script or command have been fast for this long. Slow writes, if combined, would block the
   * leader for their total time. The simulator shortens this period.
   */
  readonly shareAfterMs?: number;
  /** Replaces FEATURE_LEVEL_MAX in tests. */
  readonly featureLevelMax?: number | undefined;
  /** A worker's total rate limit for catching up learners. A group has none. */
  readonly rebalanceBytesPerSecond?: number;
}

/** Settings that can be changed at run time. */
export interface LabSettings {
  minDelayMs: number;
  maxDelayMs: number;
}

/** What a process injects into its node, and the node passes on to each group. */
export interface Environment {
  readonly clock: ProcessClock;
  readonly random: Random;
  readonly logger: Logger;
  /** Identifies the binary. Without a build, the node neither sends nor accepts memory images. */
  readonly build?: Build | undefined;
  /** Creates the files in which the node saves writes that the group has lost. */
  readonly createFile?: CreateFile | undefined;
  /** Lists the paths of those files, including the ones of earlier processes. */
  readonly savedFiles?: (() => string[]) | undefined;
  /** Creates the engine that runs client requests, each time this node becomes leader. */
  readonly createEngine: CreateEngine;
  /** Replaces the timer of the simulated delay, so that the playground can hold single writes. */
  readonly createDelayLine?: CreateDelayLine | undefined;
}

/** A write that waits for its simulated delay to the follower with this index. */
export interface DelayedWrite {
  readonly lane: { readonly follower: number };
  /** One entry, or all entries of a batch. */
  readonly entries: readonly Entry[];
}

/** Without `flush`, the writes stay held through a handover. */
export type CreateDelayLine = <Write extends DelayedWrite>(
  deliver: (due: Write[]) => void,
) => { hold(deadlineMs: number, write: Write): void; flush?(): void; clear(): void };

export interface GroupOptions extends GroupSettings, Environment {
  readonly group: number;
  /**
   * The clock for request timeouts. It outlives the group, because requests still need an answer.
   */
  readonly requestClock: Clock;
  /** The number that the controller gave this replica (AssignedReplica); 0 without a controller. */
  readonly copy: number;
  /** Set if this node bootstraps the group. `members` lists all URLs, this node's first. */
  readonly bootstrap:
    | {
        readonly members: readonly string[];
        readonly writeQuorum: number;
        readonly defaultQuorum?: boolean | undefined;
      }
    | undefined;
  /** What an empty node records of its WRITE_QUORUM. Undefined on a worker. */
  readonly quorumSetting?: StoredQuorumSetting | undefined;
  readonly stored: StoredGroup | undefined;
  /** The stored data of this group belongs to an older replica number and must be discarded. */
  readonly discards?: boolean;
  /** Whether stored data survives a restart. */
  readonly durable: boolean;
  readonly lab: LabSettings;
  readonly hello: HelloMessage;
  readonly builds: Builds;
  readonly pool: LinkPool;
  /** The rate limit for catching up learners. */
  readonly throttle: CatchUpThrottle;
  readonly images: Images;
  readonly memory: Memory;
  /** How many replicas share the process. */
  replicaCount(): number;
  /** Called when this node becomes or stops being leader, and when a follower syncs or is lost. */
  changed(): void;
  /** Called when this node starts to follow a leader. */
  followed(): void;
  /** Called when this removed node has dropped its data to join its group again. */
  returned(): void;
  readonly journal: Journal;
  readonly storage: Pick<Storage, "staged" | "files">;
  readonly disk: DiskMonitor;
  /** Returns the disk status of the node at this address, if that node has reported one. */
  dialerDisk(address: string): DiskStatus | undefined;
}

/** The controller's assignment for a group, as known to one worker. */
export interface GroupAssignment {
  readonly assignment: Assignment;
  /** How many followers must acknowledge a write. */
  readonly writeQuorum: number;
  /** Distinguishes this group from another with the same members. */
  readonly groupId: string;
}

export function requestTimeoutOf(
  settings: Pick<GroupSettings, "requestTimeoutMs" | "replicationTimeoutMs">,
): number {
  return settings.requestTimeoutMs ?? settings.replicationTimeoutMs;
}
