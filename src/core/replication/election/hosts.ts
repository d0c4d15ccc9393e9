/**
 * What each role may do with its group's state. Only the acceptor records the votes and leaders of
 * other nodes, only a candidate that has won replaces the entries, only a readmission drops them,
 * and only the leader role sets the leader.
 */

import type { ReplicaChange } from "../../contracts/interfaces/storage.ts";
import type { Assignment, ClusterIdentity } from "../../contracts/protocol/assignment.ts";
import type { GroupRecord } from "../../contracts/protocol/group-record.ts";
import type { IncarnationRecord } from "../../entries/group/membership.ts";
import type { QuorumState } from "../../entries/group/quorum-entry.ts";
import type { ClockKeeper } from "../clock/clock-keeper.ts";
import type { ClockHost } from "../clock/host.ts";
import type { GroupFollower } from "../follower/group-follower.ts";
import type { GroupLeader } from "../leader/group-leader.ts";
import type { LeaderHost } from "../leader/leadership.ts";
import type { Roster } from "../membership/roster.ts";
import type { Heard } from "../membership/sightings.ts";
import type { GroupAssignment, GroupOptions } from "../options.ts";
import type { ReplicaContents } from "../replica-contents.ts";
import type { Lineage } from "../rollback/history.ts";
import type { LostWrites } from "../rollback/lost-writes.ts";
import type { RollbackHost, RollbackView } from "../rollback/rollback-check.ts";

/** The state that a node reads to decide whether and how to campaign; see GroupState. */
export interface GroupView extends RollbackView, ClockHost {
  readonly options: GroupOptions;
  readonly leader: GroupLeader | undefined;
  readonly follower: GroupFollower;
  readonly assigned: GroupAssignment | undefined;
  readonly contents: ReplicaContents;
  readonly lineage: Lineage;
  readonly quorum: QuorumState;
  readonly roster: Roster;
  readonly sightings: Heard;
  readonly clock: ClockKeeper;
  readonly storageFailure: Error | undefined;
}

/**
 * What a role needs in order to change the group record, store it at the end of the turn, and reply
 * only after that.
 */
interface TurnHost extends GroupView {
  readonly storedPromise: number;
  update(record: GroupRecord): void;
  schedule(): void;
  afterwards(call: () => void): void;
}

export interface ReadmissionHost extends TurnHost {
  readonly lostWrites: LostWrites;
  startOver(admittedTo: readonly string[]): void;
}

export interface AcceptorHost extends ReadmissionHost {
  expect(successor: Lineage): void;
  refreshRecord(): void;
  adoptIncarnationRecords(incarnationRecords: readonly IncarnationRecord[]): void;
}

export interface CandidateHost extends TurnHost {
  stage(change: ReplicaChange | undefined): void;
  possibleLoss(sentence: string, absent?: readonly number[]): void;
}

export interface CandidateRoleHost extends CandidateHost {
  readonly lostWrites: LostWrites;
  expect(successor: Lineage): void;
  resetFollower(contents: ReplicaContents): void;
  reportRepair(keys: readonly string[]): void;
}

export type LeaderRoleHost = TurnHost &
  LeaderHost & {
    startLeading(leader: GroupLeader): void;
    stopLeading(): void;
  };

export type RolesHost = CandidateRoleHost &
  LeaderRoleHost &
  RollbackHost & {
    assign(assignment: Assignment, cluster: ClusterIdentity): void;
    markRolledBack(): void;
    leaveGroup(): void;
  };
