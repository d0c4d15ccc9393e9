/**
 * One node's replica of one group, whatever part it plays there: it follows, wants to lead, or
 * leads. This is its outside, and the order of a turn: persist, then say so.
 */

import type { Assignment, ClusterIdentity } from "../api/assignment.ts";
import type { GroupRecord } from "../api/group-record.ts";
import type { LeadReport, ReplicaReport } from "../api/heartbeat.ts";
import { INJECTED_BUG } from "../api/injected-bug.ts";
import type { GroupChange, StorageError } from "../api/storage.ts";
import type { WatchOptions } from "../api/watch.ts";
import type { KvError } from "../base/errors.ts";
import type { Entry } from "../entries/entry.ts";
import { generationOf } from "../entries/epoch.ts";
import type { ExpiryStats } from "../entries/expiry-totals.ts";
import { METADATA_KEY } from "../entries/group-metadata.ts";
import type { ValueBytes } from "../entries/packed-entry.ts";
import type { QuorumState } from "../entries/quorum-entry.ts";
import type { ListOptions, Replica } from "../entries/replica.ts";
import { type ReadEntry, readAll, readAt, readEntry } from "../entries/sealed-value.ts";
import type { Version } from "../entries/version.ts";
import { Acceptor } from "./election/acceptor.ts";
import { Roles } from "./election/roles.ts";
import type { GroupFollower } from "./follower/group-follower.ts";
import { type GroupOptions, GroupState } from "./group-state.ts";
import type { Participant } from "./journal.ts";
import type { GroupLeader } from "./leader/group-leader.ts";
import type { Link } from "./links/network.ts";
import type { PeerLinks } from "./links/peer-links.ts";
import type { DialerMessage } from "./messages.ts";
import { Contact } from "./watching/contact.ts";
import { Feed, type FeedSource } from "./watching/feed.ts";
import type { GroupWatch } from "./watching/group-watch.ts";
import { historyIdOf } from "./watching/token.ts";
import { Waiters } from "./watching/waiters.ts";

export class Group implements Participant {
  readonly #state: GroupState;
  readonly #roles: Roles;
  readonly #acceptor: Acceptor;
  readonly #waiters: Waiters;
  readonly #contact: Contact;
  /** Tells those who watch; there is one as soon as somebody has. */
  #feed: Feed | undefined;
  #stopped = false;

  constructor(options: GroupOptions) {
    this.#state = new GroupState(options, this);
    this.#state.committed = () => this.#notifyWaiters();
    this.#waiters = new Waiters(options.clock);
    this.#contact = new Contact(this.#state);
    this.#roles = new Roles(this.#state);
    this.#acceptor = new Acceptor(this.#state, this.#roles);
  }

  get role(): "leader" | "candidate" | "follower" {
    if (this.leader !== undefined) {
      return "leader";
    }
    return this.#roles.candidate === undefined ? "follower" : "candidate";
  }

  get leader(): GroupLeader | undefined {
    return this.#state.leader;
  }

  get follower(): GroupFollower {
    return this.#state.follower;
  }

  get record(): GroupRecord {
    return this.#state.record;
  }

  get replica(): Replica {
    return this.#state.replica;
  }

  get blank(): boolean {
    return this.#state.blank;
  }

  /** URL of the leader that this node hears or last heard, its own if it leads; null: none yet. */
  get leaderAddress(): string | null {
    return this.leader === undefined ? this.#acceptor.leaderAddress : this.#state.options.address;
  }

  get links(): PeerLinks | undefined {
    return this.#roles.links;
  }

  /** Undefined as long as it has heard of no group. */
  get quorum(): QuorumState | undefined {
    return this.record.identity === undefined ? undefined : this.#state.quorum;
  }

  /** Readers might see half of a batch here, until a leader has brought the rest. */
  get showsHalf(): boolean {
    const { leader, follower, replica } = this;
    return (
      leader === undefined && follower.core.showsHalf && replica.get(METADATA_KEY) !== undefined
    );
  }

  /** What stands at the key in this replica, as a reader gets it. */
  read(key: string): ReadEntry | undefined {
    return readAt(this.#state.shown.get(key), this.#clockMs);
  }

  get expiryStats(): ExpiryStats {
    return this.replica.expiryStats(this.#clockMs);
  }

  /** See Replica.peek. */
  peek(key: string): ValueBytes | undefined {
    return this.#state.shown.peek?.(key);
  }

  /** A page of living entries of this replica, see Replica.list. */
  list(options: ListOptions): Entry[] {
    return this.#state.shown.list(options);
  }

  /** These entries of this replica as a reader gets them, without those whose time is over. */
  readAll(entries: Iterable<Entry>): Iterable<ReadEntry> {
    return readAll(entries, this.#clockMs);
  }

  /**
   * Resolves with true as soon as this replica holds everything up to this version, or with false
   * after this time. A later epoch includes the earlier ones.
   */
  holds({ epoch, sequence }: Version, timeoutMs: number): Promise<boolean> {
    return this.#waiters.until(() => {
      const { holding, leader, follower } = this.#state;
      const generation = generationOf(holding.epoch);
      const isWhole = leader !== undefined || follower.core.synced;
      const reaches = (leader?.sequence ?? follower.core.shownUpTo) >= sequence;
      return isWhole && (generation > epoch || (generation === epoch && reaches));
    }, timeoutMs);
  }

  /** Tells what is committed from now on, at whatever node of the group this is. */
  watch(options: WatchOptions): GroupWatch {
    this.#feed ??= new Feed(this.#feedSource());
    return this.#feed.watch(options);
  }

  #feedSource(): FeedSource {
    const state = this.#state;
    return {
      get replica() {
        return state.holding.replica;
      },
      get epoch() {
        const { epoch } = state.holding;
        return epoch < state.record.forcedEpoch ? 0 : epoch;
      },
      get committed() {
        const { replica, commitWatermark } = state.holding;
        return INJECTED_BUG === "watch-uncommitted" ? replica.newest : commitWatermark;
      },
      get compactedTo() {
        return state.leader === undefined ? state.follower.core.compactedTo : 0;
      },
      get historyId() {
        return historyIdOf(state.record);
      },
      read: (entries) => [...entries].map((entry) => readEntry(entry, this.#clockMs)),
    };
  }

  /** More may be held or committed than before. */
  #notifyWaiters(): void {
    this.#waiters.turn();
    this.#feed?.turn();
  }

  readonly #clockMs = (): number => this.#state.clockMs();

  /** Sentences for people. */
  get possibleLoss(): readonly string[] {
    return this.#state.losses.warnings;
  }

  /** How many of those may still be withdrawn. */
  get pendingLosses(): number {
    return this.#state.losses.pending;
  }

  /** How often this node has become the leader. */
  get elections(): number {
    return this.#roles.elections;
  }

  /** How often it led and a higher epoch ended that. */
  get deposed(): number {
    return this.#roles.deposed;
  }

  /** The newest assignment that this node has heard. */
  get assignment(): Assignment | undefined {
    return this.#state.assigned?.assignment;
  }

  /** Why it does not lead yet, where it wants to. */
  get waitsFor(): KvError | undefined {
    return this.#roles.candidate?.reason;
  }

  start(): void {
    this.#roles.start();
  }

  /** Somebody watches it here. */
  get watched(): boolean {
    return this.#feed?.idle === false;
  }

  /** It has been out of touch with the group for longer than a failover takes. */
  get cutOff(): boolean {
    return this.#contact.cutOff;
  }

  /** The life of the group as watchers know it: another one where committed writes were lost. */
  get historyId(): string {
    return historyIdOf(this.record);
  }

  /** Where the group heals itself: gives the lead up for good. */
  retire(): void {
    if (this.#state.options.failoverMs !== undefined) {
      this.#roles.retire();
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#roles.stop();
    this.#feed?.end();
  }

  /** Called now and then. */
  tick(): void {
    this.#state.syncClock();
    this.#roles.tick();
    this.#contact.check();
    if (this.cutOff) {
      this.#feed?.cutOff();
    }
  }

  /** What the controller has decided: it leads, follows, or brings others up to date. */
  assign(assignment: Assignment, cluster: ClusterIdentity): void {
    this.#roles.assign(assignment, cluster);
  }

  /** What the controller is to know of this replica. */
  report(): ReplicaReport {
    const { options, record, holding, blank } = this.#state;
    const synced = generationOf(holding.epoch);
    const { copy } = record;
    return { partition: options.group, copy, blank, synced, leads: this.#leadReport() };
  }

  #leadReport(): LeadReport | undefined {
    const { leader, assigned, losses } = this.#state;
    const possibleLosses = losses.raised;
    if (leader === undefined) {
      return undefined;
    }
    const { members = [], learners = [] } = assigned?.assignment ?? {};
    const followers = leader.followerSlots.flatMap(({ index, slot }) => {
      const known = [...members, ...learners].find((copy) => copy.slot === slot);
      if (known === undefined) {
        return [];
      }
      const { worker, copy } = known;
      const { connected, synced, lagEntries } = leader.followerView(index);
      return [{ worker, copy, connected, synced, lagEntries }];
    });
    const { epoch, open, leadership } = leader;
    const { bootstrapped: founded } = leadership;
    return { generation: generationOf(epoch), epoch, open, founded, possibleLosses, followers };
  }

  /** Takes the group over; see KvService.promote. */
  promote(manual: { readonly force: boolean }): Promise<void> {
    return this.#roles.promote(manual);
  }

  /** Puts an entry in by hand, below every version of the group; resolves when it is stored. */
  putByHand(item: { key: string; value: string; version?: number }): Promise<void> {
    const current = this.replica.get(item.key);
    const next = current?.epoch === 0 ? current.sequence + 1 : 1;
    const { key, value, version: sequence = next } = item;
    this.follower.core.putByHand({ key, value, epoch: 0, sequence });
    return this.#state.stored();
  }

  /** From one who leads or wants to, on a link that it opened. */
  message(link: Link, address: string, message: DialerMessage): void {
    // Another copy number: the sender or this node has not heard the newest assignment.
    if ("copy" in message && message.copy !== this.#state.options.copy) {
      return;
    }
    this.#acceptor.message(link, address, message);
  }

  /** `lastHeardMs`: when its other end spoke last; see Vigil.lost. */
  linkClosed(link: Link, lastHeardMs: number): void {
    if (this.follower.leadership?.link === link) {
      this.follower.unfollow();
      this.#roles.leaderLost(lastHeardMs);
    }
  }

  takeChanges(): readonly GroupChange[] {
    if (this.#stopped) {
      return [];
    }
    // Both only now: nobody may read here what a crash could still take away.
    this.#acceptor.applyInbox();
    this.#roles.applyVictory();
    return this.#state.takeChanges();
  }

  persisted(): void {
    if (this.#stopped) {
      return;
    }
    this.#state.persisted();
    this.leader?.persisted();
    this.follower.sendReplies();
    this.#notifyWaiters();
  }

  turnEnded(): void {
    this.#state.replica.flush();
  }

  storageFailed(_error: StorageError): void {
    this.leader?.storageFailed();
    // It would have to take in what it can't keep; its leader tries again until it can.
    const { leadership } = this.follower;
    this.follower.unfollow();
    leadership?.link.close("the disk of this node fails");
  }
}
