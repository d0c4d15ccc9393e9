/**
 * The memory of a group's nodes, as its leader sees it.
 *
 * The group is full when the leader is, or when fewer followers have free memory than the write
 * quorum needs. A full follower that the quorum does not need stops no writes. Instead the leader
 * pauses replication to it, as if its queue were full, until the data fits again. The paused
 * follower keeps its replica and its vote, like a slow one.
 */

import { type KvError, refusal } from "#base/errors.ts";
import { memorySize, named } from "#base/text/terms.ts";
import type { EvictionPolicy, Evictor, MemoryPressure } from "../../contracts/api/memory.ts";
import type { EvictionScope } from "../../entries/keys/databases.ts";
import type { Memory } from "../resources/memory.ts";
import {
  isOverfull,
  overdraftDataBytes,
  reclaimableDataBytesMax,
} from "../resources/memory-allowances.ts";
import { toDataBytes, toProcessBytes } from "../resources/memory-units.ts";
import { type MemoryReport, mustPause, roomAt } from "./follower-room.ts";
import type { Progress } from "./progress.ts";
import type { SendingParts } from "./sender.ts";

/**
 * Another partition evicts instead of this one if it has more than this many times as many
 * evictable keys.
 */
const LARGER_FACTOR = 1.25;
/**
 * The leader sends a heartbeat after this many evictions, because only a heartbeat lets the
 * resulting tombstones be dropped. Otherwise, the faster a cache is written, the further its
 * tombstones would take it above its memory limit.
 */
const EVICTIONS_PER_HEARTBEAT = 1_024;

/** A follower that has reported its memory on the current connection. */
interface Reporter {
  readonly index: number;
  report: MemoryReport;
  /**
   * Whether the follower has acknowledged anything yet. It is not paused before that, because it
   * would then be unable to answer heartbeats.
   */
  acknowledged: boolean;
  paused: boolean;
}

/** A follower that has reached its memory limit. */
interface FullNode {
  readonly name: string;
  readonly limitBytes: number;
  readonly roomDataBytes: number;
}

export class GroupMemory implements MemoryPressure {
  readonly #parts: SendingParts;
  readonly #own: Memory;
  #reporters: Reporter[] = [];
  /** The full follower that the quorum needs, if there is one. */
  #neededReporter: Reporter | undefined;
  /** Whether a follower is so full that the leader must refuse writes or evict keys. */
  #followerTight = false;
  #evictor: Evictor | undefined;
  #evictionsLeft = EVICTIONS_PER_HEARTBEAT;

  constructor(parts: SendingParts) {
    this.#parts = parts;
    this.#own = parts.memory;
  }

  get tight(): boolean {
    return this.#own.full || this.#followerTight;
  }

  get full(): boolean {
    return this.#own.full || this.#neededReporter !== undefined;
  }

  get overfull(): boolean {
    return isOverfull(this.#own) || (this.#needed !== undefined && isOverfull(this.#needed));
  }

  get eviction(): EvictionPolicy {
    return this.#own.eviction;
  }

  /**
   * The keys that may be evicted. A database is excluded if any member protects it, so that one
   * node's wrong setting loses no key.
   */
  get scope(): EvictionScope {
    const { scope, otherDatabases } = this.#own;
    if (otherDatabases.size === 0) return scope;
    const { links, leader } = this.#parts;
    const members = links.peers.filter((_, index) => leader.followers[index]?.removed === false);
    const isAllowed = (database: number) =>
      members.every(({ address }) => otherDatabases.get(address)?.includes(database) ?? true);
    return { ...scope, databases: scope.databases.filter(isAllowed) };
  }

  get roomBytes(): number {
    this.#parts.host.countMemory();
    return this.#own.roomDataBytes;
  }

  get excessBytes(): number {
    let roomDataBytes = this.roomBytes;
    if (!this.#followerTight) return -roomDataBytes;
    for (const reporter of this.#reporters) {
      const matters = this.#evictsForAll && !reporter.paused && this.#isMember(reporter);
      if (!matters && reporter !== this.#neededReporter) continue;
      roomDataBytes = Math.min(roomDataBytes, this.#roomOf(reporter));
    }
    return -roomDataBytes;
  }

  get reclaimableBytes(): number {
    return this.#own.reclaimableDataBytes;
  }

  get reclaimableBytesMax(): number {
    const { limitBytes } = this.#neededReporter?.report ?? this.#own;
    return reclaimableDataBytesMax(Math.min(limitBytes, this.#own.limitBytes));
  }

  /** The memory of this group's tombstones, except those that a slow or absent member lacks. */
  get droppableBytes(): number {
    const { leader, leadership, sender, replicationTimeoutMs } = this.#parts;
    const { replica } = leadership;
    if (replica.tombstones === 0) return 0;
    // Count the tombstones as droppable even if a follower lacks them, provided that it lags by
    // less than half the replication timeout. A write can afford to wait until that follower has
    // them.
    const keepsUp = ({ removed, connected, synced, watermark }: Readonly<Progress>) =>
      removed || (connected && synced && sender.lagMs(watermark) < replicationTimeoutMs / 2);
    const isHeldUp = sender.purge.awaitsReplica || !leader.followers.every(keepsUp);
    const { stableWatermark } = sender.purge;
    return isHeldUp ? replica.tombstoneBytesUpTo(stableWatermark) : replica.tombstoneBytes;
  }

  get valueBytesMax(): number {
    return this.#own.largestValueDataBytes;
  }

  fits(bytes: number, overdraftShare: number): boolean {
    // Count the memory again now. It is otherwise counted once per turn, and in one turn scripts
    // can add far more than the allowed overdraft.
    this.#parts.host.countMemory();
    const fitsAt = ({ roomDataBytes, limitBytes }: Omit<FullNode, "name">) =>
      bytes < roomDataBytes + overdraftShare * overdraftDataBytes(limitBytes);
    return fitsAt(this.#own) && (this.#needed === undefined || fitsAt(this.#needed));
  }

  refuse(): KvError {
    const follower = this.#own.full ? undefined : this.#needed;
    return this.#own.refuse(follower?.name ?? this.#parts.hello.node, follower);
  }

  /**
   * The error for all writes, if the write quorum cannot be met because replication to a follower
   * is paused.
   */
  get pausedRefusal(): KvError | undefined {
    const { leader } = this.#parts;
    const paused = this.#reporters.filter((each) => each.paused && this.#isMember(each));
    const [first] = paused;
    if (first === undefined || leader.availableCount + paused.length < leader.writeQuorum) {
      return undefined;
    }
    const { availableCount: connected, writeQuorum: required } = leader;
    return refusal(
      "not_enough_replicas",
      `The write quorum needs ${this.#nameOf(first)}, which cannot catch up within its ` +
        `${named("MAX_MEMORY")}; raise that to at least ${memorySize(this.#neededBytes(first))}, ` +
        "or start the followers that are down.",
      { connected, required, missing: paused.map(({ index }) => this.#peer(index)?.address) },
    );
  }

  evicted(keys: number): void {
    this.#own.evictedKeys += keys;
  }

  leftTombstones(keys: number): void {
    this.#evictionsLeft -= keys;
    if (this.#evictionsLeft > 0) return;
    this.#evictionsLeft = EVICTIONS_PER_HEARTBEAT;
    this.releaseTombstones();
  }

  releaseTombstones(): void {
    this.#parts.sender.requestHeartbeat();
  }

  expired(keys: number): void {
    this.#own.expiredKeys += keys;
  }

  otherEvictors(): Iterable<Evictor> {
    if (this.#needsOwnKeys) return [];
    return this.#own.evictors.values().filter((evictor) => evictor !== this.#evictor);
  }

  largerEvictor(): Evictor | undefined {
    const other = this.#own.isCache ? this.#own.evictors.next() : undefined;
    if (other === undefined || other === this.#evictor || this.#needsOwnKeys) return undefined;
    const ownKeys = this.#evictor?.evictableKeys ?? 0;
    return other.evictableKeys > LARGER_FACTOR * ownKeys ? other : undefined;
  }

  /** Lets the other groups of the process evict this group's keys, until `end` is called. */
  start(evictor: Evictor): void {
    this.#evictor = evictor;
    this.#own.evictors.add(evictor);
  }

  end(): void {
    if (this.#evictor !== undefined) {
      this.#own.evictors.delete(this.#evictor);
    }
  }

  /** Whether this follower is full, or would be if it caught up. */
  isFull(index: number): boolean {
    const reporter = this.#find(index);
    return reporter !== undefined && this.#roomOf(reporter) <= 0;
  }

  reported(index: number, report: MemoryReport): void {
    const reporter = this.#find(index) ?? { index, report, acknowledged: false, paused: false };
    reporter.report = report;
    if (!this.#reporters.includes(reporter)) {
      this.#reporters.push(reporter);
    }
    this.#own.compare(this.#nameOf(reporter), report.limitBytes);
    this.review();
  }

  /** Called for each acknowledgement during catch-up. Returns whether the next page may follow. */
  allowsPage(index: number): boolean {
    const reporter = this.#find(index);
    if (reporter === undefined) {
      return true;
    }
    reporter.acknowledged = true;
    this.review();
    return !reporter.paused;
  }

  peerDown(index: number): void {
    this.#reporters = this.#reporters.filter((each) => each.index !== index);
    this.review();
  }

  /**
   * Decides which followers are full and which are paused. Called after each turn, and whenever a
   * follower's memory or state has changed.
   */
  review(leaderBytes = this.#parts.leadership.replica.bytes): void {
    let isCalm = true;
    for (const { paused, report } of this.#reporters) {
      isCalm &&= !paused && roomAt(report, leaderBytes) > 0;
    }
    this.#neededReporter = undefined;
    this.#followerTight = false;
    if (!isCalm) {
      this.#reviewFull();
    }
  }

  /**
   * Whether this leader evicts keys for every full follower, even one that the quorum does not
   * need. A partition's primary does that to keep all replicas up to date, because workers fill
   * unevenly.
   */
  get #evictsForAll(): boolean {
    return this.#parts.leader.assigned && this.eviction !== "none";
  }

  /**
   * Whether this group must evict its own keys, because a follower that it needs is overfull. Other
   * partitions may have other followers, so evicting there may not help that follower.
   */
  get #needsOwnKeys(): boolean {
    return this.#needed !== undefined && isOverfull(this.#needed);
  }

  get #needed(): FullNode | undefined {
    const it = this.#neededReporter;
    if (it === undefined) return undefined;
    const { limitBytes } = it.report;
    return { name: this.#nameOf(it), limitBytes, roomDataBytes: this.#roomOf(it) };
  }

  #reviewFull(): void {
    const { leader } = this.#parts;
    const full = this.#reporters
      .filter((each) => this.#isMember(each) && this.#roomOf(each) <= 0)
      .sort((one, other) => this.#roomOf(other) - this.#roomOf(one));
    const others = leader.followers.filter(({ connected, learner }, index) => {
      return connected && !learner && !full.some((each) => each.index === index);
    });
    const lacking = leader.writeQuorum - others.filter(({ synced }) => synced).length;
    const needed = full.slice(0, Math.max(0, lacking));
    // After an election no follower is synced yet. If enough followers with free memory are
    // connected, writes should wait for them to sync, instead of failing because another follower
    // is full.
    const othersSuffice = others.length >= leader.writeQuorum;
    const last = needed.findLast(({ index }) => !othersSuffice || leader.followers[index]?.synced);
    this.#neededReporter = last;
    this.#followerTight =
      last !== undefined || (this.#evictsForAll && full.some(({ paused }) => !paused));
    for (const reporter of this.#reporters) {
      this.#setPaused(reporter, this.#mustPause(reporter, needed.includes(reporter)));
    }
  }

  #mustPause({ index, report, acknowledged, paused }: Reporter, needed: boolean): boolean {
    const { leader, leadership } = this.#parts;
    const progress = leader.followers[index];
    if (progress?.connected !== true || !(acknowledged || progress.streaming)) {
      return false;
    }
    // Without a controller, never pause a follower whose memory limit is at least the leader's.
    // Data that fits in the leader also fits in that follower.
    const isAsLarge = report.limitBytes >= this.#own.limitBytes;
    if (isAsLarge && !leader.assigned) {
      return false;
    }
    return mustPause(report, {
      leaderBytes: leadership.replica.bytes,
      excessBytes: isAsLarge ? Math.max(0, -this.#own.roomDataBytes) : 0,
      learner: progress.learner,
      needed,
      refuses: this.full,
      paused,
    });
  }

  #setPaused(reporter: Reporter, paused: boolean): void {
    const { group, leader, logger } = this.#parts;
    const { index } = reporter;
    if (paused && (!reporter.paused || leader.followers[index]?.behind === false)) {
      // Pause by marking the follower as behind. Its next acknowledgement would resume replication,
      // but `allowsPage` prevents that for as long as the pause lasts.
      leader.fellBehind(index);
    }
    if (paused === reporter.paused) {
      return;
    }
    reporter.paused = paused;
    reporter.acknowledged = true;
    const neededBytes = paused ? this.#neededBytes(reporter) : 0;
    this.#peer(index)?.send({ type: "pause", group, epoch: leader.epoch, neededBytes });
    const follower = this.#nameOf(reporter);
    if (paused) {
      logger.warn("follower.paused", { follower, neededBytes });
    } else {
      logger.info("follower.resumed", { follower });
      this.#parts.sender.requestHeartbeat();
    }
  }

  /** The MAX_MEMORY with which this follower could catch up. */
  #neededBytes(reporter: Reporter): number {
    return toProcessBytes(toDataBytes(reporter.report.limitBytes) - this.#roomOf(reporter));
  }

  #roomOf({ report }: Reporter): number {
    return roomAt(report, this.#parts.leadership.replica.bytes);
  }

  #isMember({ index }: Reporter): boolean {
    const progress = this.#parts.leader.followers[index];
    return progress?.connected === true && !progress.learner;
  }

  #find(index: number): Reporter | undefined {
    return this.#reporters.find((each) => each.index === index);
  }

  #peer(index: number) {
    return this.#parts.links.peers[index];
  }

  #nameOf({ index }: Reporter): string {
    const peer = this.#peer(index);
    return peer?.peer?.node ?? peer?.address ?? "";
  }
}
