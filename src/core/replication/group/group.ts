/**
 * One node's replica of one group, as follower, candidate or leader. This class is the group's
 * interface to the rest of the node, and it enforces the order of a turn: store first, then reply.
 * Clients reach the replica's data through `reads` and `watches`.
 */

import type { KvError } from "#base/errors.ts";
import { Owner } from "#base/scheduling/owner.ts";
import type { ReplicaUpkeep } from "../../contracts/api/status.ts";
import type { GroupChange } from "../../contracts/interfaces/storage.ts";
import type { Assignment, ClusterIdentity } from "../../contracts/protocol/assignment.ts";
import type { GroupRecord, StoredQuorumSetting } from "../../contracts/protocol/group-record.ts";
import type { ReplicaReport } from "../../contracts/protocol/heartbeat.ts";
import type { DialerMessage } from "../../contracts/protocol/messages.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import type { QuorumState } from "../../entries/group/quorum-entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Link } from "../../links/network.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import { Acceptor } from "../election/acceptor.ts";
import { Roles } from "../election/roles.ts";
import type { GroupFollower } from "../follower/group-follower.ts";
import { MemoryReports } from "../follower/memory-reports.ts";
import { ReadBarriers } from "../follower/read-barriers.ts";
import { SnapshotLoader } from "../follower/snapshot-loader.ts";
import { UpkeepPace } from "../follower/upkeep-pace.ts";
import type { GroupLeader } from "../leader/group-leader.ts";
import { moveMembers } from "../members.ts";
import type { Roster } from "../membership/roster.ts";
import type { Sightings } from "../membership/sightings.ts";
import type { Standing } from "../membership/standing.ts";
import type { GroupOptions } from "../options.ts";
import { isPlausible } from "../plausible.ts";
import type { ReplicaContents } from "../replica-contents.ts";
import type { Participant } from "../resources/journal.ts";
import { Contact } from "./contact.ts";
import { GroupCache } from "./group-cache.ts";
import { GroupReads } from "./group-reads.ts";
import { reportOf } from "./group-report.ts";
import { isPlainMember, standingIn } from "./group-standing.ts";
import { GroupState } from "./group-state.ts";
import { GroupWatches } from "./group-watches.ts";
import { IndexPolicy } from "./index-policy.ts";

/**
 * A follower prunes its list of orphans (collections that have lost their key but still have
 * members) at each tick, and also after each turn in which it has more than this many.
 */
const UNCHECKED_ORPHANS_MAX = 256;

export class Group implements Participant {
  /** Owns the timers of this replica, until `stop`. */
  readonly clock: Owner;
  readonly reads: GroupReads;
  readonly watches: GroupWatches;
  readonly barriers: ReadBarriers;
  readonly roster: Roster;
  readonly sightings: Sightings;
  readonly roles: Roles;
  readonly #state: GroupState;
  readonly #acceptor: Readonly<Acceptor>;
  readonly #memoryReports: MemoryReports;
  readonly #contact: Contact;
  readonly #loader: SnapshotLoader;
  readonly #upkeepPace = new UpkeepPace();
  readonly #indexPolicy: IndexPolicy;
  /** Tracks key usage for eviction. Undefined until there is an eviction policy. */
  #cache: GroupCache | undefined;
  /** This group's share of `Memory.dataBytes`. */
  #countedBytes = 0;

  constructor(options: GroupOptions) {
    this.clock = new Owner(options.clock);
    this.#state = new GroupState({ ...options, clock: this.clock }, this);
    this.roster = this.#state.roster;
    this.sightings = this.#state.sightings;
    this.#state.committed = () => this.watches.notify();
    this.#state.countMemory = () => this.#countMemory();
    this.#contact = new Contact(this.#state);
    this.#loader = new SnapshotLoader(this.#state);
    this.#indexPolicy = new IndexPolicy(this.#state);
    this.barriers = new ReadBarriers(this.#state);
    this.#memoryReports = new MemoryReports(this.#state);
    this.roles = new Roles(this.#state);
    this.#acceptor = new Acceptor(this.#state, this.roles);
    this.reads = new GroupReads(this.#state, this.barriers);
    this.#createCache();
    this.watches = new GroupWatches(this.#state, this.reads.clockMs);
    this.#countMemory();
    options.memory.groups.add(this);
  }

  /**
   * The memory that this group will free without eviction. The leader decides when deleted data and
   * tombstones are dropped. A follower therefore counts deleted data only while it has a leader,
   * and never counts tombstones.
   */
  get reclaimableBytes(): number {
    if (this.replica.isLoading) return 0;
    if (this.leader !== undefined) return this.leader.reclaimableBytes;
    return this.follower.leadership === undefined ? 0 : this.replica.deletedBytes;
  }

  get role(): "leader" | "candidate" | "follower" {
    if (this.leader !== undefined) {
      return "leader";
    }
    return this.roles.candidate === undefined ? "follower" : "candidate";
  }

  get leader(): GroupLeader | undefined {
    return this.#state.leader;
  }

  get follower(): GroupFollower {
    return this.#state.follower;
  }

  get voteState(): VoteState {
    return this.#state.voteState;
  }

  get record(): GroupRecord {
    return this.#state.record;
  }

  get replica(): Replica {
    return this.#state.replica;
  }

  get isStored(): boolean {
    return this.#state.isStored;
  }

  get isJournaled(): boolean {
    return this.#state.isJournaled;
  }

  afterCommit(call: () => void): void {
    this.#state.afterwards(call);
  }

  /** Updates the addresses of a stored group's members from the MEMBERS setting. */
  moveMembers(members: readonly string[]): void {
    const state = this.#state;
    const { address, logger } = state.options;
    const { recorded } = state.roster;
    const result = recorded
      ? state.roster.configure(members, recorded)
      : moveMembers(state.record, { members, address });
    if (typeof result === "string") {
      logger.warn("settings.differ", { reason: result });
    } else if (result !== undefined && result !== state.record) {
      state.update(result);
      state.schedule();
    }
  }

  storeQuorumSetting(quorumSetting: StoredQuorumSetting): void {
    this.#state.update({ ...this.record, quorumSetting });
    this.#state.schedule();
  }

  get empty(): boolean {
    return this.#state.empty;
  }

  /** Whether this replica counts as empty because it was rolled back. It still has its data. */
  get rolledBack(): boolean {
    return this.#state.rolledBack;
  }

  /** Whether `standing` would refuse nothing and warn of nothing. This is much cheaper to ask. */
  get isPlainMember(): boolean {
    return isPlainMember(this.#state, this.roles.findings.otherGroup);
  }

  get standing(): Standing {
    const { isReturning } = this.#acceptor;
    const { otherGroup } = this.roles.findings;
    return standingIn(this.#state, { isReturning, otherGroup, waitsFor: this.waitsFor });
  }

  get declined(): Acceptor["declined"] {
    return this.#acceptor.declined;
  }

  /** URL of the current or most recent leader, which may be this node; null if none is known. */
  get leaderAddress(): string | null {
    return this.leader === undefined ? this.#acceptor.leaderAddress : this.#state.options.address;
  }

  get links(): PeerLinks | undefined {
    return this.roles.links;
  }

  /** The latest write quorum; undefined until this node knows its group. */
  get quorum(): QuorumState | undefined {
    return this.record.identity === undefined ? undefined : this.#state.quorum;
  }

  /** The replica's watermarks. A leader's watermark includes the writes of the current turn. */
  get watermarks(): Pick<ReplicaContents, "watermark" | "commitWatermark"> {
    const { watermark, commitWatermark } = this.#state.contents;
    return { watermark: this.leader?.sequence ?? watermark, commitWatermark };
  }

  get upkeep(): ReplicaUpkeep {
    const { tombstones, tombstoneBytes } = this.replica;
    const { catchingUp, rebuilding } = this.follower.core;
    const { rolledBack, losses } = this.#state;
    const { repairedKeys } = losses;
    return { tombstones, tombstoneBytes, catchingUp, rebuilding, rolledBack, repairedKeys };
  }

  /** Why the leader sends this replica no data, if it has paused replication. */
  get pauseReason(): string | undefined {
    return this.#memoryReports.pauseReason;
  }

  get possibleLoss(): readonly string[] {
    return this.#state.losses.warnings;
  }

  /** This replica's share of NodeCounters. */
  get counters() {
    const { pendingCount: pendingWrites = 0, pendingBytes = 0 } = this.leader ?? {};
    const pendingLosses = this.#state.losses.pending;
    return { ...this.roles.counters, pendingWrites, pendingBytes, pendingLosses };
  }

  get assignment(): Assignment | undefined {
    return this.#state.assigned?.assignment;
  }

  /** Why this node is not leader yet, if it is a candidate. */
  get waitsFor(): KvError | undefined {
    return this.roles.candidate?.reason;
  }

  /** Whether this node is a candidate that is collecting votes or entries. */
  get voting(): boolean {
    return this.roles.candidate?.voting === true;
  }

  get storageFailure(): Error | undefined {
    return this.#state.storageFailure;
  }

  /** Whether this single node serves reads of writes that its failed disk has not stored. */
  get showsUnstored(): boolean {
    return this.leader?.proposer.showsUnstored === true;
  }

  /**
   * Whether this replica has been out of contact with the group for longer than a failover takes.
   */
  get cutOff(): boolean {
    return this.#contact.cutOff;
  }

  stop(): void {
    this.clock.end();
    this.roles.stop();
    this.#loader.stop();
    this.#cache?.stop();
    this.#state.lostWrites.stop();
    this.watches.end();
    this.#countMemory();
    this.#state.options.memory.groups.delete(this);
  }

  /** Stores the group record although it has not changed, which measures the disk. */
  storeRecord(): void {
    this.#state.update({ ...this.record });
    this.#state.schedule();
  }

  memorySettingsChanged(): void {
    this.#createCache();
    this.#cache?.review();
    this.leader?.engine.memorySettingsChanged();
  }

  #createCache(): void {
    if (this.#cache !== undefined || this.#state.options.memory.eviction === "none") return;
    this.#cache = new GroupCache(this.#state, () => this.links);
    this.#state.usageReported = this.#cache.received.bind(this.#cache);
    this.reads.cache = this.#cache;
  }

  tick(): void {
    this.#upkeepPace.tick();
    this.#checkDiskRoom();
    this.#state.clock.sync();
    this.#countMemory();
    pruneOrphans(this.replica, 0);
    this.#indexPolicy.tick();
    this.#memoryReports.send(this.#countedBytes, true);
    this.#cache?.review();
    const { tombstoneLimits, options, contents } = this.#state;
    tombstoneLimits.tick(options.clock.nowMs(), contents.commitWatermark);
    this.follower.reportStoring();
    this.roster.tick();
    this.roles.findings.tick();
    this.roles.tick();
    this.watches.tick(this.#contact.check());
    if (this.roster.removed) {
      this.watches.end();
    } else if (this.cutOff) {
      this.watches.cutOff();
    }
  }

  /**
   * Applies the controller's assignment, which makes this replica a primary, follower or learner.
   */
  assign(assignment: Assignment, cluster: ClusterIdentity): void {
    this.roles.assign(assignment, cluster);
  }

  report(): ReplicaReport {
    const { candidate } = this.roles;
    const electionAdvances = candidate?.isAdvancing || candidate?.isConnecting;
    return reportOf(this.#state, (this.leader?.awaitsTransfer ?? electionAdvances) === true);
  }

  /** Starts a manual election, and resolves when this node is leader. */
  promote(manual: { readonly force: boolean }): Promise<void> {
    return this.roles.promote(manual);
  }

  /** Inserts an entry manually, below all of the group's versions. Resolves when it is stored. */
  putManually(item: { key: string; value: string; version?: number }): Promise<void> {
    const { memory, hello } = this.#state.options;
    if (memory.full) {
      return Promise.reject(memory.refuse(hello.node));
    }
    const current = this.replica.getStored(item.key);
    const next = current?.epoch === 0 ? current.sequence + 1 : 1;
    const { key, value, version: sequence = next } = item;
    this.follower.core.putManually({ key, value, epoch: 0, sequence });
    return this.#state.stored();
  }

  /** Handles a message from a leader or candidate, on a link that the sender opened. */
  message(link: Link, address: string, message: DialerMessage): void {
    if (!isPlausible(message)) return;
    if (message.type === "entries") this.clock.scheduler.served();
    // Ignore a message for another replica number (`copy`). Either the sender or this node has an
    // outdated assignment.
    if ("copy" in message) {
      const handle = () => this.message(link, address, message);
      const isOutdated = message.copy !== this.#state.options.copy;
      if (isOutdated || this.#loader.defers(link, message.type, handle)) {
        return;
      }
    }
    if (message.type === "lead" || message.type === "requestVote") {
      this.roles.considerGivingWay(message.identity);
    }
    this.roles.findings.dialed(link, address, message);
    if (message.type === "barrier") {
      this.barriers.answered(link, message);
    } else if (message.type === "pause") {
      this.#memoryReports.onPause(link, message);
    } else if (message.type === "usage") {
      if (link === this.follower.leadership?.link) this.#cache?.received(address, message);
    } else {
      this.#acceptor.message(link, address, message);
      this.#acceptor.noteAdmission(link, message);
    }
  }

  /**
   * Handles a closed link, and returns true if it was the leader's. `lastHeardMs` is the time of
   * the peer's last sign of life, or `-Infinity` if the peer sent `leave`.
   */
  linkClosed(link: Link, lastHeardMs: number): boolean {
    this.#loader.linkClosed(link);
    const { leadership } = this.follower;
    if (leadership?.link !== link) return false;
    const unfollow = () => {
      if (this.follower.leadership !== leadership) return;
      this.follower.unfollow();
      this.roles.leaderLost(lastHeardMs);
    };
    // The entries that arrive with `leave` may be this node's removal, which nobody sends again.
    const hasLeft = lastHeardMs === Number.NEGATIVE_INFINITY;
    if (hasLeft && this.#acceptor.hasUnapplied) this.#state.afterwards(unfollow);
    else unfollow();
    return true;
  }

  takeChanges(): readonly GroupChange[] {
    if (this.clock.hasEnded) {
      return [];
    }
    // Apply the leader's messages and an election victory only right before they are stored, so
    // that no client reads an entry that a crash could still lose.
    this.#acceptor.applyInbox();
    this.roles.applyVictory();
    return this.#state.takeChanges();
  }

  persisted(): void {
    if (this.clock.hasEnded) {
      return;
    }
    const state = this.#state;
    state.persisted();
    state.leader?.persisted();
    if (state.leader === undefined) {
      if (state.follower.core.rebuilding) this.#checkDiskRoom();
      state.follower.sendReplies(state.storedCommit);
    }
    this.#loader.persisted();
    this.watches.notify();
  }

  /**
   * Abandons an incoming snapshot if the disk has failed or lacks space for it. The leader's link
   * is then closed, so that the leader reconnects and continues from the follower's old state.
   */
  #checkDiskRoom(): void {
    // Do nothing during a campaign. The candidate may be using the disk's staging area for the
    // entries that it fetches from the voters.
    if (this.roles.candidate !== undefined) return;
    if (!this.follower.core.abandonsSnapshot(this.storageFailure !== undefined)) return;
    const link = this.follower.leadership?.link;
    this.#state.schedule();
    if (link === undefined) return;
    this.linkClosed(link, this.clock.nowMs());
    link.close("this node's disk has no room for a bulk transfer");
  }

  turnEnded(): void {
    const { leader, follower, options } = this.#state;
    const { memory } = options;
    if (leader || !this.#upkeepPace.postpones(follower, memory.roomDataBytes)) this.#keepUp();
    this.barriers.turnEnded();
  }

  #keepUp(): void {
    const { replica, leader } = this.#state;
    replica.emptyBuffer();
    this.#indexPolicy.turnEnded();
    this.#countMemory();
    // Pruning sorts the newest collection members, which a follower can otherwise avoid (see
    // LazyIndex). So a follower prunes here only if it has many orphans.
    pruneOrphans(replica, leader === undefined ? UNCHECKED_ORPHANS_MAX : 0);
    if (leader === undefined) this.#memoryReports.send(this.#countedBytes, false);
    if (this.#cache !== undefined && !this.clock.hasEnded) this.#cache.review();
    leader?.turnEnded(this.#countedBytes);
  }

  #countMemory(): void {
    const { replica, leader, follower, options } = this.#state;
    const stagedBytes = leader === undefined ? follower.core.stagedBytes : 0;
    const bytes = this.clock.hasEnded ? 0 : replica.bytes + stagedBytes;
    options.memory.add(bytes - this.#countedBytes);
    this.#countedBytes = bytes;
  }

  storageFailed(): void {
    this.leader?.storageFailed();
    // Disconnect from the leader, because a follower must not apply entries that it cannot store.
    // The leader will keep reconnecting.
    const { leadership } = this.follower;
    this.follower.unfollow();
    leadership?.link.close("this node's disk has failed");
  }
}

function pruneOrphans(replica: Replica, ifMoreThan: number): void {
  const { orphans } = replica.collections;
  if (orphans.size > ifMoreThan && !replica.isLoading) orphans.prune();
}
