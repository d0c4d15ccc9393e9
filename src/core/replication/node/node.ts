/**
 * A running node: its identity, its links, and its replica of one group, or of many if it is a
 * worker. The clock, random source, network and storage are injected, so that tests can run the
 * same code on simulated ones.
 */

import { type Cancel, poll } from "#base/clock.ts";
import { invariant } from "#base/invariant.ts";
import type { Logger } from "#base/logging/log.ts";
import { randomId } from "#base/random.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { memoryShortage } from "#base/text/terms.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import {
  type GroupChange,
  LEVEL_GROUP,
  levelChange,
  type Storage,
  type StoredGroup,
  storedLevelOf,
} from "../../contracts/interfaces/storage.ts";
import { isMuchFaster } from "../../contracts/protocol/disk.ts";
import { emptyRecord } from "../../contracts/protocol/group-record.ts";
import type { HelloMessage } from "../../contracts/protocol/messages.ts";
import { FEATURE_LEVEL_MAX, FEATURE_LEVEL_MIN } from "../../contracts/protocol/protocol.ts";
import type { Replica } from "../../entries/replica.ts";
import { Builds } from "../../links/builds.ts";
import { CrashProber } from "../../links/crash-prober.ts";
import { FeatureLevel } from "../../links/feature-level.ts";
import { LinkPool } from "../../links/link-pool.ts";
import type { Link, LinkEvents, Network } from "../../links/network.ts";
import { SILENCE_MAX_MS } from "../../links/peer-connection.ts";
import { Reachability } from "../../links/reachability.ts";
import { LinkRefusals } from "../../links/refusals.ts";
import { inheriting } from "../bug-effects.ts";
import { Group } from "../group/group.ts";
import { type Probed, probe } from "../membership/probe.ts";
import { MEMBER, type Standing } from "../membership/standing.ts";
import type { Environment, GroupOptions, LabSettings, NodeSettings } from "../options.ts";
import { CatchUpThrottle } from "../resources/catch-up-throttle.ts";
import { DISK_WINDOW_MS, DiskMonitor, slowDiskAdvice } from "../resources/disk-monitor.ts";
import { DiskRoom } from "../resources/disk-room.ts";
import { Images } from "../resources/images.ts";
import { Journal, type Participant } from "../resources/journal.ts";
import { Memory } from "../resources/memory.ts";
import { Applicants } from "./applicants.ts";
import { ConfigRevert } from "./config-revert.ts";
import { NodeEvents } from "./events.ts";
import { InboundLinks, type LinkAcceptors } from "./inbound-links.ts";
import { Leaderless, type LeaderlessState } from "./leaderless.ts";
import { QuorumSetting, quorumSettingOf } from "./quorum-setting.ts";
import { RowWriter } from "./row-writer.ts";
import { checkStoredRole } from "./stored-role.ts";
import { Urgency } from "./urgency.ts";

/** The group number in a cluster without partitions. */
const ONLY_GROUP = 0;
/** The interval of the periodic work on groups and links. */
const TICK_EVERY_MS = 500;
/** If a tick is late by more than this, the process is assumed to have stalled. */
const LATE_MS = 50;

export interface NodeParts extends Environment {
  readonly settings: NodeSettings;
  readonly network: Network;
  readonly storage: Storage;
  /** Reads the process's resident memory, for the status only. */
  readonly residentBytes?: () => number;
}

export class Node {
  readonly settings: NodeSettings;
  /** The node's clock. It owns all timers and tasks of the node, and `close` ends them. */
  readonly clock: Owner;
  readonly lab: LabSettings;
  readonly configRevert: ConfigRevert;
  /** Undefined on a worker. */
  readonly quorumSetting: QuorumSetting | undefined;
  readonly journal: Journal;
  readonly disk: DiskMonitor;
  readonly memory: Memory;
  /** Whether stored data survives a restart. */
  readonly durable: boolean;
  readonly builds: Builds;
  readonly refusals: LinkRefusals;
  readonly reachability: Reachability;
  /** The `hello` that this node sends on each link. */
  readonly hello: HelloMessage;
  /** On a worker, the ID of its cluster once it is known; set by Worker. */
  clusterId: string | undefined;
  readonly #parts: NodeParts;
  readonly #pool: LinkPool;
  readonly #inbound: InboundLinks;
  readonly #groups = new Map<number, Group>();
  readonly #throttle: CatchUpThrottle;
  readonly #images: Images;
  readonly #rowWriter: RowWriter | undefined;
  /** Stored groups that have not been opened yet. */
  readonly #stored: Map<number, StoredGroup>;
  readonly events = new NodeEvents();
  /** The handlers of incoming call and topic links. Callee and Mesh register them. */
  readonly acceptors: LinkAcceptors = {};
  readonly applicants: Applicants = new Applicants(this);
  readonly #prober: CrashProber;
  /** The address of the leader or candidate whose link closed last. */
  #lost = "";
  readonly #leaderless = new Leaderless();
  readonly #urgency: Urgency;
  /** The time of the last tick, on `ownClock`, which does not count this node's known long work. */
  #tickedAtMs = 0;
  #stopTicking: Cancel = () => {};
  #stopping = false;
  /** Such a node may never catch up, and would then seem to be waiting for an election. */
  #hasHandedOver = false;
  #heardAtMs = Number.NEGATIVE_INFINITY;

  constructor(given: NodeParts) {
    this.clock = new Owner(given.clock);
    const parts = { ...given, clock: this.clock };
    const { settings, storage } = parts;
    const { role } = settings;
    this.#parts = parts;
    this.settings = settings;
    this.lab = { minDelayMs: settings.minDelayMs, maxDelayMs: settings.maxDelayMs };
    this.configRevert = new ConfigRevert({
      ...parts,
      lab: this.lab,
      leader: () => (role === "worker" ? undefined : this.group.leader),
    });
    this.durable = storage.durable;
    const replicas = () => Array.from(this.#groups.values(), ({ replica }) => replica);
    this.memory = new Memory(settings, parts.logger, parts.residentBytes, replicas);
    this.hello = createHello(parts, this);
    this.#stored = new Map([...storage.load()].map((stored) => [stored.group, stored]));
    checkStoredRole(this.#stored.values(), role);
    const refusals = new LinkRefusals(parts.clock);
    this.refusals = refusals;
    const builds = new Builds({ level: this.#loadLevel(), refusals, logger: parts.logger });
    this.builds = builds;
    const silenceMs = silenceFor(settings.failoverMs);
    const disk = new DiskMonitor({
      windowMs: settings.failoverMs ?? DISK_WINDOW_MS,
      advice: slowDiskAdvice(settings),
      logger: parts.logger,
    });
    this.disk = disk;
    const heard = (atMs: number) => (this.#heardAtMs = atMs);
    const linkParts = { ...parts, hello: this.hello, builds, refusals, silenceMs, disk, heard };
    this.#pool = new LinkPool(linkParts);
    this.journal = new Journal({ ...parts, disk });
    disk.room = storage.space && new DiskRoom(storage.space, this, parts.logger);
    this.#inbound = new InboundLinks({
      ...linkParts,
      groups: this.#groups,
      leaderLost: (leader, reason) => this.#leaderLost(leader, reason),
      candidateLost: (candidate) => this.#checkForCrash(candidate),
      dialed: (dialer) => {
        this.#pool.retryNow(dialer);
        this.events.emit("dialed", dialer);
      },
      acceptors: this.acceptors,
      storeId: () => this.storeId,
    });
    this.reachability = this.#createReachability();
    this.#urgency = new Urgency({
      nodeId: settings.nodeId,
      groups: this.#groups,
      clock: parts.clock,
      failoverMs: settings.failoverMs,
      aliveAtMs: (link) => this.#inbound.aliveAtMs(link),
    });
    this.#prober = new CrashProber({
      ...linkParts,
      timeoutMs: SILENCE_MAX_MS,
      awaited: () => this.#awaited,
      crashed: (peer) => this.group.roles.peerCrashed(peer),
    });
    const { rebalanceBytesPerSecond = Number.POSITIVE_INFINITY } = settings;
    this.#throttle = new CatchUpThrottle(parts.clock, rebalanceBytesPerSecond);
    const { files } = storage;
    const room = { memory: this.memory, directory: files?.directory };
    this.#images = new Images({ ...parts, ...room, pieceBytes: settings.catchUpBytes });
    this.#rowWriter = files && new RowWriter({ ...parts, files, groups: this.#groups });
    if (files) files.replicaOf = (group) => this.#journaledReplica(group);
    this.quorumSetting = role === "worker" ? undefined : this.#addOnlyGroup();
  }

  #journaledReplica(number: number): Replica | undefined {
    const group = this.#groups.get(number);
    return group?.isJournaled && !group.replica.isLoading ? group.replica : undefined;
  }

  #loadLevel(): FeatureLevel {
    const max = this.hello.featureLevelMax;
    const store = (featureLevel: number) => {
      this.journal.schedule(once(levelChange(featureLevel)));
      if (featureLevel > FEATURE_LEVEL_MIN)
        this.#parts.logger.info("upgrade.complete", { featureLevel });
    };
    return new FeatureLevel({
      stored: storedLevelOf(this.takeStored(LEVEL_GROUP), max),
      max,
      store,
    });
  }

  #createReachability(): Reachability {
    return new Reachability({
      ...this.#parts,
      hello: this.hello,
      failoverMs: this.settings.failoverMs,
      leaders: () =>
        [...this.#groups.values()].flatMap((one) => one.follower.leadership?.address ?? []),
      lacksLink: (address) => this.#pool.isDown(address),
      hasDialed: (peer) => this.#inbound.dialers.some((one) => one.instance === peer.instance),
    });
  }

  #addOnlyGroup(): QuorumSetting {
    const { address, followers, role, writeQuorum, defaultQuorum } = this.settings;
    const members = [address, ...followers];
    const bootstrap = role === "leader" ? { members, writeQuorum, defaultQuorum } : undefined;
    const quorumSetting = quorumSettingOf(this.settings);
    this.#add(ONLY_GROUP, {
      copy: 0,
      bootstrap,
      quorumSetting,
      stored: this.takeStored(ONLY_GROUP),
    });
    return new QuorumSetting(this, this.#parts.logger);
  }

  /** Asks the node at this address for its state, before it is added to the group. */
  probe(address: string): Promise<Probed> {
    return probe(address, { ...this.#parts, hello: this.hello, builds: this.builds });
  }

  /** The only group of a node that is not a worker. */
  get group(): Group {
    const group = this.#groups.get(ONLY_GROUP);
    invariant(group !== undefined, "a leader or follower has its group");
    return group;
  }

  /** The ID of this node's partitioned cluster or group, once it has joined one. */
  get storeId(): string | undefined {
    return this.settings.role === "worker" ? this.clusterId : this.group.record.identity?.groupId;
  }

  /** The feature level that all members support. */
  get featureLevel(): number {
    return this.builds.level.current;
  }

  /**
   * Whether this node was removed from its group. Every request asks, so cheap checks come first.
   */
  get removed(): boolean {
    if (this.settings.role === "worker") return false;
    const { group } = this;
    if (group.leader !== undefined) return false;
    return group.follower.leadership === undefined && group.roster.removed;
  }

  /** Whether this node waits for the leader to add it, because it has AUTO_JOIN. */
  get asksToJoin(): boolean {
    return this.#groups.get(ONLY_GROUP)?.roster.asksToJoin === true;
  }

  /** Where this node stands in relation to its group. */
  get standing(): Standing {
    return this.settings.role === "worker" ? MEMBER : this.group.standing;
  }

  /** What an operator must do before this node can serve. Requests then wait for no leader. */
  get requiredAction(): string | undefined {
    const { advice, needsOperator } = this.standing;
    return needsOperator ? advice.reason : undefined;
  }

  /** Why this node's data may be stale, if it may be. */
  get warning(): string | undefined {
    if (this.settings.role === "worker" || this.group.isPlainMember)
      return this.#leaderless.warning;
    const { kind, advice, needsOperator } = this.standing;
    const isOutside = needsOperator || kind === "outsider" || kind === "second group";
    return isOutside ? advice.reason : this.#leaderless.warning;
  }

  /**
   * Why clients should avoid this node, or undefined. They should avoid it if its disk is slow, it
   * leads no group, and one of its leaders has a much faster disk. Each commit blocks all requests
   * on this node, even those that it only forwards.
   */
  get tooSlow(): string | undefined {
    const own = this.disk.status;
    const groups = own.slow ? [...this.#groups.values()] : [];
    const isOutpaced = groups.some(({ follower: { leadership } }) => {
      return leadership && isMuchFaster(this.#inbound.diskOf(leadership.address), own);
    });
    if (!isOutpaced || groups.some(({ leader }) => leader !== undefined)) return undefined;
    return (
      memoryShortage() ??
      `This node's disk is slow (${Math.round(own.commitMs)} ms per commit), which delays ` +
        "every request here; use another node, and check or replace the disk."
    );
  }

  /**
   * How long this node has heard from no peer, beyond the ping interval; 0 if a peer is busy with
   * long work.
   */
  get silentMs(): number {
    const { ownClock, isAnyPeerWorking } = this.clock.longWork;
    return isAnyPeerWorking ? 0 : Math.max(0, ownClock.nowMs() - this.#heardAtMs - TICK_EVERY_MS);
  }

  /** All groups of which this node has a replica, by number. */
  get groups(): ReadonlyMap<number, Group> {
    return this.#groups;
  }

  /** On a worker, the records of the groups that are stored but not open, by group. */
  get storedRecords(): ReadonlyMap<number, StoredGroup["record"]> {
    return new Map([...this.#stored].map(([group, { record }]) => [group, record]));
  }

  /** The open replicas whose entries in memory equal those on disk, by group. */
  get storedReplicas(): Map<number, Replica> {
    const stored = [...this.#groups].filter(([, { isStored }]) => isStored);
    return new Map(stored.map(([group, { replica }]) => [group, replica]));
  }

  /** Returns this group's data as loaded at startup, and forgets it. Later calls get undefined. */
  takeStored(group: number): StoredGroup | undefined {
    const stored = this.#stored.get(group);
    this.#stored.delete(group);
    return stored;
  }

  /**
   * On a worker, opens the replica with this replica number and loads its stored state. Data stored
   * under another replica number is discarded.
   */
  open(group: number, copy: number): Group {
    const open = this.#groups.get(group);
    if (open?.record.copy === copy) {
      return open;
    }
    open?.stop();
    let data = { stored: this.takeStored(group), discards: open !== undefined };
    if (INJECTED_BUG === "old-copy-kept" && open) data = inheriting(open);
    const opened = this.#add(group, { copy, bootstrap: undefined, ...data });
    opened.roles.start();
    return opened;
  }

  /** On a worker, deletes the replica of this group. */
  discard(group: number): void {
    const stored = this.takeStored(group);
    const open = this.#groups.get(group);
    if (open === undefined && stored === undefined) {
      return;
    }
    open?.stop();
    this.#groups.delete(group);
    const record = emptyRecord(randomId(this.#parts.random));
    this.journal.schedule(once({ group, clearIncoming: true, adopt: true, record }));
  }

  #add(
    group: number,
    options: Pick<GroupOptions, "copy" | "bootstrap" | "quorumSetting" | "stored" | "discards">,
  ): Group {
    const { logger } = this.#parts;
    const added = new Group({
      ...this.#parts,
      ...this.settings,
      ...options,
      group,
      requestClock: this.clock,
      logger: this.settings.role === "worker" ? partitionLogger(logger, group) : logger,
      durable: this.durable,
      lab: this.lab,
      hello: this.hello,
      builds: this.builds,
      pool: this.#pool,
      throttle: this.#throttle,
      images: this.#images,
      memory: this.memory,
      journal: this.journal,
      replicaCount: () => Math.max(1, this.#groups.size),
      disk: this.disk,
      dialerDisk: (address) => this.#inbound.diskOf(address),
      changed: () => this.events.emit("groupChanged", group),
      followed: () => this.events.emit("followed"),
      returned: () => this.events.emit("returned"),
    });
    this.#groups.set(group, added);
    return added;
  }

  /** Whether this node has stopped accepting writes. */
  get stopping(): boolean {
    return this.#stopping;
  }

  /** Starts the node. Before this call, the node writes to storage only if it is given a link. */
  start(): void {
    const { members, role } = this.settings;
    if (members !== undefined && role !== "worker") this.group.moveMembers(members);
    this.quorumSetting?.start();
    this.clock.scheduler.holds = (ms) =>
      !this.#stopping && !this.#hasHandedOver && this.#urgency.holdsSlowJobs(ms);
    this.#stopTicking = this.clock.every(TICK_EVERY_MS, () => this.#tick());
    for (const group of this.#groups.values()) {
      group.roles.start();
    }
  }

  /**
   * With automatic failover, commits the pending writes, steps down, and resolves when another node
   * leads or after `timeoutMs`. On a follower it resolves immediately.
   */
  async handOver(timeoutMs: number): Promise<void> {
    const { group } = this;
    const { leader } = group;
    if (this.settings.failoverMs === undefined) return;
    group.roles.retire();
    // Without other voters, or a quorum of them, no successor can be elected, so do not wait.
    if (leader?.reachesQuorum !== true || group.roster.voterAddresses.length === 1) {
      return;
    }
    await poll(this.clock, () => group.follower.leadership !== undefined, { timeoutMs });
    this.#hasHandedOver = true;
  }

  /** Stops accepting writes, and resolves when no request is waiting or after `timeoutMs`. */
  async drain(timeoutMs: number): Promise<void> {
    this.#stopping = true;
    const isIdle = () => this.#groups.values().every(({ leader }) => leader?.busy !== true);
    await poll(this.clock, isIdle, { timeoutMs });
    // A write that needs no follower completes with the next commit, so wait for such writes
    // without a timeout, however slow the disk is.
    const isStoring = ({ leader }: Group) =>
      leader?.quorum.writes === 0 &&
      leader.busy &&
      leader.pendingCount > 0 &&
      !this.journal.failure;
    await poll(this.clock, () => !this.#groups.values().some(isStoring), {});
  }

  /** Closes all links and stops writing to storage. */
  stop(): void {
    this.#stopping = true;
    this.#stopTicking();
    for (const group of this.#groups.values()) {
      group.stop();
    }
    this.#pool.stop();
    this.#prober.stop();
    this.reachability.stop();
    this.journal.stop();
    this.#inbound.stop();
  }

  /** The last step of a shutdown. Requests that are still waiting get no answer. */
  close(): void {
    this.stop();
    this.clock.end();
  }

  /**
   * Moves a small store from its block files into rows, and returns `storedReplicas`. Call it
   * after `close`.
   */
  finishStoring(): Map<number, Replica> {
    this.#rowWriter?.finishIfSmall();
    return this.storedReplicas;
  }

  /** The files in which this node has saved lost writes, and which nobody has deleted yet. */
  get savedFiles(): string[] {
    return this.#parts.savedFiles?.() ?? [];
  }

  /** The addresses of the nodes that have a link open to this one. */
  get dialers(): readonly string[] {
    return this.#inbound.dialers.map(({ address }) => address);
  }

  /** The addresses of the nodes that asked to be added when they opened their link to this one. */
  get askingToJoin(): readonly string[] {
    return this.#inbound.dialers.flatMap(({ address, asksToJoin }) => (asksToJoin ? address : []));
  }

  readonly accept = (link: Link): LinkEvents => this.#inbound.accept(link);

  #leaderLost({ node: leader, address }: HelloMessage, reason: string | undefined): void {
    if (this.#stopping) return;
    this.#checkForCrash(address);
    if (reason !== undefined) {
      this.#parts.logger.warn("leader.lost", { leader, reason });
      this.#leaderless.logged();
      this.events.emit("leaderDisconnected");
    }
  }

  /** The nodes whose crash would end this node's wait for a leader. */
  get #awaited(): string[] {
    const { leader, follower, roles } = this.group;
    const { successorAddress } = roles;
    if (successorAddress !== undefined && !leader) return [this.#lost, successorAddress];
    return (leader ?? follower.leadership) ? [] : [this.#lost];
  }

  #checkForCrash(address: string): void {
    if (this.#stopping || this.settings.role === "worker") return;
    this.#lost = address;
    this.#prober.stop();
    this.#prober.check();
  }

  /** Returns the state that the warning about a missing leader depends on. Not for workers. */
  asFollower(): LeaderlessState {
    const { leader, follower, waitsFor, record, empty, leaderAddress } = this.group;
    const led = (leader ?? waitsFor ?? follower.leadership) !== undefined;
    return { settings: this.settings, leaderAddress, record, led, empty };
  }

  #lookForLeader(): void {
    if (this.settings.role === "worker" || this.group.roster.removed) {
      return;
    }
    const { clock, logger } = this.#parts;
    if (this.#leaderless.check(this.asFollower(), clock.nowMs())) {
      logger.warn("leader.missing", { reason: this.warning });
    }
  }

  #tick(): void {
    // After a stall, this timer may fire before the messages that arrived meanwhile are read. That
    // time (`unreadMs`) must not count as silence of the peers.
    const gapMs = this.clock.longWork.ownClock.nowMs() - this.#tickedAtMs;
    const unreadMs = gapMs > TICK_EVERY_MS + LATE_MS ? gapMs : 0;
    this.#tickedAtMs += gapMs;
    if (this.disk.tick(this.clock.nowMs())) this.#groups.values().next().value?.storeRecord();
    for (const group of this.#groups.values()) {
      group.tick();
    }
    this.configRevert.tick();
    this.quorumSetting?.check();
    this.memory.tick();
    this.disk.room?.tick();
    this.#images.freeDiskIfShort();
    this.#rowWriter?.startNext();
    this.#urgency.check();
    this.#pool.tick(unreadMs);
    for (const dialer of this.#inbound.dialers) this.#pool.checkClaim(dialer);
    this.#lookForLeader();
    if (this.settings.role !== "worker") this.applicants.update();
    const links = { hears: this.silentMs < TICK_EVERY_MS, isBusy: this.#inbound.isBusy };
    this.reachability.tick(TICK_EVERY_MS, links);
    this.#inbound.tick(unreadMs);
  }
}

/**
 * Returns how long a link may be silent. With automatic failover, followers must have dropped a
 * frozen leader by the time they may replace it. The result always allows for two pings.
 */
function silenceFor(failoverMs: number | undefined): number {
  return failoverMs === undefined
    ? SILENCE_MAX_MS
    : Math.min(SILENCE_MAX_MS, Math.max(2 * TICK_EVERY_MS, failoverMs - TICK_EVERY_MS));
}

/** Returns a participant that stores one change and needs no callback. */
function once(change: GroupChange): Participant {
  const changes = [change];
  return { takeChanges: () => changes.splice(0) };
}

/**
 * Returns a logger that adds the partition to each line and lowers `info` to `debug`. Events that
 * matter in a single group are routine when a controller moves hundreds of groups, and the
 * controller logs those moves itself.
 */
function partitionLogger(logger: Logger, partition: number): Logger {
  return {
    debug: (event, fields) => logger.debug(event, { partition, ...fields }),
    info: (event, fields) => logger.debug(event, { partition, ...fields }),
    warn: (event, fields) => logger.warn(event, { partition, ...fields }),
    error: (event, fields) => logger.error(event, { partition, ...fields }),
  };
}

function createHello({ settings, storage, random, build }: NodeParts, node: Node): HelloMessage {
  const { featureLevelMax = FEATURE_LEVEL_MAX } = settings;
  return {
    type: "hello",
    cluster: settings.cluster,
    node: settings.nodeId,
    address: settings.address,
    instance: randomId(random),
    purpose: "replication",
    get asksToJoin() {
      return node.asksToJoin;
    },
    build: build?.id,
    get clusterId() {
      return node.clusterId;
    },
    hasDisk: storage.durable,
    // Without FAILOVER_TIMEOUT, this node would neither campaign when asked, nor hand over later.
    leaderPriority: settings.failoverMs === undefined ? 0 : settings.leaderPriority,
    featureLevelMax,
  };
}
