/**
 * The shell around leader.ts: one node that leads one group. It hands on what comes in, clients'
 * calls to clients.ts and followers' answers to whom they concern, and keeps the order of a turn:
 * entries leave for the followers before this node stores them, so that all disks work at the same
 * time, and a write counts as held here only when that is done.
 */

import type { Copy } from "../../api/assignment.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type { RemoveAnswer } from "../../api/service.ts";
import type { GroupChange } from "../../api/storage.ts";
import type {
  InDoubtRequest,
  Settled,
  Transaction,
  TransactionAnswer,
} from "../../api/transaction.ts";
import type { WriteTrace } from "../../api/write-trace.ts";
import type { KvError } from "../../base/errors.ts";
import type { QuorumState } from "../../entries/quorum-entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { ReadEntry } from "../../entries/sealed-value.ts";
import type { Holding } from "../follower/holding.ts";
import type {
  AcknowledgeMessage,
  AnswerMessage,
  CompareMessage,
  FencedMessage,
} from "../messages.ts";
import { Clients } from "./clients.ts";
import { Joining } from "./joining.ts";
import { Leader } from "./leader.ts";
import type { GroupLeaderOptions, Leadership } from "./leadership.ts";
import { PageSender } from "./page-sender.ts";
import type { Acknowledged, QuorumRace } from "./quorum-race.ts";
import { Sender } from "./sender.ts";

/** About how many UTF-16 units of text one page of catch-up carries. */
const PAGE_BUDGET = 256 * 1024;

/** One follower as the leader sees it. */
export interface FollowerView {
  readonly connected: boolean;
  readonly synced: boolean;
  readonly watermark: number;
  readonly lagEntries: number;
  readonly lagMs: number;
  readonly queueBytes: number;
}

export class GroupLeader {
  readonly leadership: Leadership;
  readonly #options: GroupLeaderOptions;
  readonly #leader: Leader<QuorumRace>;
  readonly #clients: Clients;
  readonly #sender: Sender;
  readonly #pages: PageSender;
  readonly #joining: Joining;
  #open = false;

  constructor(leadership: Leadership, options: GroupLeaderOptions) {
    this.leadership = leadership;
    this.#options = options;
    const leader = new Leader<QuorumRace>({
      ...leadership,
      followerCount: options.links.peers.length,
      assigned: leadership.copies.size > 0,
      pageBudget: PAGE_BUDGET,
    });
    const parts = { ...options, leadership, leader };
    const sender = new Sender(parts);
    const pages = new PageSender({ ...parts, sender });
    this.#leader = leader;
    this.#sender = sender;
    this.#pages = pages;
    this.#clients = new Clients({ ...parts, sender });
    this.#joining = new Joining({ ...parts, sender, pages });
  }

  /**
   * As many members as a write needs have held all that it began with: what earlier leaders
   * acknowledged rests on this epoch's members alone.
   */
  get open(): boolean {
    const { availableCount, writeQuorum } = this.#leader;
    this.#open ||= availableCount >= writeQuorum || INJECTED_BUG === "open-too-early";
    return this.#open;
  }

  /** As many followers are connected as a write needs, whether they are up to date or not. */
  get reachesQuorum(): boolean {
    const { followers, writeQuorum } = this.#leader;
    return followers.filter(({ connected }) => connected).length >= writeQuorum;
  }

  /** The index of each follower and learner, and the number of its slot. */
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
    };
  }

  get replica(): Replica {
    return this.leadership.replica;
  }

  get epoch(): number {
    return this.leadership.epoch;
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

  /** How many accepted writes are not committed. */
  get pendingCount(): number {
    return this.#leader.pendingCount;
  }

  /** About how many bytes the writes take up that are not committed. */
  get pendingBytes(): number {
    return this.#leader.pendingBytes;
  }

  /** What this node holds when it leads no more, or for somebody else's takeover. */
  get holding(): Holding {
    const { epoch, replica, commitWatermark } = this;
    return { epoch, replica, watermark: this.#sender.givenOut, commitWatermark };
  }

  // What clients ask.

  /**
   * Accepts a write and resolves at its quorum. Throws `not_enough_replicas`, `overloaded`,
   * `storage_failed` or `recovering`, and has then changed nothing; rejects with an indeterminate
   * outcome.
   */
  write(key: string, value: string | undefined): Promise<Acknowledged> {
    return this.#clients.write(key, value);
  }

  /**
   * Writes a tombstone, as `write` does, and reports whether the key existed. An expired key did
   * not, but still gets the tombstone: the next leader's clock may be behind and would revive it.
   */
  remove(key: string): Promise<RemoveAnswer> {
    return this.#clients.remove(key);
  }

  /**
   * Decides a transaction when all that it reads is committed. Rejects with a refusal where nothing
   * was applied, else as `write` does.
   */
  transact(transaction: Transaction): Promise<TransactionAnswer> {
    return this.#clients.transact(transaction);
  }

  /** Finds out what became of a request with an idempotency key, for good. */
  settle(request: InDoubtRequest): Promise<Settled> {
    return this.#clients.settle(request);
  }

  /**
   * Resolves with what is committed at the key once the leadership is confirmed after this call.
   */
  readLinearizable(key: string): Promise<ReadEntry | undefined> {
    return this.#clients.readLinearizable(key);
  }

  /**
   * Asks for another write quorum (see quorum-entry.ts) and resolves when it holds for writes.
   * Rejects with `not_enough_replicas` or `overloaded` where a lower one can't be committed and
   * `force` is not set.
   */
  changeQuorum(target: number, force: boolean): Promise<void> {
    return this.#clients.changeQuorum(target, force);
  }

  /** What was seen of the last write under the microscope; the next one is put there. */
  lookAtWrite(nodeId: string): WriteTrace | undefined {
    const { tracer } = this.#sender;
    tracer.arm();
    const followers = this.#options.links.peers.map(({ peer, address, roundTripMs }) => {
      return { node: peer?.node ?? address, roundTripMs };
    });
    return tracer.look(nodeId, followers);
  }

  /** Undefined if writes would be accepted now, else why not. */
  get refusal(): KvError | undefined {
    return this.#clients.refusal;
  }

  /** Somebody waits for the outcome of a write or a linearizable read. */
  get busy(): boolean {
    return this.#clients.busy;
  }

  // How it leads.

  /** Presents itself to the members that are connected already. */
  start(): void {
    this.#options.host.syncClock(1);
    this.#options.links.peers.forEach((peer, index) => {
      if (peer.connected) {
        this.peerUp(index);
      }
    });
    this.#sender.requestHeartbeat();
  }

  /** Brings these learners up to date from now on, and no others. */
  setLearners(learners: readonly Copy[]): void {
    this.#joining.setLearners(learners);
  }

  /** Keeps tombstones as long as somebody who is away may come back. */
  keepTombstones(keeps: boolean): void {
    this.#leader.keepsTombstones = keeps;
  }

  /** Called now and then: sends a beat, unless everybody has answered one that still holds. */
  tick(): void {
    this.#clients.tick();
    if (!this.#sender.quiet) {
      this.#sender.requestHeartbeat();
    }
  }

  /** Called now and then: asks again for what others have not answered. */
  resend(): void {
    this.#joining.resend();
  }

  /**
   * Accepts no more writes for a while and calls back when the accepted ones are settled, or when
   * that takes too long.
   */
  handOver(drained: () => void): void {
    this.#clients.handOver(drained);
  }

  /** It accepts no writes, since another node is to lead. */
  get handsOver(): boolean {
    return this.#clients.handsOver;
  }

  /** Tells whoever still waits that this node stops, or leads no more. */
  end(why: "stops" | "deposed"): void {
    this.#pages.stop();
    this.#clients.end(why);
    this.#sender.stop();
  }

  // What followers say.

  peerUp(index: number): void {
    this.#joining.peerUp(index);
  }

  peerDown(index: number): void {
    this.#sender.connectionLost(index);
    this.#joining.peerDown(index);
    this.#options.host.changed();
    this.#clients.unreachable(this.#leader.left(index));
  }

  message(index: number, message: AnswerMessage): void {
    if (message.epoch !== this.epoch) {
      return;
    }
    switch (message.type) {
      case "acknowledge":
        this.#onAcknowledge(index, message);
        break;
      case "state":
        this.#joining.onState(index, message);
        break;
      case "incarnationRecorded":
        this.#joining.onIncarnationRecorded(index, message);
        break;
      case "compare":
        this.#onCompare(index, message);
        break;
      case "fenced":
        this.#onFenced(message);
        break;
      default:
        break;
    }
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
    this.#clients.committed(committed);
    if (ack.synced && wasSynced === false) {
      this.#joining.synced(index);
      this.#options.host.changed();
    }
    if (follower?.streaming === false) {
      this.#pages.advance(index);
    }
    this.#clients.reads.confirm();
  }

  #onCompare(index: number, message: CompareMessage): void {
    const { group, links } = this.#options;
    const compared = this.#leader.compare(message);
    links.peers[index]?.send({ type: "compared", group, epoch: this.epoch, ...compared });
  }

  #onFenced({ promised }: FencedMessage): void {
    if (promised > this.epoch && INJECTED_BUG !== "no-fence") {
      this.#options.fenced(promised);
    }
  }

  // What a turn sends and stores.

  /** The end of a turn: what there is to tell followers leaves. Returns what is to be stored. */
  takeChange(): Pick<GroupChange, "entries" | "forgotten"> | undefined {
    if (this.#sender.heartbeatWanted) {
      this.#sender.sendHeartbeat();
      this.#clients.reads.confirm();
    }
    return this.#sender.endTurn();
  }

  /** Everything that was given out is on disk. */
  persisted(): void {
    const { givenOut, tracer } = this.#sender;
    const committed = this.#leader.persisted(givenOut);
    if (tracer.sequence !== 0) {
      tracer.stored(givenOut, committed, this.#options.clock.nowMs());
    }
    this.#clients.committed(committed);
  }

  /** The disk has failed: nobody can know now what becomes of the writes that wait. */
  storageFailed(): void {
    this.#clients.storageFailed();
  }
}
