/** What a leader is given: what it takes over, the replica that it belongs to, and its settings. */
import type { GroupIdentity, IncarnationRecord } from "../../api/group-record.ts";
import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { QuorumState } from "../../entries/quorum-entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { PeerLinks } from "../links/peer-links.ts";
import type { Pace } from "../pace.ts";
import type { Leader } from "./leader.ts";
import type { QuorumRace } from "./quorum-race.ts";

/** What a takeover, or the founding of a group, hands to its leader. */
export interface Leadership {
  readonly epoch: number;
  readonly identity: GroupIdentity;
  readonly slot: number;
  /** The id of this node's own memory. */
  readonly incarnation: string;
  /** The slots of all members. */
  readonly members: readonly number[];
  /** The copy number of each member's replica, by slot; empty where nobody appoints. */
  readonly copies: ReadonlyMap<number, number>;
  readonly replica: Replica;
  /** The last sequence that the group has used. */
  readonly sequence: number;
  /** How many of the last sequences are not committed, used or not. */
  readonly inherited: number;
  readonly quorum: QuorumState;
  /** See GroupRecord. */
  readonly forcedEpoch: number;
  /** This node has founded the group in this epoch. */
  readonly bootstrapped: boolean;
}

/** What a leader needs of the replica that it belongs to. */
export interface LeaderHost {
  /** Has `takeChange` and `persisted` called at the end of this turn. */
  schedule(): void;
  /** As `schedule`, and the turn goes on for a moment if more is gathered. */
  gather(): void;
  /** Resolves when all that this turn has brought is stored. */
  stored(): Promise<void>;
  readonly incarnationRecords: readonly IncarnationRecord[];
  /** Keeps a note with the next transaction and calls back when that is done. */
  recordIncarnation(incarnationRecord: IncarnationRecord, kept: () => void): void;
  /** The group's time in ms, as far as this node knows. */
  clockMs(): number;
  /** Hears it from the group's facts; where they do not know it, this is the time. */
  syncClock(first: number): void;
  /** Tells people that acknowledged writes may be lost. */
  possibleLoss(sentence: string): void;
  /** The member in this slot holds the data of another group. */
  foundForeignData(slot: number): void;
  /** More writes are committed. */
  committed(): void;
  /** One more follower is synced, or one less. */
  changed(): void;
  /** Why the disk takes nothing at the moment, if that is so. */
  readonly storageFailure: Error | undefined;
}

/** What can be turned while the node runs. */
export interface LabSettings {
  minDelayMs: number;
  maxDelayMs: number;
}

export interface GroupLeaderOptions {
  readonly group: number;
  readonly links: PeerLinks;
  readonly lab: LabSettings;
  /** How long a write or a linearizable read may wait. */
  readonly replicationTimeoutMs: number;
  /** How many bytes may be under way to one follower before it is sent nothing new. */
  readonly linkQueueBytes: number;
  /** In the place of THRIFT_AFTER_TURNS, for the simulator, whose loads are short. */
  readonly thriftAfterTurns?: number;
  /** How many bytes of writes may wait before new ones are refused. */
  readonly pendingBytes: number;
  /** How fast this node brings learners up to date. */
  readonly pace: Pace;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly host: LeaderHost;
  /** Called when a follower has promised this higher epoch: the leadership is over. */
  fenced(promised: number): void;
}

/** What every part of a leader works with. */
export interface LeaderParts extends GroupLeaderOptions {
  readonly leadership: Leadership;
  readonly leader: Leader<QuorumRace>;
}
