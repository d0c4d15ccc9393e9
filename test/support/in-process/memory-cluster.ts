/**
 * A whole group in one process: real nodes on the in-memory network, with a virtual clock and
 * seeded randomness. Minutes pass in a moment, and every run is the same.
 */

import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import type { Build } from "#core/contracts/protocol/replica-state.ts";
import { createEngine } from "#core/engine/engine.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { Node } from "#core/replication/node/node.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { type GroupService, groupServiceOf } from "#playground/simulation/group-service.ts";
import { withWallClock } from "../stand-ins/wall-clock.ts";
import { settingsOf } from "./node-settings.ts";
import { VirtualWorld, type WorldOptions } from "./virtual-world.ts";
import { putAt, type WriteAnswer } from "./writes.ts";

export interface MemoryClusterOptions extends WorldOptions {
  readonly followers: number;
  readonly writeQuorum: number;
  /** Both default to 0. */
  readonly minDelayMs?: number;
  readonly maxDelayMs?: number;
  readonly replicationTimeoutMs?: number;
  /** By default there is no automatic failover. */
  readonly failoverMs?: number;
  readonly featureLevelMax?: number;
  readonly linkQueueBytes?: number;
  /** Unlimited by default. */
  readonly tombstoneMaxAgeMs?: number;
}

/** One slot of the group. The node in it can be restarted or replaced. */
export class Member {
  /** Without one, the node runs no Redis commands. */
  interpreter: Interpreter | undefined;
  readonly settings: NodeSettings;
  /** How far its wall clock is ahead of the true time. It may be changed at any moment. */
  wallAheadMs = 0;
  /** What the engine saw of this node when it last led. */
  proposer: Proposer | undefined;
  /** The build of the next node that starts here. Without one, it exchanges no images. */
  build: Build | undefined;
  readonly #cluster: MemoryCluster;
  #running: { node: Node; service: GroupService; stopListening(): void } | undefined;

  constructor(cluster: MemoryCluster, settings: NodeSettings) {
    this.#cluster = cluster;
    this.settings = settings;
  }

  get node(): Node {
    return this.#now().node;
  }

  get service(): GroupService {
    return this.#now().service;
  }

  get running(): boolean {
    return this.#running !== undefined;
  }

  /** Starts a node in this slot, with whatever its storage has kept. */
  start(change: Partial<NodeSettings> = {}): void {
    this.create(change).start();
  }

  /** Creates the node, which accepts links but does nothing by itself until it is started. */
  create(change: Partial<NodeSettings> = {}, acceptOf = (node: Node) => node.accept): Node {
    const { clock, network } = this.#cluster;
    const settings = { ...this.settings, ...change };
    const node = new Node({
      ...this.#cluster.partsOf(settings.nodeId),
      createEngine: (leader) => {
        this.proposer = leader;
        return createEngine(leader, this.interpreter);
      },
      settings,
      build: this.build,
      clock: withWallClock(clock, () => this.wallAheadMs),
    });
    const stopListening = network.listen(settings.address, acceptOf(node));
    this.#running = { node, service: groupServiceOf(node), stopListening };
    return node;
  }

  /** Stops the node, discarding its in-memory state. */
  stop(): void {
    const { node, stopListening } = this.#now();
    this.#running = undefined;
    stopListening();
    node.stop();
  }

  restart(change: Partial<NodeSettings> = {}): void {
    this.stop();
    this.start(change);
  }

  #now() {
    if (this.#running === undefined) {
      throw new Error(`${this.settings.nodeId} is not running`);
    }
    return this.#running;
  }
}

export class MemoryCluster extends VirtualWorld {
  readonly leader: Member;
  readonly followers: readonly Member[];

  constructor(options: MemoryClusterOptions) {
    super(30_000, options);
    const memberOf = (nodeId: string, place: Pick<NodeSettings, "role" | "followers">) => {
      const plain = settingsOf(nodeId);
      return new Member(this, {
        ...plain,
        ...place,
        writeQuorum: options.writeQuorum,
        minDelayMs: options.minDelayMs ?? plain.minDelayMs,
        maxDelayMs: options.maxDelayMs ?? plain.maxDelayMs,
        replicationTimeoutMs: options.replicationTimeoutMs ?? plain.replicationTimeoutMs,
        failoverMs: options.failoverMs,
        tombstoneMaxAgeMs: options.tombstoneMaxAgeMs ?? plain.tombstoneMaxAgeMs,
        featureLevelMax: options.featureLevelMax,
        linkQueueBytes: options.linkQueueBytes ?? plain.linkQueueBytes,
      });
    };
    this.followers = Array.from({ length: options.followers }, (_, index) =>
      memberOf(`follower${index + 1}`, { role: "follower", followers: [] }),
    );
    const followers = this.followers.map(({ settings }) => settings.address);
    this.leader = memberOf("leader", { role: "leader", followers });
  }

  /** Starts every node and waits until the leader accepts writes and every follower is synced. */
  async start(): Promise<void> {
    for (const member of [...this.followers, this.leader]) {
      member.start();
    }
    await this.untilHolds(
      () => this.synced === this.followers.length && this.leader.service.readiness().ready,
    );
  }

  /** How many followers are connected and synced, as the leader sees it. */
  get synced(): number {
    const { followers } = this.leader.service.status();
    return followers.filter(({ connected, synced }) => connected && synced).length;
  }

  /** The leader and its followers. */
  get members(): Member[] {
    return [this.leader, ...this.followers];
  }

  follower(index: number): Member {
    const member = this.followers[index];
    if (member === undefined) {
      throw new Error(`there is no follower ${index}`);
    }
    return member;
  }

  /** Stops the followers with these indexes. */
  stopFollowers(...indexes: number[]): void {
    for (const index of indexes) this.follower(index).stop();
  }

  /** Silently holds all traffic to and from these followers until `resume`. */
  stall(...indexes: number[]): void {
    for (const index of indexes) this.network.stall(this.follower(index).settings.address);
  }

  resume(...indexes: number[]): void {
    for (const index of indexes) this.network.resume(this.follower(index).settings.address);
  }

  /** Closes the link to this follower. Both ends are notified. */
  cut(index: number): void {
    this.network.cut(this.follower(index).settings.address);
  }

  write(key: string, value: string): Promise<WriteAnswer> {
    return putAt(this.leader.service, key, value);
  }

  /** The digest of every running node, the leader's first. */
  digests(): string[] {
    const running = this.members.filter((member) => member.running);
    return running.map(({ service }) => {
      const { keys, digest } = runAtOnce(service.digest());
      return `${keys} ${digest}`;
    });
  }

  /** Advances the clock until all running nodes have converged and nothing is in flight. */
  async untilEqual(timeoutMs = 30_000): Promise<void> {
    await this.untilHolds(() => {
      const { watermark, followers } = this.leader.service.status();
      const level = followers.every(
        (follower) => !follower.connected || follower.watermark === watermark,
      );
      return level && new Set(this.digests()).size === 1;
    }, timeoutMs);
  }
}

/** Resolves when the leader accepts writes and every follower is synced. */
export async function startMemoryCluster(options: MemoryClusterOptions): Promise<MemoryCluster> {
  const group = new MemoryCluster(options);
  await group.start();
  return group;
}

/** Starts a group in which every node has `key` with the value 1. */
export async function startWithKey(options: MemoryClusterOptions): Promise<MemoryCluster> {
  const group = await startMemoryCluster(options);
  await group.outcome(group.write("key", "1"));
  await group.untilEqual();
  return group;
}
