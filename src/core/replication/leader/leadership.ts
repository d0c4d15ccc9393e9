/** A leader's inputs: its initial state, the group that hosts it, and its settings. */

import type { Waiter } from "../../contracts/interfaces/proposer.ts";
import type {
  GroupIdentity,
  GroupRecord,
  IncarnationRecord,
  KnownPositions,
} from "../../contracts/protocol/group-record.ts";
import type { ReportUsageMessage } from "../../contracts/protocol/messages.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import type { GroupMember } from "../../entries/group/membership.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import type { LeaderClock } from "../clock/leader-clock.ts";
import type { GroupOptions } from "../options.ts";
import type { PossibleLosses } from "../possible-losses.ts";
import type { Lineage } from "../rollback/history.ts";
import type { TombstoneLimits } from "../tombstone-limits.ts";
import type { Admitter } from "./admission.ts";
import type { InitialState, Leader } from "./leader.ts";

/** The initial state of a leader, from an election or from bootstrapping the group. */
export interface Leadership extends InitialState, Admitter {
  readonly identity: GroupIdentity;
  readonly incarnation: string;
  /** Each member's replica number, by slot; empty without a controller. */
  readonly copies: ReadonlyMap<number, number>;
  /** The last epoch known to have been won by a forced election, or 0. */
  readonly forcedEpoch: number;
}

export interface LeaderHost {
  /** Requests calls to `takeChange` and `persisted` at the end of this turn. */
  schedule(): void;
  /** Like `schedule`, but lets the turn continue briefly while more writes arrive. */
  gather(): void;
  /** Resolves when this turn's changes are stored. */
  stored(): Promise<void>;
  readonly record: Pick<GroupRecord, "incarnationRecords">;
  /** Adds an incarnation record to the next transaction and calls back when it is stored. */
  recordIncarnation(incarnationRecord: IncarnationRecord, kept: () => void): void;
  readonly lineage: Lineage;
  readonly voteState: VoteState;
  readonly knownPositions: KnownPositions | undefined;
  /** Adds these positions to the next transaction. */
  learnPositions(positions: KnownPositions): void;
  /** The group clock in ms, as known to this node. */
  readonly clock: { read(): number };
  /** Warns the operator that acknowledged writes may be lost. */
  possibleLoss(sentence: string): void;
  /** Stores that this epoch goes on without a safe quorum, like that of a forced election. */
  markForced(epoch: number): void;
  readonly losses: Pick<PossibleLosses, "onForeignData" | "dismiss">;
  /** Brings the process's `Memory` up to date with this group's replica. */
  countMemory(): void;
  /** Replaces a single node's state with the entries that survive a flush. False if it can't. */
  dropFlushed(): boolean;
  usageReported(address: string, message: ReportUsageMessage): void;
  /** Reports that more writes are committed. */
  committed(): void;
  readonly tombstoneLimits: TombstoneLimits;
  readonly roster: { readonly members: readonly GroupMember[]; noteOwnMove(): void };
  /** The current disk error, if any. */
  readonly storageFailure: Error | undefined;
}

export interface GroupLeaderOptions extends GroupOptions {
  readonly links: PeerLinks;
  readonly host: LeaderHost;
  readonly leaderClock: LeaderClock;
  /** Called when a follower has voted in this higher epoch, which deposes the leader. */
  fenced(promised: number): void;
  /** Begins a handover to the best successor. Returns false if no voter is up to date. */
  handOver(): boolean;
}

/** The dependencies shared by all components of a leader. */
export interface LeaderParts extends GroupLeaderOptions {
  readonly leadership: Leadership;
  readonly leader: Readonly<Leader<Waiter>>;
}
