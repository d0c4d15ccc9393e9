/** A leader's inputs: its initial state, the group that hosts it, and its settings. */

import type { CreateEngine } from "../../api/engine.ts";
import type { GroupIdentity, IncarnationRecord, KnownPositions } from "../../api/group-record.ts";
import type { Waiter } from "../../api/proposer.ts";
import type { GroupMember } from "../../entries/membership.ts";
import type { QuorumState } from "../../entries/quorum-entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import type { LeaderClock } from "../clock/leader-clock.ts";
import type { DiskMonitor } from "../disk-monitor.ts";
import type { GroupOptions, GroupSettings } from "../options.ts";
import type { Lineage } from "../rollback/history.ts";
import type { TombstoneLimits } from "../tombstone-limits.ts";
import type { Leader } from "./leader.ts";

/** The initial state of a leader, from an election or from bootstrapping the group. */
export interface Leadership {
  readonly epoch: number;
  readonly identity: GroupIdentity;
  readonly slot: number;
  /** This node's incarnation. */
  readonly incarnation: string;
  /** The slots of all members. */
  readonly members: readonly number[];
  /** Each member's replica number, by slot; empty without a controller. */
  readonly copies: ReadonlyMap<number, number>;
  readonly replica: Replica;
  /** The last sequence number that the group has used. */
  readonly sequence: number;
  /** How many of the last sequence numbers are uncommitted, with or without an entry. */
  readonly inherited: number;
  readonly quorum: QuorumState;
  /** See GroupRecord. */
  readonly forcedEpoch: number;
  /** Whether this node bootstrapped the group in this epoch. */
  readonly bootstrapped: boolean;
}

/** What a leader needs from the group that hosts it. */
export interface LeaderHost {
  /** Requests calls to `takeChange` and `persisted` at the end of this turn. */
  schedule(): void;
  /** Like `schedule`, but lets the turn continue briefly while more writes arrive. */
  gather(): void;
  /** Resolves when this turn's changes are stored. */
  stored(): Promise<void>;
  readonly incarnationRecords: readonly IncarnationRecord[];
  /** Adds an incarnation record to the next transaction and calls back when it is stored. */
  recordIncarnation(incarnationRecord: IncarnationRecord, kept: () => void): void;
  readonly lineage: Lineage;
  readonly knownPositions: KnownPositions | undefined;
  /** Adds these positions to the next transaction. */
  learnPositions(positions: KnownPositions): void;
  /** The group clock in ms, as known to this node. */
  readonly clock: { read(): number };
  /** Warns the operator that acknowledged writes may be lost. */
  possibleLoss(sentence: string): void;
  /** Reports that the member in this slot holds another group's data. */
  foundForeignData(slot: number): void;
  /** Reports that more writes are committed. */
  committed(): void;
  /** Reports that a follower has synced or was lost. */
  changed(): void;
  readonly tombstoneLimits: TombstoneLimits;
  readonly roster: { readonly members: readonly GroupMember[]; noteOwnMove(): void };
  /** The current disk error, if any. */
  readonly storageFailure: Error | undefined;
}

type OfGroup = "group" | "lab" | "pace" | "memory" | "hello" | "clock" | "random" | "logger";

export interface GroupLeaderOptions extends GroupSettings, Pick<GroupOptions, OfGroup> {
  readonly links: PeerLinks;
  readonly disk: Pick<DiskMonitor, "status" | "nextCommit">;
  readonly host: LeaderHost;
  readonly leaderClock: LeaderClock;
  readonly createEngine: CreateEngine;
  /** Called when a follower has voted in this higher epoch, which deposes the leader. */
  fenced(promised: number): void;
  /** Commits the pending writes, asks the follower with this index to campaign, and steps down. */
  handOverTo(follower: number): void;
}

/** The dependencies shared by all components of a leader. */
export interface LeaderParts extends GroupLeaderOptions {
  readonly leadership: Leadership;
  readonly leader: Leader<Waiter>;
}
