/**
 * One running node: who it is, its links, and its part in one group, or in many if it is a worker.
 * It is built from a clock, a source of randomness, a network and a storage, so that tests build
 * the same node from other ones.
 */
import { blankRecord } from "../api/group-record.ts";
import { INJECTED_BUG } from "../api/injected-bug.ts";
import type { ReadLevel } from "../api/service.ts";
import type { GroupChange, Storage, StoredGroup } from "../api/storage.ts";
import type { Cancel, Clock } from "../base/clock.ts";
import { invariant } from "../base/invariant.ts";
import type { Logger } from "../base/log.ts";
import { type Random, randomId } from "../base/random.ts";
import { type Follower, Leaderless } from "./follower/leaderless.ts";
import { Group } from "./group.ts";
import type { GroupOptions } from "./group-state.ts";
import { InboundLinks } from "./inbound-links.ts";
import { Journal, type Participant } from "./journal.ts";
import type { LabSettings } from "./leader/leadership.ts";
import { Builds, instanceOf } from "./links/builds.ts";
import { LinkPool } from "./links/link-pool.ts";
import type { Link, LinkEvents, Network } from "./links/network.ts";
import { SILENCE_MAX_MS } from "./links/peer-connection.ts";
import { moveMembers } from "./members.ts";
import type { HelloMessage } from "./messages.ts";
import { Pace } from "./pace.ts";

/** The number of the one group of a leader/follower set-up. */
const ONLY_GROUP = 0;
/** How often the node looks after its groups and links. */
const TICK_EVERY_MS = 500;

export interface NodeSettings {
  readonly nodeId: string;
  /** The URL under which others reach this node. */
  readonly address: string;
  readonly cluster: string;
  /**
   * A `leader` begins the group if there is none yet; afterwards the group knows who leads. A
   * `worker` has the groups that a controller gives it.
   */
  readonly role: "leader" | "follower" | "worker";
  /** URLs of the followers; a follower's own list means nothing. */
  readonly followers: readonly string[];
  /** URLs of all members in the order of their slots, if they have moved. */
  readonly members?: readonly string[] | undefined;
  /** The write quorum with which a new group begins. */
  readonly writeQuorum: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly replicationTimeoutMs: number;
  /** After how long without a leader a follower stands by itself; undefined: a person promotes. */
  readonly failoverMs?: number | undefined;
  /** Of reads that name none; undefined: local. */
  readonly readLevel?: ReadLevel | undefined;
  readonly linkQueueBytes: number;
  /** In the place of THRIFT_AFTER_TURNS, for the simulator, whose loads are short. */
  readonly thriftAfterTurns?: number;
  readonly pendingBytes: number;
  /** Of a worker: for all learners together that it brings up to date; unbounded unless given. */
  readonly rebalanceBytesPerSecond?: number;
}

export interface NodeParts {
  readonly settings: NodeSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly storage: Storage;
  readonly logger: Logger;
}

export class Node {
  readonly settings: NodeSettings;
  readonly lab: LabSettings;
  readonly journal: Journal;
  /** What this node stores survives the end of its process. */
  readonly durable: boolean;
  readonly #parts: NodeParts;
  readonly #hello: HelloMessage;
  readonly #pool: LinkPool;
  readonly #inbound: InboundLinks;
  readonly #groups = new Map<number, Group>();
  readonly #pace: Pace;
  /** Stored groups that nobody has opened yet. */
  readonly #stored: Map<number, StoredGroup>;
  /** Called when this node begins or ceases to lead a group, or a follower of it is synced. */
  groupChanged: (group: number) => void = () => {};
  /** Why this node is not a member of the group that it names; set by MembershipCheck. */
  notMember: string | undefined;
  readonly #leaderless = new Leaderless();
  #stopTicking: Cancel = () => {};
  #stopping = false;

  constructor(parts: NodeParts) {
    const { settings, storage } = parts;
    const { nodeId, address, cluster, role, writeQuorum } = settings;
    this.#parts = parts;
    this.settings = settings;
    this.lab = { minDelayMs: settings.minDelayMs, maxDelayMs: settings.maxDelayMs };
    this.durable = storage.durable;
    const instance = instanceOf(randomId(parts.random));
    const builds = new Builds();
    this.#hello = { type: "hello", cluster, node: nodeId, instance, address };
    const silenceMs = silenceFor(settings.failoverMs);
    this.#pool = new LinkPool({ ...parts, hello: this.#hello, builds, silenceMs });
    this.journal = new Journal(parts);
    this.#inbound = new InboundLinks({
      ...parts,
      hello: this.#hello,
      builds,
      groups: this.#groups,
      silenceMs,
      leaderLost: (leader, reason) => this.#leaderLost(leader, reason),
    });
    const { rebalanceBytesPerSecond = Number.POSITIVE_INFINITY } = settings;
    this.#pace = new Pace(parts.clock, rebalanceBytesPerSecond);
    this.#stored = new Map([...storage.load()].map((stored) => [stored.group, stored]));
    if (role !== "worker") {
      const members = [address, ...settings.followers];
      this.#add(ONLY_GROUP, {
        copy: 0,
        bootstrap: role === "leader" ? { members, writeQuorum } : undefined,
        stored: this.#moved(this.#takeStored(ONLY_GROUP)),
      });
    }
  }

  /** The stored group with the members where they are now, which is stored with the first turn. */
  #moved(stored: StoredGroup | undefined): StoredGroup | undefined {
    const { members, address } = this.settings;
    if (stored === undefined || members === undefined) {
      return stored;
    }
    const record = moveMembers(stored.record, { members, address });
    if (typeof record === "string") {
      this.#parts.logger.warn("settings.differ", { reason: record });
      return stored;
    }
    this.journal.schedule(once({ group: stored.group, record }));
    return { ...stored, record };
  }

  /** The one group of a leader or follower. */
  get group(): Group {
    const group = this.#groups.get(ONLY_GROUP);
    invariant(group !== undefined, "a leader or follower has its group");
    return group;
  }

  /** The greeting with which this node opens a link. */
  get hello(): HelloMessage {
    return this.#hello;
  }

  /** Why this follower's data may be old, in a sentence for people; undefined: it is not. */
  get warning(): string | undefined {
    return this.notMember ?? this.#leaderless.warning;
  }

  /** All groups of which this node has a replica, by their number. */
  get groups(): ReadonlyMap<number, Group> {
    return this.#groups;
  }

  /** Of a worker: the copy numbers of the groups that are stored and not open, by group. */
  get storedCopies(): ReadonlyMap<number, number> {
    return new Map([...this.#stored].map(([group, { record }]) => [group, record.copy ?? 0]));
  }

  /** Of a worker: what is stored under a number that is no partition's; given out once. */
  takeStored(group: number): StoredGroup | undefined {
    return this.#takeStored(group);
  }

  /**
   * Of a worker: opens its replica of the group with this copy number, and with what it remembers
   * of it. What it holds under another copy number is thrown away.
   */
  open(group: number, copy: number): Group {
    const open = this.#groups.get(group);
    if (open?.record.copy === copy) {
      return open;
    }
    open?.stop();
    const keeps = INJECTED_BUG === "old-copy-kept" && open !== undefined;
    const stored = keeps ? storedOf(open) : this.#takeStored(group);
    const discards = open !== undefined && !keeps;
    const opened = this.#add(group, { copy, bootstrap: undefined, stored, discards });
    opened.start();
    return opened;
  }

  /** Of a worker: it has no replica of this group any more. */
  discard(group: number): void {
    const stored = this.#takeStored(group);
    const open = this.#groups.get(group);
    if (open === undefined && stored === undefined) {
      return;
    }
    open?.stop();
    this.#groups.delete(group);
    const record = blankRecord(randomId(this.#parts.random));
    this.journal.schedule(once({ group, clearIncoming: true, adopt: true, record }));
  }

  #takeStored(group: number): StoredGroup | undefined {
    const stored = this.#stored.get(group);
    this.#stored.delete(group);
    return stored;
  }

  #add(
    group: number,
    options: Pick<GroupOptions, "copy" | "bootstrap" | "stored" | "discards">,
  ): Group {
    const { logger } = this.#parts;
    const added = new Group({
      ...this.#parts,
      ...this.settings,
      ...options,
      group,
      logger: this.settings.role === "worker" ? partitionLogger(logger, group) : logger,
      durable: this.durable,
      lab: this.lab,
      hello: this.#hello,
      pool: this.#pool,
      pace: this.#pace,
      journal: this.journal,
      changed: () => this.groupChanged(group),
    });
    this.#groups.set(group, added);
    return added;
  }

  /** This node accepts no more writes. */
  get stopping(): boolean {
    return this.#stopping;
  }

  start(): void {
    this.#stopTicking = this.#parts.clock.every(TICK_EVERY_MS, () => this.#tick());
    for (const group of this.#groups.values()) {
      group.start();
    }
  }

  /**
   * Where the group heals itself: settles what this node has accepted, gives the lead up, and
   * resolves when another one leads, or after `patienceMs`. At a follower there is nothing to do.
   */
  async handOver(timeoutMs: number): Promise<void> {
    const { group } = this;
    const { leader } = group;
    group.retire();
    // Where nobody is left to lead there is nothing to wait for.
    if (this.settings.failoverMs === undefined || leader?.reachesQuorum !== true) {
      return;
    }
    const { clock } = this.#parts;
    const deadlineMs = clock.nowMs() + timeoutMs;
    while (group.follower.leadership === undefined && clock.nowMs() < deadlineMs) {
      await new Promise<void>((resolve) => clock.after(5, resolve));
    }
  }

  /** Accepts no more writes, and resolves when no write or read waits, or after `patienceMs`. */
  async drain(timeoutMs: number): Promise<void> {
    this.#stopping = true;
    const { clock } = this.#parts;
    const deadlineMs = clock.nowMs() + timeoutMs;
    const busy = () => [...this.#groups.values()].some(({ leader }) => leader?.busy === true);
    while (busy() && clock.nowMs() < deadlineMs) {
      await new Promise<void>((resolve) => clock.after(5, resolve));
    }
  }

  /** Closes every link and stores nothing more. */
  stop(): void {
    this.#stopping = true;
    this.#stopTicking();
    for (const group of this.#groups.values()) {
      group.stop();
    }
    this.#pool.stop();
    this.journal.stop();
    this.#inbound.stop();
  }

  /** Takes a link that another node opened. */
  readonly accept = (link: Link): LinkEvents => this.#inbound.accept(link);

  #leaderLost(leader: string, reason: string): void {
    if (!this.#stopping) {
      this.#parts.logger.warn("leader.lost", { leader, reason });
      this.#leaderless.logged();
    }
  }

  /** What there is to say of a follower without a leader; not of a worker. */
  asFollower(): Follower {
    const { leader, follower, waitsFor, record, blank, leaderAddress } = this.group;
    const led = (leader ?? waitsFor ?? follower.leadership) !== undefined;
    return { address: this.settings.address, leaderAddress, record, led, blank };
  }

  #lookForLeader(): void {
    if (this.settings.role === "worker") {
      return;
    }
    const { clock, logger } = this.#parts;
    if (this.#leaderless.check(this.asFollower(), clock.nowMs())) {
      logger.warn("leader.missing", { reason: this.warning });
    }
  }

  #tick(): void {
    for (const group of this.#groups.values()) {
      group.tick();
    }
    this.#pool.tick();
    this.#lookForLeader();
    this.#inbound.tick();
  }
}

/**
 * How long a link may be silent. Where a group heals itself, followers have given up a frozen
 * leader by the time at which they may replace it; two pings fit in between.
 */
function silenceFor(failoverMs: number | undefined): number {
  return failoverMs === undefined
    ? SILENCE_MAX_MS
    : Math.min(SILENCE_MAX_MS, Math.max(2 * TICK_EVERY_MS, failoverMs - TICK_EVERY_MS));
}

/** Only for the mistake `old-copy-kept`. */
function storedOf({ record, replica }: Group): StoredGroup {
  const all = Number.POSITIVE_INFINITY;
  return { group: ONLY_GROUP, record, entries: replica.above(0, all, all) };
}

/** Stores one change that nobody waits for. */
function once(change: GroupChange): Participant {
  let changes = [change];
  return {
    takeChanges: () => {
      const taken = changes;
      changes = [];
      return taken;
    },
    persisted: () => {},
    storageFailed: () => {},
  };
}

/**
 * The log of one group among many: names the partition in each line. What is news in a single group
 * is routine where a controller moves hundreds of them and reports that itself, so it is a detail
 * here.
 */
function partitionLogger(logger: Logger, partition: number): Logger {
  return {
    debug: (event, fields) => logger.debug(event, { partition, ...fields }),
    info: (event, fields) => logger.debug(event, { partition, ...fields }),
    warn: (event, fields) => logger.warn(event, { partition, ...fields }),
    error: (event, fields) => logger.error(event, { partition, ...fields }),
  };
}
