/**
 * A running worker: a node with replicas of many partitions, the map of their assignments, and the
 * heartbeats that fetch that map. Its clock, randomness, network, storage, controller and
 * forwarding are injected, so that tests run the same code with substitutes.
 */

import { delay } from "#base/clock.ts";
import { KvError, refusal } from "#base/errors.ts";
import { LEADER_PRIORITY_DEFAULT } from "#base/keyspace/leader-priority.ts";
import { randomId } from "#base/random.ts";
import type { CreateEngine } from "../contracts/interfaces/engine.ts";
import type { ForwardPort } from "../contracts/interfaces/forward-port.ts";
import {
  type AssignedReplica,
  type Assignment,
  type ClusterIdentity,
  replicasOf,
} from "../contracts/protocol/assignment.ts";
import {
  type ControllerPort,
  type Heartbeat,
  type HeartbeatAnswer,
  keepsOtherData,
  type ReplicaReport,
} from "../contracts/protocol/heartbeat.ts";
import { FEATURE_LEVEL_MIN, hasOldLevel } from "../contracts/protocol/protocol.ts";
import { createEngine } from "../engine/engine.ts";
import { generationOf } from "../entries/formats/epoch.ts";
import { CrashProber } from "../links/crash-prober.ts";
import type { Group } from "../replication/group/group.ts";
import { Node, type NodeParts } from "../replication/node/node.ts";
import type { NodeSettings } from "../replication/options.ts";
import { WorkerDirectory } from "./directory.ts";
import { checkOwner, isKnownElsewhere } from "./directory-owner.ts";
import { Heartbeats } from "./heartbeats.ts";
import { checkCluster } from "./other-cluster.ts";
import { createWorkerService, type WorkerService } from "./service.ts";
import { MAP_GROUP, WorkerMap } from "./worker-map.ts";

const POLL_INTERVAL_MS = 10;
const LINGER_MS = 300;
const PROBE_TIMEOUT_MS = 1_000;

/**
 * The settings that apply only to an unpartitioned group, with a worker's fixed values for them.
 */
const NO_GROUP = {
  role: "worker",
  followers: [],
  members: undefined,
  autoJoin: false,
  defaultQuorum: undefined,
  failoverMs: undefined,
  leaderPriority: LEADER_PRIORITY_DEFAULT,
  readLevel: undefined,
} as const;

export interface WorkerSettings extends Omit<NodeSettings, keyof typeof NO_GROUP> {
  /** The controller's URL, for messages. */
  readonly controller: string;
  readonly partitions: number;
  /** Whether PARTITIONS was set explicitly. If so, it must match the stored cluster. */
  readonly partitionsGiven?: boolean;
  readonly replicas: number;
  readonly heartbeatIntervalMs: number;
  readonly rebalanceBytesPerSecond: number;
}

export interface WorkerParts extends Omit<NodeParts, "settings" | "createEngine"> {
  readonly settings: WorkerSettings;
  readonly controller: ControllerPort;
  /** Creates each partition's engine. The default engine runs no scripts. */
  readonly createEngine?: CreateEngine;
  forward(node: Node): ForwardPort;
}

export class Worker {
  readonly node: Node;
  readonly map: WorkerMap;
  readonly directory: WorkerDirectory;
  readonly service: WorkerService;
  readonly heartbeats: Readonly<Heartbeats>;
  readonly #parts: WorkerParts;
  readonly #forward: ForwardPort;
  readonly #prober: CrashProber;
  readonly #instance: string;
  #leaving = false;
  /** Whether the controller has said that another worker could replace this one when it stops. */
  #hasSuccessors = true;
  #settingsCompared = false;
  /**
   * Whether the data directory may be a copy from a worker that still runs at another address. No
   * assignment is applied until the controller has accepted this worker.
   */
  #mayBeCopy: boolean;

  /** Throws OtherClusterError or OtherWorkerError if its data does not match the settings. */
  constructor(given: WorkerParts) {
    const { settings, random, controller, logger } = given;
    this.#instance = randomId(random);
    this.node = new Node({
      ...given,
      createEngine: given.createEngine ?? createEngine,
      settings: { ...settings, ...NO_GROUP },
    });
    const { clock } = this.node;
    const parts = { ...given, clock };
    this.#parts = parts;
    this.#forward = parts.forward(this.node);
    this.map = new WorkerMap(this.node.takeStored(MAP_GROUP), this.node.journal);
    this.directory = new WorkerDirectory(this.map, settings.nodeId);
    if (this.map.cluster !== undefined) {
      checkCluster(this.map.cluster, settings);
      checkOwner(this.map, this.node.storedRecords.values(), settings.nodeId);
    }
    this.#mayBeCopy = isKnownElsewhere(this.map, settings);
    this.node.clusterId = this.map.cluster?.id;
    this.heartbeats = new Heartbeats({
      controller,
      clock,
      logger,
      intervalMs: settings.heartbeatIntervalMs,
      describeWorker: () => this.#describeWorker(),
      reports: () => [...this.node.groups.values()].map((group) => this.#reportOf(group)),
      orphaned: () => this.#hasOrphan(),
      onResponse: (answer) => this.#onResponse(answer),
    });
    this.#prober = new CrashProber({
      ...parts,
      timeoutMs: PROBE_TIMEOUT_MS,
      awaited: () => this.#missingPrimaries().map(({ address }) => address),
      crashed: (_, isNews) => isNews && this.heartbeats.sendNow(),
    });
    this.node.events.on("leaderDisconnected", () => this.heartbeats.sendNow());
    this.service = createWorkerService({
      node: this.node,
      map: this.map,
      controller: () => controller.address ?? settings.controller,
      contact: () => this.heartbeats.contact,
      outdated: () => this.heartbeats.sendSoon(),
      forward: this.#forward,
      clock,
    });
    this.node.events.on("groupChanged", (group) => {
      this.service.wake(group);
      this.heartbeats.sendNow();
    });
  }

  /** Resumes from the stored map and starts sending heartbeats. */
  start(): void {
    this.node.start();
    this.#reopen();
    this.heartbeats.start();
  }

  /**
   * Reports to the controller that this worker is about to stop. Resolves when no write depends on
   * it any more, when no worker can replace it, or after `timeoutMs`.
   */
  async leave(timeoutMs: number): Promise<void> {
    const { clock } = this.#parts;
    this.#leaving = true;
    this.heartbeats.sendNow();
    const deadlineMs = clock.nowMs() + timeoutMs;
    const isConnected = () => this.heartbeats.contact.state === "heard";
    while (isConnected() && this.#hasSuccessors && clock.nowMs() < deadlineMs) {
      this.heartbeats.sendSoon();
      await delay(clock, POLL_INTERVAL_MS);
    }
  }

  /**
   * Stops accepting writes, and waits up to `timeoutMs` for pending requests. It then lingers to
   * refuse requests that other workers still forward here: a refusal is safe to retry, while a
   * connection that closes during a write leaves the outcome indeterminate.
   */
  async drain(timeoutMs: number): Promise<void> {
    await this.node.drain(timeoutMs);
    await delay(this.#parts.clock, LINGER_MS);
  }

  /** Closes every link and stops writing to storage. */
  stop(): void {
    this.heartbeats.stop();
    this.#prober.stop();
    this.service.stop();
    this.node.stop();
    this.#forward.close();
  }

  /**
   * A replica's report for the controller. A primary whose disk has failed can't commit, so it
   * reports all followers as disconnected, which makes the controller replace it.
   */
  #reportOf(group: Group): ReplicaReport {
    const report = group.report();
    if (report.leads === undefined || this.node.journal.failure === undefined) return report;
    const followers = report.leads.followers.map((one) => ({ ...one, connected: false }));
    return { ...report, leads: { ...report.leads, followers } };
  }

  /**
   * Whether heartbeats should be fast: a replica here has lost its primary and may be the next one,
   * or is a primary without a quorum, which must show the controller that it has not crashed.
   */
  #hasOrphan(): boolean {
    const { nodeId } = this.#parts.settings;
    return this.node.groups.values().some(({ leader, follower, assignment }) => {
      const isMember = assignment?.members.some(({ worker }) => worker === nodeId);
      return isMember && (leader ? !leader.reachesQuorum : follower.leadership === undefined);
    });
  }

  /** The assigned primary of each replica that has data and does not follow that primary. */
  #missingPrimaries(): AssignedReplica[] {
    const { nodeId } = this.#parts.settings;
    return [...this.node.groups.values()].flatMap(({ follower, assignment, empty }) => {
      if (empty || assignment === undefined || assignment.primary === nodeId) return [];
      const { generation, members, primary } = assignment;
      const follows = generationOf(follower.leadership?.epoch ?? 0) >= generation;
      if (follows || !members.some(({ worker }) => worker === nodeId)) return [];
      return members.filter(({ worker }) => worker === primary);
    });
  }

  #describeWorker(): Omit<Heartbeat, "protocol" | "copies" | "complete"> {
    const { nodeId, address, cluster, partitions, replicas, writeQuorum } = this.#parts.settings;
    const addresses = this.#prober.check();
    const crashed = this.#missingPrimaries().filter((primary) => addresses.has(primary.address));
    const refusing = [...new Set(crashed.map(({ worker }) => worker))];
    return {
      featureLevelMax: this.node.builds.level.max,
      id: nodeId,
      address,
      cluster,
      instance: this.#instance,
      clusterId: this.map.cluster?.id,
      settings: { partitions, replicas, writeQuorum },
      mapVersion: this.map.version,
      stopping: this.#leaving,
      disk: this.node.disk.status,
      ...(refusing.length > 0 && { refusing }),
    };
  }

  /**
   * Opens the stored replicas according to the stored map. A replica whose number (`copy`) is
   * outdated starts empty.
   */
  #reopen(): void {
    const { cluster } = this.map;
    if (cluster === undefined) {
      return;
    }
    for (const [partition, { copy }] of this.node.storedRecords) {
      // A discarded replica has copy number 0.
      if (copy > 0) {
        this.node.open(partition, copy);
      }
    }
    if (!this.#mayBeCopy) this.#assignAll(cluster);
  }

  #assignAll(cluster: ClusterIdentity): void {
    for (const assignment of this.map.assignments.values()) {
      this.#assign(assignment, cluster);
    }
  }

  #onResponse(answer: HeartbeatAnswer): void {
    const { cluster } = this.map;
    if (cluster !== undefined && cluster.id !== answer.cluster.id) {
      throw new KvError({
        code: "invalid_request",
        message: keepsOtherData(
          { id: this.#parts.settings.nodeId, clusterId: cluster.id },
          answer.cluster.id,
        ),
      });
    }
    const { featureLevel = 0, mapVersion } = answer;
    // A controller of the last release raises the level of a new cluster only with its first map.
    if (featureLevel < FEATURE_LEVEL_MIN && mapVersion > 0) {
      throw refusal("upgrade_first", `${hasOldLevel("The cluster")}.`);
    }
    this.node.builds.level.raise(featureLevel);
    this.#hasSuccessors = answer.successors ?? true;
    const updates = this.map.take(answer);
    this.node.clusterId = answer.cluster.id;
    if (this.#mayBeCopy && answer.challenge === undefined) {
      this.#mayBeCopy = false;
      this.#assignAll(answer.cluster);
    }
    this.directory.update(answer.spares ?? {}, updates.length > 0);
    this.#compareSettings(answer.cluster);
    for (const assignment of updates) {
      const { partition } = assignment;
      if (!this.#assign(assignment, answer.cluster)) {
        this.node.discard(partition);
      }
      this.service.wake(partition);
    }
    if (updates.length > 0) {
      // Report the result immediately, so that the controller need not wait for the next interval.
      this.heartbeats.sendNow();
    }
  }

  /** Applies an assignment. Returns false if it gives this worker no replica. */
  #assign(assignment: Assignment, cluster: ClusterIdentity): boolean {
    const { partition } = assignment;
    const { nodeId } = this.#parts.settings;
    const own = replicasOf(assignment).find(({ worker }) => worker === nodeId);
    if (own === undefined) {
      return false;
    }
    // Never lower the copy number. A controller that was restored from an old backup may send a
    // lower one, and a changed number would discard the replica's data.
    const held = this.node.groups.get(partition)?.record.copy ?? 0;
    this.node.open(partition, Math.max(own.copy, held)).assign(assignment, cluster);
    return true;
  }

  /** Warns once if this worker's settings differ from the cluster's, which take precedence. */
  #compareSettings(cluster: ClusterIdentity): void {
    if (this.#settingsCompared) {
      return;
    }
    this.#settingsCompared = true;
    const { logger, settings } = this.#parts;
    for (const [name, own, clusterValue] of [
      ["PARTITIONS", settings.partitions, cluster.partitions],
      ["REPLICAS", settings.replicas, cluster.replicas],
      ["WRITE_QUORUM", settings.writeQuorum, cluster.writeQuorum],
    ] as const) {
      if (own !== clusterValue) {
        const reason = `${name} is ${own} here, but the cluster's value ${clusterValue} applies`;
        logger.warn("settings.differ", { reason });
      }
    }
  }
}
