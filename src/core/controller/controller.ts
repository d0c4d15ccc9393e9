/**
 * The controller of a partitioned cluster. It feeds heartbeats and time to the pure `plan`
 * function, stores the resulting decisions, and only then publishes them. While the disk fails,
 * heartbeats are refused but still count for liveness, and workers keep their current map.
 *
 * The clock, randomness and store are injected, so that the simulator runs the same code.
 */

import type { Cancel } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import type { Random } from "#base/random.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { isoTime } from "#base/text/words.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import { ControllerCounters } from "../contracts/interfaces/controller-service.ts";
import type { ControllerStore, RecordChange } from "../contracts/interfaces/controller-store.ts";
import type { Standby } from "../contracts/interfaces/shared-store.ts";
import { StorageError } from "../contracts/interfaces/storage.ts";
import type { ClusterIdentity } from "../contracts/protocol/assignment.ts";
import type {
  ControllerPort,
  Heartbeat,
  HeartbeatAnswer,
} from "../contracts/protocol/heartbeat.ts";
import { FEATURE_LEVEL_MAX, FEATURE_LEVEL_MIN } from "../contracts/protocol/protocol.ts";
import { firstEpoch } from "../entries/formats/epoch.ts";
import type { ClusterState, PlanSettings } from "./cluster-state.ts";
import { createCluster } from "./create-cluster.ts";
import { type ClusterEvent, EventLog } from "./events.ts";
import { assignmentsSince, expectsChange, hasSuccessors, sparesOf } from "./heartbeat-answer.ts";
import {
  ClusterSettingError,
  type ClusterSettings,
  checkSettings,
  identityOfFirst,
  identityOfSettings,
} from "./identity.ts";
import { apply, isEmpty, plan } from "./plan.ts";
import { receiveHeartbeat, setDraining } from "./receive-heartbeat.ts";
import {
  decisionRecords,
  fromRecords,
  identityRecord,
  levelRecord,
  type StoredCluster,
} from "./records.ts";
import { Refusals, refused, stopping, storageFailed, unknownWorker } from "./refusals.ts";
import { Rounds } from "./rounds.ts";
import { excuseLongWork, tick } from "./tick.ts";
import { checkRelease, isAwaited } from "./upgrade.ts";

/** A former member that is down for longer than this is forgotten, and comes back empty. */
const RETAIN_MS = 3_600_000;

export interface ControllerOptions extends ClusterSettings {
  readonly nodeId: string;
  /** The addresses of the workers that are expected at the first start. */
  readonly workers: readonly string[];
  readonly heartbeatTimeoutMs: number;
  readonly checkIntervalMs: number;
  /** How many partitions may be moving at once in the whole cluster. */
  readonly rebalancePartitions: number;
  /** How long tombstones are kept for a former member that is down. The default is one hour. */
  readonly retainMs?: number;
  /** Replaces FEATURE_LEVEL_MAX in tests. */
  readonly featureLevelMax?: number | undefined;
}

export interface ControllerParts {
  readonly settings: ControllerOptions;
  readonly clock: ProcessClock;
  readonly random: Random;
  /** The store for decisions. The controller does not close it. */
  readonly store: ControllerStore;
  readonly logger: Logger;
  /** The counters to continue, if this process has run a controller before. */
  readonly counters?: ControllerCounters;
  /** Returns the other controllers that could take over. */
  readonly standbys?: () => readonly Standby[];
}

/** A controller, which makes decisions between `start` and `stop`. */
export class Controller implements ControllerPort {
  readonly settings: ControllerOptions;
  readonly refusals = new Refusals();
  readonly counters: ControllerCounters;
  readonly #parts: ControllerParts;
  readonly #stored: StoredCluster;
  readonly #events: Readonly<EventLog>;
  #startedMs: number;
  #state: ClusterState | undefined;
  readonly #rounds: Readonly<Rounds>;
  /** The stored feature level, which only rises. */
  #storedLevel: number;
  #cancelTimer: Cancel = () => {};

  /**
   * Reads the store. Throws ClusterSettingError if the settings conflict with the stored cluster,
   * and StorageError if the store can't be read.
   */
  constructor(parts: ControllerParts) {
    const { settings, store, clock, logger } = parts;
    this.#parts = parts;
    this.settings = settings;
    this.counters = parts.counters ?? new ControllerCounters();
    this.#stored = fromRecords(store.load());
    if (this.#stored.moved !== undefined) {
      throw new ClusterSettingError(
        "The cluster in DATA_DIR has moved into etcd; set CONTROLLER_STORE to that etcd.",
      );
    }
    this.#storedLevel = this.#stored.identity ? this.#stored.featureLevel : FEATURE_LEVEL_MIN;
    this.#events = new EventLog(this.#stored.events);
    this.#rounds = new Rounds({ clock, logger, run: () => this.#decide() });
    this.#startedMs = clock.nowMs();
    if (this.#stored.identity !== undefined) {
      checkSettings(this.#stored.identity, settings);
    }
  }

  /** Throws StorageError if a new cluster can't be stored. */
  start(): void {
    const { clock, settings, random } = this.#parts;
    this.#startedMs = clock.nowMs();
    const { identity } = this.#stored;
    if (identity !== undefined) {
      this.#load(identity);
    } else {
      const own = identityOfSettings(settings, random);
      if (own !== undefined) {
        this.#bootstrap(own);
      }
    }
    this.#cancelTimer = clock.every(settings.checkIntervalMs, () => this.#check());
  }

  stop(): void {
    this.#cancelTimer();
    this.#rounds.stop();
  }

  /** Undefined until the cluster is bootstrapped. */
  get state(): ClusterState | undefined {
    return this.#state;
  }

  get failure(): StorageError | undefined {
    return this.#rounds.failure;
  }

  /** A message that explains why the controller can't make decisions, if it can't. */
  get problem(): string | undefined {
    const { failure } = this;
    return failure === undefined ? this.#state?.behind : storageFailed(failure).message;
  }

  /** The most recent events, oldest first. */
  get events(): readonly ClusterEvent[] {
    return this.#events.all;
  }

  get uptimeMs(): number {
    return this.nowMs - this.#startedMs;
  }

  get featureLevel(): number {
    return Math.max(this.#storedLevel, FEATURE_LEVEL_MIN);
  }

  get featureLevelMax(): number {
    return this.#parts.settings.featureLevelMax ?? FEATURE_LEVEL_MAX;
  }

  /** The IDs of the workers and controllers that keep the cluster from its next feature level. */
  get upgradeWaitsFor(): string[] {
    const next = this.featureLevel + 1;
    if (next > this.featureLevelMax) return [];
    const workers = this.#state?.workers.filter((one) => isAwaited(one, next)) ?? [];
    const standbys = this.#parts.standbys?.().filter((one) => one.featureLevelMax < next) ?? [];
    return [...workers.map(({ record }) => record.id), ...standbys.map(({ id }) => id)];
  }

  get nowMs(): number {
    return this.#parts.clock.nowMs();
  }

  /** Converts a monotonic time to an ISO 8601 timestamp. */
  timeOf(momentMs: number): string {
    return isoTime(this.#parts.clock.timeOfDayMs() - (this.nowMs - momentMs));
  }

  /**
   * Processes a heartbeat, and responds once the resulting decisions are stored. Rejects with a
   * KvError if the heartbeat is refused (see refusals.ts), or if the decisions can't be stored.
   */
  async heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer> {
    try {
      const { state, wantsAll, challenge } = this.#receive(heartbeat);
      await this.#rounds.next();
      this.#count("taken");
      this.refusals.forget(heartbeat.id, heartbeat.address);
      return {
        cluster: state.identity,
        // A worker that must first answer a challenge gets no assignments. It may have just
        // restarted, and must not act on a map that was made while it was away.
        ...(challenge === undefined
          ? {
              mapVersion: state.mapVersion,
              assignments: assignmentsSince(state, heartbeat.mapVersion),
            }
          : { mapVersion: heartbeat.mapVersion, assignments: [], challenge }),
        wantsAll,
        ...(expectsChange(state) && { expectsChange: true }),
        ...(heartbeat.stopping && { successors: hasSuccessors(state, heartbeat.id) }),
        featureLevel: this.featureLevel,
        ...sparesOf(state),
      };
    } catch (error) {
      if (error instanceof KvError) {
        this.#refused(heartbeat, error);
      }
      throw error;
    }
  }

  /**
   * Starts or stops draining a worker, and resolves when that is stored. Rejects with `not_found`
   * or `unsafe`.
   */
  async drain(worker: string, draining: boolean): Promise<void> {
    const message = this.#state?.behind;
    if (message !== undefined) {
      throw refused({ code: "controller_behind", message });
    }
    if (this.#state === undefined || !setDraining(this.#state, worker, draining)) {
      throw unknownWorker(worker, [...(this.#state?.byId.keys() ?? [])]);
    }
    await this.#rounds.next();
  }

  #receive(heartbeat: Heartbeat) {
    if (this.#rounds.stopped) {
      throw stopping();
    }
    checkRelease(heartbeat, this.#storedLevel);
    const state = this.#stateFor(heartbeat);
    const answer = receiveHeartbeat(state, heartbeat, this.nowMs);
    if (answer.refused !== undefined) {
      throw refused(answer.refused);
    }
    return { state, ...answer };
  }

  /**
   * Returns the cluster's state. The first worker's heartbeat creates the cluster's identity if
   * there is none yet, and turns on hash tags in keys. So only clusters that release 0.1 created
   * lack hash tags.
   */
  #stateFor(heartbeat: Heartbeat): ClusterState {
    const state = this.#state;
    if (state !== undefined && state.workers.length > 0) {
      return state;
    }
    try {
      if (state === undefined) {
        return this.#bootstrap(identityOfFirst(this.settings, heartbeat, this.#parts.random));
      }
      if (!state.identity.hashTags) {
        const identity = { ...state.identity, hashTags: true } as const;
        this.#commit([identityRecord(identity)]);
        return this.#load(identity);
      }
      return state;
    } catch (error) {
      if (error instanceof StorageError) {
        throw storageFailed(error);
      }
      throw error;
    }
  }

  /** Bootstraps a cluster. Its ID is stored before any worker can learn it. */
  #bootstrap(identity: ClusterIdentity): ClusterState {
    this.#commit([identityRecord(identity), levelRecord(this.#storedLevel)]);
    const { name, partitions, replicas, writeQuorum } = identity;
    this.#parts.logger.info("cluster.founded", { name, partitions, replicas, writeQuorum });
    return this.#load(identity);
  }

  #load(identity: ClusterIdentity): ClusterState {
    const { clock, settings } = this.#parts;
    const planSettings: PlanSettings = {
      heartbeatTimeoutMs: settings.heartbeatTimeoutMs,
      checkIntervalMs: settings.checkIntervalMs,
      movesAtOnce: settings.rebalancePartitions,
      retainMs: settings.retainMs ?? RETAIN_MS,
      expected: settings.workers,
      firstGeneration: firstEpoch({ timeOfDayMs: clock.timeOfDayMs(), seen: 0 }),
      shared: settings.shared ?? false,
    };
    const stored = { ...this.#stored, identity };
    this.#state = createCluster({ ...stored, settings: planSettings, nowMs: this.nowMs });
    return this.#state;
  }

  #check(): void {
    if (this.#state !== undefined) {
      const work = this.#parts.clock.longWork;
      excuseLongWork(this.#state, (worker) => work.reportedAtMs(worker));
      tick(this.#state, this.nowMs);
      this.#rounds.soon();
    }
  }

  /** Runs one round. If its decisions can't be stored, it throws StorageError and applies none. */
  #decide(): void {
    const state = this.#state;
    if (state === undefined) {
      return;
    }
    // Fail even a round without decisions, so that an idle controller reports the loss too.
    const loss = this.#parts.store.loss?.();
    if (loss) throw loss;
    const decisions = plan(state, this.nowMs);
    const { clock } = this.#parts;
    const at = isoTime(clock.timeOfDayMs());
    const events = this.#events.number(decisions.events, at);
    if (!isEmpty(decisions)) {
      const changes = [...decisionRecords(decisions), ...this.#events.changesFor(events)];
      if (INJECTED_BUG === "generation-reissued") clock.after(200, () => this.#commit(changes));
      else this.#commit(changes);
      this.counters.assignments += decisions.assignments.length;
    }
    apply(state, decisions, this.nowMs);
    this.#events.add(events);
    for (const { number: _number, at: _at, type, ...fields } of events) {
      this.counters.events[type] = (this.counters.events[type] ?? 0) + 1;
      this.#parts.logger.info(`cluster.${type}`, fields);
    }
    this.#raiseLevel(state);
  }

  #raiseLevel(state: ClusterState): void {
    const featureLevel = this.featureLevel + 1;
    // A new cluster's workers are known only once its partitions are placed.
    if (state.behind !== undefined || state.unplaced.size > 0) return;
    if (featureLevel > this.featureLevelMax || this.upgradeWaitsFor.length > 0) return;
    this.#commit([levelRecord(featureLevel)]);
    this.#storedLevel = featureLevel;
    this.#parts.logger.info("upgrade.complete", { featureLevel });
  }

  #commit(changes: readonly RecordChange[]): void {
    try {
      this.#parts.store.commit(changes);
    } catch (error) {
      this.counters.failures += 1;
      throw error;
    }
    this.counters.commits += 1;
  }

  #refused(heartbeat: Heartbeat, error: KvError): void {
    this.#count(error.code);
    const { id, address } = heartbeat;
    const at = this.timeOf(this.nowMs);
    if (this.refusals.add({ id, address, error: error.code, message: error.message, at })) {
      this.#parts.logger.warn("heartbeat.refused", { worker: id, address, reason: error.message });
    }
  }

  #count(outcome: string): void {
    const { heartbeats } = this.counters;
    heartbeats[outcome] = (heartbeats[outcome] ?? 0) + 1;
  }
}
