/** Decides which node Redis clients are sent to; see DESIGN.md. */

import type { Cancel } from "#base/clock.ts";
import type { DiscoveryMode } from "#base/keyspace/discovery-modes.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { INJECTED_BUG } from "#core/contracts/injected-bug.ts";
import type { Isolation, Peers } from "#core/contracts/interfaces/peers.ts";
import { type Channels, SWITCH_MASTER } from "../pubsub/channels.ts";
import { Announcer } from "./announcer.ts";
import { chooserOf, type Endpoint, textOf } from "./endpoint.ts";
import { type Shard, type ShardNode, shardOf } from "./shard.ts";
import { type Description, type Health, Surveys } from "./surveys.ts";

/** Without automatic failover, how long a node without a leader still names itself as master. */
const GRACE_MS = 4_000;

/** What a node knows about itself without asking the other nodes. */
export interface Standing {
  /** A member's address in its group, or a worker's ID. */
  readonly id: string;
  /** Why the node can't serve even with a leader. The text continues "This node …". */
  readonly fault: string | undefined;
  /** The epoch in which the node leads or follows. It is 0 without a leader, and at a worker. */
  readonly epoch: number;
  readonly leads: boolean;
  /**
   * Whether the node leads with enough followers to write. For a worker, whether it leads a
   * partition that needs no follower.
   */
  readonly commits: boolean;
  /** The IDs of the voters in the node's group. */
  readonly voters: readonly string[];
  /** The IDs of the members that clients may read from, which leaves out those that still join. */
  readonly members: readonly string[];
  /** The IDs of the read-only members. */
  readonly readOnly: readonly string[];
  /** Whether the group could commit a write without the nodes that have these IDs. */
  mayCommitWithout(ids: readonly string[]): boolean;
}

/** What a node that calls itself a replica says about its master. */
export interface MasterLink {
  readonly master: Endpoint | undefined;
  readonly isUp: boolean;
}

export interface DiscoveryOptions {
  /**
   * This node's Redis address. Undefined without a Redis port; the node then only answers surveys.
   */
  readonly own: Endpoint | undefined;
  readonly standing: () => Standing;
  readonly isWorker: boolean;
  readonly failoverMs: number | undefined;
  readonly redisDiscovery: DiscoveryMode;
  readonly sentinelName: string;
  readonly peers: Peers;
  readonly channels: Pick<Channels, "announce" | "local">;
  readonly clock: ProcessClock;
}

export class Discovery {
  /**
   * Whether `otherOwner` had a result at the last review. Every command asks, so the owner's
   * commands cost only this field.
   */
  redirects = false;
  readonly #options: DiscoveryOptions;
  readonly #surveys: Surveys;
  readonly #announcer: Announcer;
  /** The latest leader that has described itself. */
  #lastLeader: Description | undefined;
  #waitingSinceMs: number | undefined;
  #stopping = false;
  #namedNobody = false;
  readonly #redirectWatchers = new Set<() => void>();
  /** Where and why the node redirected at the last review. */
  #redirection: string | undefined;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
    this.#announcer = new Announcer(options.sentinelName, options.channels);
    this.#surveys = new Surveys({
      ...options,
      describe: () => {
        const { id, epoch, leads } = options.standing();
        return {
          id,
          led: leads ? epoch : 0,
          endpoint: options.own,
          health: this.#health(),
          isCluster: this.mode === "cluster",
        };
      },
      learned: (other) => this.#learned(other),
    });
  }

  get mode(): DiscoveryMode {
    return this.#options.redisDiscovery;
  }

  get own(): Endpoint | undefined {
    return this.#options.own;
  }

  get name(): string {
    return this.#options.sentinelName;
  }

  get epoch(): number {
    return this.#options.standing().epoch;
  }

  /** Why clients should leave this node, if they should. The text continues "This node …". */
  get unavailable(): string | undefined {
    const { standing, isWorker, failoverMs, clock } = this.#options;
    if (INJECTED_BUG === "draws-clients") return undefined;
    const health = this.#health();
    if (health === "failed") return standing().fault ?? "is stopping";
    if (health === "serving" || this.#waitingSinceMs === undefined) return undefined;
    const waitedMs = clock.longWork.ownClock.nowMs() - this.#waitingSinceMs;
    const graceMs = failoverMs === undefined ? GRACE_MS : 2 * failoverMs;
    if (waitedMs < graceMs || !this.#mayHaveBetterNode()) return undefined;
    return isWorker ? "reaches no other worker" : "has no leader that accepts writes";
  }

  /**
   * Why this node sends cluster clients away, if it does. It keeps them while they have no better
   * node, so that they can still read. Every command asks, so a serving node returns at once.
   */
  get clusterDown(): string | undefined {
    if (this.#waitingSinceMs === undefined || this.mode !== "cluster") return undefined;
    return this.#mayHaveBetterNode() ? this.unavailable : undefined;
  }

  /**
   * The owner of the slots, if cluster clients are to be redirected to it. It never has this node's
   * address, which nodes behind one load balancer share.
   */
  otherOwner(): Endpoint | undefined {
    if (this.mode !== "cluster" || this.own === undefined) return undefined;
    const leader = this.#leader();
    const owner = leader !== undefined && leader.health !== "failed" ? leader : this.#newerLeader();
    return this.#isOwn(owner?.endpoint) ? undefined : owner?.endpoint;
  }

  /** Calls back whenever this node may have begun to redirect other commands than before. */
  watchRedirects(changed: () => void): Cancel {
    this.#redirectWatchers.add(changed);
    return () => this.#redirectWatchers.delete(changed);
  }

  /** Whether this node takes the place of a leader that its clients can't be sent to. */
  get actsForLeader(): boolean {
    const leader = this.#leader();
    if (leader?.endpoint !== undefined) return this.#isOwn(leader.endpoint);
    return this.own === undefined || (leader !== undefined && !this.#isSentinelReplica());
  }

  /** Undefined if this node calls itself a master. */
  masterLink(): MasterLink | undefined {
    const mayBeReplica = this.mode === "cluster" || this.#isSentinelReplica();
    if (!mayBeReplica || this.actsForLeader) return undefined;
    const master = this.otherOwner() ?? this.#leader()?.endpoint;
    if (master === undefined && this.#options.standing().leads) return undefined;
    return { master, isUp: this.#health() === "serving" };
  }

  /**
   * The reason why this node refuses pub/sub, or undefined if it serves pub/sub. A leader that is
   * cut off still serves it while it can commit writes, or while its clients have no better node to
   * go to.
   */
  get isolation(): Isolation | undefined {
    const { isolation } = this.#options.peers;
    if (isolation !== "cut-off") return isolation;
    const { leads, commits } = this.#options.standing();
    return leads && (commits || !this.#mayHaveBetterNode()) ? undefined : isolation;
  }

  /**
   * Returns the master to name to the client at this IP address, or undefined to name none. This
   * node must have a Redis port.
   */
  async master(ip: string): Promise<Endpoint | undefined> {
    this.#announcer.wasAsked = true;
    if (this.#options.isWorker || this.#lacksLeaderAddress()) await this.#surveys.refresh();
    this.check();
    const chosen = chooserOf(this.#masters())(ip);
    if (chosen !== undefined || this.unavailable !== undefined) return chosen;
    if (this.#isSentinelReplica()) return undefined;
    this.#announcer.stoodIn = true;
    return this.#options.own;
  }

  async sentinels(): Promise<Endpoint[]> {
    await this.#surveys.refresh();
    return endpointsOf(this.#worthAsking());
  }

  survey(): Promise<void> {
    return this.#surveys.refresh();
  }

  /** The read-only members as of the last survey. They are the replicas for Sentinel clients. */
  replicas(): readonly ShardNode[] {
    const { readOnly, leads } = this.#options.standing();
    const master = leads ? this.own : this.#leader()?.endpoint;
    return shardOf(master, this.#nodesAmong(readOnly)).others;
  }

  /** Returns the group as a cluster client at this IP address is to see it. See `master`. */
  async shard(ip: string): Promise<Shard> {
    await this.#surveys.refresh();
    const master = await this.master(ip);
    // Cluster clients also ask while their master works, so a stand-in could draw them away from
    // it. The lost leader is no better node, although it counts as reached for a few more seconds.
    const standsIn = this.#masters().length === 0;
    const mayDraw = standsIn && this.#mayHaveBetterNode(this.#lastLeader?.id);
    const owner = mayDraw ? undefined : master;
    const { id, members } = this.#options.standing();
    return shardOf(owner, this.#nodesAmong([id, ...members]));
  }

  /** The nodes with these IDs that have a Redis port. This node comes first. */
  #nodesAmong(ids: readonly string[]): ShardNode[] {
    const { own, standing } = this.#options;
    const up = this.#worthAsking();
    const others = this.#surveys.known.flatMap((one) =>
      one.endpoint && ids.includes(one.id)
        ? { endpoint: one.endpoint, isUp: up.includes(one) }
        : [],
    );
    if (own === undefined || !ids.includes(standing().id)) return others;
    return [{ endpoint: own, isUp: this.unavailable === undefined }, ...others];
  }

  /**
   * The other nodes that a client should know. A node that is not serving includes those that it
   * can't reach. Predis and redis-py replace their lists of nodes with this one, and would
   * otherwise be left with only a node that is cut off.
   */
  #worthAsking(): Description[] {
    const others = this.#health() === "serving" ? this.#surveys.reached : this.#surveys.known;
    return others.filter(({ health }) => health !== "failed");
  }

  /** The Redis port of the member at this address, if it is known. */
  endpointOf(address: string): Endpoint | undefined {
    return this.#surveys.known.find(({ id }) => id === address)?.endpoint;
  }

  /** Surveys the other nodes if needed, and announces changes. Call it every second. */
  check(): void {
    const { own, isWorker, channels } = this.#options;
    if (own === undefined) return;
    const hasClients = this.#announcer.wasAsked || channels.local.channel.has(SWITCH_MASTER);
    const watchesOthers = isWorker || (hasClients && this.#hasLeaderWithoutPort());
    if (watchesOthers || this.#health() !== "serving") void this.#surveys.refresh();
    this.#review();
  }

  /** Call this when the node's group changes, or when the node gains or loses its leader. */
  changed(): void {
    this.#surveys.outdate();
    // A worker waits for its periodic check, because many of its partitions change at once.
    if (!this.#options.isWorker) this.check();
  }

  /** Tells the other nodes that the Redis port is closing. */
  stop(): void {
    this.#stopping = true;
    this.check();
  }

  #learned(other: Description | undefined): void {
    const led = other?.led ?? 0;
    const isLatest = led === this.epoch || led > (this.#lastLeader?.led ?? 0);
    if (led > 0 && isLatest) this.#lastLeader = other;
    // A worker gets a `serving` description from every other worker each second. To save work, it
    // calls `#review` for those only once, at the end of the survey.
    if (!this.#options.isWorker || other?.health !== "serving") this.#review();
  }

  #health(): Health {
    const { standing, isWorker, own, peers } = this.#options;
    const { fault, epoch, leads, commits } = standing();
    if (fault !== undefined || this.#stopping) return "failed";
    if (commits) return "serving";
    const surveys = own !== undefined;
    if (isWorker) {
      const isAlone = surveys ? this.#surveys.reached.length === 0 : peers.isolation !== undefined;
      return isAlone || peers.count === 0 ? "waiting" : "serving";
    }
    if (leads || epoch === 0) return "waiting";
    const leader = this.#leader();
    return (leader === undefined ? !surveys : serves(leader)) ? "serving" : "waiting";
  }

  /** The leader that this node follows, once it has described itself. */
  #leader(): Description | undefined {
    return this.#lastLeader?.led === this.epoch ? this.#lastLeader : undefined;
  }

  /**
   * A leader that this node can't follow, as after its removal. A node that is merely waiting has
   * none, because during an election the lost leader counts as reached for a few more seconds.
   */
  #newerLeader(): Description | undefined {
    if (this.unavailable === undefined) return undefined;
    return this.#surveys.reached.find((one) => one.led > this.epoch && serves(one));
  }

  #isOwn(endpoint: Endpoint | undefined): boolean {
    return (
      endpoint !== undefined && this.own !== undefined && textOf(endpoint) === textOf(this.own)
    );
  }

  #isSentinelReplica(): boolean {
    const { id, readOnly } = this.#options.standing();
    return this.mode === "sentinel" && readOnly.includes(id);
  }

  #lacksLeaderAddress(): boolean {
    const { epoch, leads } = this.#options.standing();
    return epoch > 0 && !leads && this.#leader() === undefined;
  }

  #hasLeaderWithoutPort(): boolean {
    const leader = this.#leader();
    return leader !== undefined && leader.endpoint === undefined;
  }

  /**
   * Called when this node can't get writes committed. Returns whether its clients might find a
   * better node.
   */
  #mayHaveBetterNode(lostId?: string): boolean {
    const { id, voters, mayCommitWithout } = this.#options.standing();
    const reached = this.#surveys.reached.filter((one) => one.id !== lostId);
    if (reached.some(serves)) return true;
    const present = [id, ...reached.map((one) => one.id)];
    const isMajority = 2 * voters.filter((voter) => present.includes(voter)).length > voters.length;
    return !isMajority && mayCommitWithout(present);
  }

  /** The nodes among which clients are divided. Empty during a failover. */
  #masters(): Endpoint[] {
    const own = this.#options.own as Endpoint;
    const isServing = this.#health() === "serving";
    if (this.#options.isWorker) {
      const others = endpointsOf(this.#surveys.reached.filter(serves));
      return isServing ? [own, ...others] : others;
    }
    if (this.#options.standing().leads) return isServing ? [own] : [];
    const leader = this.#leader();
    if (leader === undefined || leader.health === "failed" || this.unavailable) return [];
    if (leader.endpoint !== undefined) return [leader.endpoint];
    return this.#isSentinelReplica() ? this.#selfNamed() : [own];
  }

  /** The other followers that name themselves as master, because the leader has no Redis port. */
  #selfNamed(): Endpoint[] {
    if (!this.#hasLeaderWithoutPort()) return [];
    const { readOnly } = this.#options.standing();
    const serving = this.#surveys.reached.filter(serves);
    return endpointsOf(serving.filter(({ id }) => !readOnly.includes(id)));
  }

  /** Tells the other nodes and the subscribers whatever has changed. */
  #review(): void {
    const { own, isWorker, peers, clock } = this.#options;
    if (own === undefined) return;
    if (this.#health() === "serving") this.#waitingSinceMs = undefined;
    else this.#waitingSinceMs ??= clock.longWork.ownClock.nowMs();
    if (this.#surveys.isOutdated) void this.#surveys.refresh();
    this.#reviewRedirects();
    const masters = this.#masters();
    const namesNobody = masters.length === 0 && this.unavailable !== undefined;
    if (namesNobody && !this.#namedNobody) this.#announcer.announceDown(() => own);
    this.#namedNobody = namesNobody;
    // If this node has several peers and reaches none of them, it is probably cut off itself.
    const isAlone = peers.count > 1 && this.#surveys.reached.length === 0;
    const mayBeCutOff = isAlone && (isWorker || this.#hasLeaderWithoutPort());
    if (masters.length === 0 || mayBeCutOff) return;
    this.#announcer.announce({ masters, selfNamed: this.#selfNamed() }, own);
  }

  #reviewRedirects(): void {
    const owner = this.otherOwner();
    // `clusterDown` decides whether reads after READONLY are redirected too.
    const redirection = owner && `${textOf(owner)} ${this.clusterDown}`;
    if (redirection === this.#redirection) return;
    this.#redirection = redirection;
    this.redirects = owner !== undefined;
    for (const changed of this.#redirectWatchers) changed();
  }
}

function serves({ health }: Description): boolean {
  return health === "serving";
}

function endpointsOf(nodes: readonly Description[]): Endpoint[] {
  return nodes.flatMap(({ endpoint }) => endpoint ?? []);
}
