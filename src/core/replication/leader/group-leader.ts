/**
 * One node as the leader of one group. This file does the I/O for the state machine in leader.ts.
 * It passes client requests to proposer.ts, and each follower reply to the component that handles
 * it.
 *
 * It also enforces the order of a turn. Entries are sent to the followers before this node stores
 * them, so that all disks work in parallel. The leader's own copy of a write counts only once it is
 * stored.
 */

import type { KvError } from "#base/errors.ts";
import type { Step } from "#base/work/tasks.ts";
import type { CatchUp, FollowerStatus } from "../../contracts/api/status.ts";
import type { WriteTrace } from "../../contracts/api/write-trace.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Engine } from "../../contracts/interfaces/engine.ts";
import type { Proposer, Waiter } from "../../contracts/interfaces/proposer.ts";
import type { GroupChange } from "../../contracts/interfaces/storage.ts";
import type { AssignedReplica } from "../../contracts/protocol/assignment.ts";
import type {
  AcknowledgeMessage,
  AnswerMessage,
  CompareMessage,
} from "../../contracts/protocol/messages.ts";
import type { QuorumState } from "../../entries/group/quorum-entry.ts";
import type { Replica } from "../../entries/replica.ts";
import { memberIsChanging } from "../membership/refusals.ts";
import type { ReplicaContents } from "../replica-contents.ts";
import { BarrierAnswers } from "./barrier-answers.ts";
import { HolderWaits } from "./holder-waits.ts";
import { Joining } from "./joining.ts";
import { Leader, type WantedQuorum } from "./leader.ts";
import type { GroupLeaderOptions, Leadership } from "./leadership.ts";
import { Lease } from "./lease.ts";
import { LevelCheck } from "./level-check.ts";
import { MemberChanges } from "./member-changes.ts";
import { PageSender } from "./page-sender.ts";
import { LeaderProposer } from "./proposer.ts";
import { handingOver } from "./refusals.ts";
import { Sender } from "./sender.ts";

/** Approximate size of one catch-up page, in UTF-16 code units. */
const PAGE_BUDGET = 256 * 1024;

export interface FollowerView
  extends Omit<FollowerStatus, "node" | "address" | "learner" | "disk"> {
  readonly full: boolean;
}

export class GroupLeader {
  readonly leadership: Leadership;
  readonly replica: Replica;
  readonly epoch: number;
  /** Runs the requests of clients. */
  readonly engine: Engine;
  readonly memberChanges: MemberChanges;
  readonly holderWaits: HolderWaits;
  readonly lease: Lease;
  readonly #options: GroupLeaderOptions;
  readonly #leader: Readonly<Leader<Waiter>>;
  readonly #proposer: LeaderProposer;
  readonly #sender: Readonly<Sender>;
  readonly #pages: PageSender;
  readonly #joining: Joining;
  readonly #barriers: BarrierAnswers;
  #open = false;

  constructor(leadership: Leadership, options: GroupLeaderOptions) {
    this.leadership = leadership;
    this.replica = leadership.replica;
    this.epoch = leadership.epoch;
    this.#options = options;
    const leader = new Leader<Waiter>({
      ...leadership,
      followerCount: options.links.peers.length,
      assigned: leadership.copies.size > 0,
      pageBudget: Math.min(PAGE_BUDGET, 1 + (options.catchUpBytes ?? PAGE_BUDGET)),
    });
    const parts = { ...options, leadership, leader };
    const sender = new Sender(parts);
    const pages = new PageSender({ ...parts, sender });
    this.#leader = leader;
    this.#sender = sender;
    this.#pages = pages;
    const level = new LevelCheck(parts);
    this.#proposer = new LeaderProposer({ ...parts, sender }, level);
    this.engine = this.#proposer.engine;
    const onRemoved = (index: number) => this.#proposer.memory.peerDown(index);
    this.#joining = new Joining({ ...parts, sender, pages }, level, onRemoved);
    this.memberChanges = new MemberChanges({ ...parts, sender }, this.#joining);
    this.holderWaits = new HolderWaits(parts, () => this.confirmLeadership());
    this.lease = new Lease({ ...parts, sender });
    this.#barriers = new BarrierAnswers({ ...parts, sender }, this);
  }

  /**
   * Whether a write quorum has received the leader's entire initial state. From then on, this
   * epoch's members alone are enough to preserve the writes of earlier leaders.
   */
  get open(): boolean {
    const { availableCount, writeQuorum } = this.#leader;
    this.#open ||= availableCount >= writeQuorum || INJECTED_BUG === "open-too-early";
    return this.#open;
  }

  /** Whether a write quorum of followers is connected, up to date or not. */
  get reachesQuorum(): boolean {
    const { followers, writeQuorum } = this.#leader;
    return (
      followers.filter(({ connected, learner }) => connected && !learner).length >= writeQuorum
    );
  }

  /** Whether some voter has not joined yet, but might merely be delayed by a large message. */
  get awaitsTransfer(): boolean {
    const { peers } = this.#options.links;
    return this.#leader.followers.some(
      ({ connected, learner }, index) => !connected && !learner && peers[index]?.isDelayed,
    );
  }

  get followerSlots(): readonly { readonly index: number; readonly slot: number }[] {
    const { links } = this.#options;
    return this.#leader.followers.flatMap(({ removed }, index) =>
      removed ? [] : [{ index, slot: links.slotOf(index) }],
    );
  }

  followerView(follower: number): FollowerView {
    const progress = this.#leader.followers[follower];
    const watermark = progress?.watermark ?? 0;
    return {
      connected: progress?.connected ?? false,
      synced: progress?.synced ?? false,
      watermark,
      lagEntries: this.sequence - watermark,
      lagMs: this.#sender.lagMs(watermark),
      queueBytes: this.#sender.queueBytes(follower),
      full: this.#proposer.memory.isFull(follower),
    };
  }

  /**
   * Returns the follower's catch-up progress for the status. The cost grows slowly with the data.
   */
  catchUpOf(follower: number): { readonly catchUp?: CatchUp } {
    const catchUp = this.#pages.catchUpOf(follower);
    return catchUp ? { catchUp } : {};
  }

  /** Whether this follower has everything except the entries in flight. */
  isUpToDate(follower: number): boolean {
    const progress = this.#leader.followers[follower];
    return progress?.synced === true && progress.streaming;
  }

  get proposer(): Proposer {
    return this.#proposer;
  }

  get sequence(): number {
    return this.#leader.sequence;
  }

  get commitWatermark(): number {
    return this.#leader.commitWatermark;
  }

  get quorum(): QuorumState {
    return this.#leader.quorum;
  }

  get pendingCount(): number {
    return this.#leader.pendingCount;
  }

  get pendingBytes(): number {
    return this.#leader.pendingBytes;
  }

  /** The memory that this group will free without eviction; 0 while writes are refused. */
  get reclaimableBytes(): number {
    if (this.refusal !== undefined) return 0;
    return this.engine.deletedBytes + this.#proposer.memory.droppableBytes;
  }

  get exemptBytes(): number {
    return this.#leader.exemptBytes;
  }

  /** The state that this node keeps when it steps down, or reports to a candidate. */
  get contents(): ReplicaContents {
    const { epoch, replica, commitWatermark } = this;
    return { epoch, replica, watermark: this.#sender.handedToStorage, commitWatermark };
  }

  // Client requests.

  /**
   * Changes the write quorum (see quorum-entry.ts) and resolves when it applies to writes. Rejects
   * with `not_enough_replicas` or `overloaded` if a lower quorum cannot be committed and `force` is
   * not set. A temporary change records the last permanent quorum for `revertQuorum`.
   */
  changeQuorum(target: number, how: { force: boolean; temporary: boolean }): Promise<void> {
    const { force, temporary } = how;
    const { changing } = this.memberChanges;
    if (changing !== undefined && !force) {
      throw memberIsChanging(changing);
    }
    const defaultQuorum = this.#leader.hasDefaultQuorum(this.leadership.identity.defaultQuorum);
    const revert = this.quorum.revert ?? { target: this.quorum.target, defaultQuorum };
    return this.#askQuorum({ target, force, temporary, ...(temporary && { revert }) });
  }

  /** Whether a change to this quorum can start now, without force and without stopping writes. */
  canChangeQuorum(target: number): boolean {
    const { availableCount, quorum } = this.#leader;
    const { changing, settled } = this.memberChanges;
    const isIdle = changing === undefined && settled && quorum.revert === undefined;
    const hasFollowers = availableCount >= Math.max(target, quorum.writes);
    return isIdle && hasFollowers && this.refusal === undefined;
  }

  /** Ends a temporary quorum, if there is one. It resolves and rejects like `changeQuorum`. */
  async revertQuorum(): Promise<void> {
    const { revert } = this.quorum;
    if (revert === undefined) return;
    // Cap the target at the number of voting followers. Another leader may have written the quorum
    // entry, and this node did not validate the target when the entry arrived.
    const voters = this.#leader.followers.filter(({ learner }) => !learner).length;
    const target = Math.min(revert.target, voters);
    await this.#askQuorum({ ...revert, target, force: false, temporary: true });
  }

  #askQuorum(wanted: WantedQuorum): Promise<void> {
    const changed = this.#proposer.quorumChange.ask(wanted, this.#proposer.deadlineMs());
    this.memberChanges.relink();
    return changed;
  }

  /** Resolves when enough followers have confirmed that this node still leads. */
  confirmLeadership(): Promise<void> {
    return this.#proposer.confirmLeadership();
  }

  /** Returns the trace of the last traced write, and traces the next one. */
  traceWrite(nodeId: string): WriteTrace | undefined {
    const { tracer } = this.#sender;
    tracer.armed = true;
    const followers = this.#options.links.peers.map(({ peer, address, roundTripMs }, index) => {
      const { learner, removed } = this.#leader.followers[index] ?? {};
      return { node: peer?.node ?? address, roundTripMs, counts: !learner && !removed };
    });
    return tracer.look(nodeId, followers);
  }

  /** The reason why writes are rejected right now, if they are. */
  get refusal(): KvError | undefined {
    return this.#proposer.refusal;
  }

  /** Whether any write or linearizable read is waiting for its outcome. */
  get busy(): boolean {
    return this.#proposer.busy;
  }

  // Lifecycle.

  /** Announces this leader to the members that are already connected. */
  start(): void {
    if (this.#options.leaderClock.start(this.leadership.members.length)) {
      this.engine.storeClock();
    }
    this.memberChanges.relink();
    this.#joining.start();
    this.#options.links.peers.forEach((peer, index) => {
      if (peer.connected) {
        this.peerUp(index);
      }
    });
    this.#sender.requestHeartbeat();
  }

  setLearners(learners: readonly AssignedReplica[]): void {
    this.#joining.setLearners(learners);
  }

  /** Keeps tombstones, up to their limits, while an absent replica may still return. */
  keepTombstones(keeps: boolean): void {
    this.#sender.purge.awaitsReplica = keeps;
  }

  /** Called periodically. Sends a heartbeat unless all followers have answered a current one. */
  tick(): void {
    this.#joining.resend();
    this.#proposer.memory.review();
    this.storeClockStep();
    if (!this.#options.leaderClock.waits(this.refusal === undefined)) {
      this.engine.tick();
    }
    this.#sender.purge.tick();
    this.memberChanges.tick();
    this.holderWaits.check();
    if (!this.#sender.quiet) {
      this.#sender.requestHeartbeat();
    }
  }

  /**
   * Stores the group clock if the wall clock has jumped. If a backward jump were not stored, a
   * restart as a member would resume with a group clock that is ahead of the wall clock.
   */
  storeClockStep(): void {
    if (!this.#options.leaderClock.hasStepped) return;
    if (this.refusal === undefined && !this.replica.isLoading) this.engine.storeClock();
  }

  /** Rejects new writes for a while, and calls back when the pending ones commit or time out. */
  handOver(drained: () => void): void {
    this.#proposer.handover.begin(drained, this.#options.disk.status);
  }

  /** Names the successor. It does not defer to others, so it must get every entry first. */
  nameSuccessor(successor: number): void {
    const { group, links } = this.#options;
    this.#sender.flush();
    const message = { type: "campaign", group, epoch: this.epoch, successor } as const;
    for (const peer of links.peers) peer.send(message);
  }

  get handsOver(): boolean {
    return this.#proposer.handover.underWay;
  }

  /** Fails all waiting requests because this node is stopping or is no longer leader. */
  end(why: "stops" | "deposed"): void {
    this.#pages.stop();
    this.#proposer.end(why);
    this.holderWaits.end(handingOver);
    this.#sender.stop();
    const { group, links } = this.#options;
    if (why === "stops" || this.#leader.assigned) return;
    for (const peer of links.peers) peer.send({ type: "resign", group, epoch: this.epoch });
  }

  // Messages from followers.

  peerUp(index: number): void {
    this.#joining.peerUp(index);
  }

  peerDown(index: number): void {
    this.#sender.connectionLost(index);
    this.#joining.peerDown(index);
    this.#options.changed();
    this.#proposer.markIndeterminate("followers lost", this.#leader.left(index));
    this.#proposer.memory.peerDown(index);
    this.holderWaits.check();
  }

  message(index: number, message: AnswerMessage): void {
    if (message.epoch !== this.epoch) {
      return;
    }
    switch (message.type) {
      case "acknowledge":
        this.#onAcknowledge(index, message);
        break;
      case "requestBarrier":
        this.#options.clock.scheduler.served();
        this.#barriers.requested(index, message);
        break;
      case "memory":
        this.#proposer.memory.reported(index, message);
        break;
      case "storing":
        this.#pages.storing(index, message);
        break;
      case "requestImage":
        this.#options.links.peers[index]?.confirmed(message.receivedBytes);
        this.#pages.bulk.requested(index, message.received);
        if (this.#proposer.memory.allowsPage(index)) this.#pages.advance(index);
        break;
      case "reportUsage":
        this.#options.host.usageReported(this.#options.links.peers[index]?.address ?? "", message);
        break;
      case "state":
        if (this.#options.leaderClock.joined(message)) {
          this.engine.storeClock();
        }
        this.#joining.onState(index, message);
        break;
      case "incarnationRecorded":
        this.#joining.admission.onIncarnationRecorded(index, message);
        break;
      case "compare":
        this.#onCompare(index, message);
        break;
      case "fenced":
        if (message.promised > this.epoch && INJECTED_BUG !== "no-fence") {
          this.#options.fenced(message.promised);
        }
        break;
      default:
        break;
    }
    this.holderWaits.check();
  }

  #onAcknowledge(index: number, { ack, receivedBytes }: AcknowledgeMessage): void {
    if (ack.round > this.#sender.lastRound) {
      return;
    }
    this.#options.links.peers[index]?.confirmed(receivedBytes);
    const follower = this.#leader.followers[index];
    const wasSynced = follower?.synced;
    const committed = this.#leader.acknowledged(index, ack);
    const { tracer, thrift } = this.#sender;
    thrift.answered(index);
    if (tracer.sequence !== 0) {
      tracer.confirmed(index, ack, committed, this.#options.clock.nowMs());
    }
    this.#proposer.committed(committed);
    if (ack.synced && wasSynced === false) {
      this.#joining.synced(index);
      this.#options.changed();
    }
    if (follower?.streaming === false && this.#proposer.memory.allowsPage(index)) {
      this.#pages.advance(index);
    } else if (ack.synced || follower?.behind) {
      // End any bulk transfer, because the follower is either up to date or paused for lack of
      // memory.
      this.#pages.bulk.end(index);
    }
    this.lease.acknowledged();
    this.#proposer.reads.confirm();
    this.memberChanges.progressed();
  }

  #onCompare(index: number, message: CompareMessage): void {
    const { group, links } = this.#options;
    const compared = this.#leader.compare(message);
    links.peers[index]?.send({ type: "compared", group, epoch: this.epoch, ...compared });
  }

  // The end of a turn.

  /** Sends this turn's messages to the followers and returns the changes to store. */
  takeChange(): Pick<GroupChange, "entries" | "forgotten"> | undefined {
    this.#proposer.discards.endTurn();
    if (this.#sender.heartbeatWanted) {
      this.lease.sending(this.#sender.lastRound + 1);
      this.#sender.sendHeartbeat();
      this.#proposer.reads.confirm();
    }
    const change = this.#sender.endTurn();
    this.#barriers.entriesSent();
    return change;
  }

  get mayDropTombstones(): boolean {
    return this.#sender.purge.dropper.busy;
  }

  /** Drops the next tombstones from memory. The next `takeChange` removes them from the disk. */
  dropTombstones(step: Step): void {
    this.#sender.purge.drop(this.#sender.handedToStorage, step);
  }

  /** Called when the changes returned by `takeChange` are on disk. */
  persisted(): void {
    const { handedToStorage, tracer } = this.#sender;
    const committed = this.#leader.persisted(handedToStorage);
    if (tracer.sequence !== 0) {
      tracer.stored(handedToStorage, committed, this.#options.clock.nowMs());
    }
    this.#proposer.committed(committed);
    this.memberChanges.progressed();
  }

  turnEnded(replicaBytes: number): void {
    this.#proposer.memory.review(replicaBytes);
  }

  storageFailed(): void {
    this.#proposer.storageFailed();
  }
}
