/**
 * Decides whether this controller leads. It polls the shared store, takes the lead when nobody has
 * it, and renews its lease. The lease only decides when another controller may take over. Safety
 * comes from the store, which rejects the commits of a former leader.
 */

import type { Cancel } from "#base/clock.ts";
import { randomId } from "#base/random.ts";
import type { ControllerName } from "../../contracts/api/status.ts";
import { ControllerCounters } from "../../contracts/interfaces/controller-service.ts";
import type { StoredRecord } from "../../contracts/interfaces/controller-store.ts";
import type {
  ControllerLeadership,
  FormerStore,
  Observation,
  SharedStore,
  Standby,
} from "../../contracts/interfaces/shared-store.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";
import type { ClusterIdentity } from "../../contracts/protocol/assignment.ts";
import { FEATURE_LEVEL_MAX } from "../../contracts/protocol/protocol.ts";
import type { ControllerParts } from "../controller.ts";
import { ClusterSettingError, checkSettings } from "../identity.ts";
import { DirectoryMove } from "./directory-move.ts";
import { Term } from "./term.ts";

/** The store is polled this many times per lease, but at least every POLL_MS_MAX. */
const POLLS_PER_LEASE = 10;
const POLL_MS_MAX = 500;

export interface ElectionParts extends Omit<ControllerParts, "store" | "counters" | "standbys"> {
  /** The URL at which other controllers reach this one. */
  readonly address: string;
  /** The store that all controllers share. The election does not close it. */
  readonly store: SharedStore;
  readonly former?: FormerStore | undefined;
  /** Called when this controller takes the lead, before it receives any heartbeat. */
  onElected(term: Term): void;
}

export class Election {
  /** Totals over all terms. */
  readonly counters = new ControllerCounters();
  /** The other controllers that could take over, as of the last successful poll. */
  standbys: readonly Standby[] = [];
  /** The leader as of the last successful poll, if it is another controller. */
  other: ControllerName | undefined;
  /** Why the store can't be used, if it can't. */
  problem: string | undefined;
  readonly #parts: ElectionParts;
  readonly #instance: string;
  readonly #move: DirectoryMove | undefined;
  #attempts = 0;
  #term: Term | undefined;
  /** The earliest time at which the lease of `#term` can expire. */
  #leaseEndsMs = 0;
  /**
   * With `#version`, the newest known state of the store. An older state means that data was lost.
   */
  #cluster: ClusterIdentity | undefined;
  #version = 0;
  #cancel: Cancel = () => {};
  #polling = Promise.resolve();
  #stopped = false;

  /** Throws ClusterSettingError if the settings conflict with the cluster in the data directory. */
  constructor(parts: ElectionParts) {
    this.#parts = parts;
    this.#instance = randomId(parts.random);
    this.#move = parts.former && new DirectoryMove(parts.former);
    this.#cluster = this.#move?.cluster;
    if (this.#cluster !== undefined) checkSettings(this.#cluster, parts.settings);
  }

  /**
   * Resolves after the first poll, even if the store is unreachable. Rejects with
   * ClusterSettingError if the settings conflict with the store.
   */
  async start(): Promise<void> {
    await this.#poll().catch((error) => {
      if (error instanceof ClusterSettingError) throw error;
      this.#failed(error);
    });
    this.#schedule();
  }

  /** Gives up the lead, so that another controller takes over at once. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancel();
    await this.#polling;
    await this.#stepDown("It is stopping.");
  }

  /** The current term of leadership. Undefined unless this controller leads. */
  get term(): Term | undefined {
    return this.#parts.clock.nowMs() < this.#leaseEndsMs ? this.#term : undefined;
  }

  #schedule(): void {
    if (this.#stopped) return;
    const { clock, settings } = this.#parts;
    const delayMs = Math.min(POLL_MS_MAX, settings.heartbeatTimeoutMs / POLLS_PER_LEASE);
    this.#cancel = clock.after(delayMs, () => {
      this.#polling = this.#poll()
        .catch((error) => this.#failed(error))
        .then(() => this.#schedule());
    });
  }

  async #poll(): Promise<void> {
    if (this.term === undefined) void this.#stepDown("Its lease could not be renewed in time.");
    this.#noteCommits();
    const version = this.#version;
    const { store, settings, address } = this.#parts;
    const seen = await store.observe();
    const { leader } = seen;
    const { nodeId: id, featureLevelMax = FEATURE_LEVEL_MAX } = settings;
    const self = { id, address, featureLevelMax };
    this.standbys = seen.standbys.filter((one) => one.id !== self.id || one.address !== address);
    const isOwn = leader?.instance === this.#instance;
    if (!isOwn) void this.#stepDown("It no longer holds the lead in etcd.");
    this.#follow(isOwn ? undefined : leader);
    // If this controller has a data directory to move into etcd, it may displace the current leader
    // while the store is empty. No decisions can be lost then.
    const moves = this.#move?.isDue(seen) === true && version === 0;
    if (!moves) this.#check(seen, version);
    if (this.#term !== undefined) await this.#renew(this.#term);
    else if (leader === undefined || isOwn || moves) await this.#campaign(seen, moves);
    else await store.standBy(self, settings.heartbeatTimeoutMs);
    if (this.problem !== undefined) this.#parts.logger.info("etcd.recovered");
    this.problem = undefined;
  }

  /**
   * Throws if the store has lost decisions: it holds another cluster, or is older than `version`.
   */
  #check({ cluster, version: found }: Observation, version: number): void {
    const known = this.#cluster;
    if (known !== undefined && (cluster?.id !== known.id || found < version)) {
      void this.#stepDown("etcd has lost decisions.");
      this.other = undefined;
      throw new StorageError(lostDecisions(known, cluster));
    }
    if (cluster !== undefined) checkSettings(cluster, this.#parts.settings);
    this.#cluster = cluster;
    this.#version = Math.max(this.#version, found);
  }

  #noteCommits(): void {
    const version = this.#term?.leadership.version ?? 0;
    if (version <= this.#version) return;
    this.#version = version;
    this.#cluster = this.#term?.controller.state?.identity ?? this.#cluster;
  }

  #follow(leader: ControllerName | undefined): void {
    if (leader !== undefined && leader.address !== this.other?.address) {
      this.#parts.logger.info("controller.standby", { leader: leader.id, address: leader.address });
    }
    this.other = leader && { id: leader.id, address: leader.address };
  }

  async #campaign(seen: Observation, moves: boolean): Promise<void> {
    const { address, settings, clock, logger, onElected } = this.#parts;
    const askedMs = clock.nowMs();
    const leadership = await seen.acquire(
      { id: settings.nodeId, address, instance: this.#instance, attempt: ++this.#attempts },
      settings.heartbeatTimeoutMs,
    );
    if (leadership === undefined) return;
    this.other = undefined;
    const records = await this.#load(leadership, moves).catch(async (error) => {
      // Give up the lead, because another controller may be able to load the store.
      await leadership.release().catch(() => {});
      throw error;
    });
    const term: Term = new Term({
      ...this.#parts,
      settings: { ...settings, shared: true },
      counters: this.counters,
      standbys: () => this.standbys,
      leadership,
      records,
      onFailure: (error) => this.#commitFailed(term, error),
    });
    term.controller.start();
    onElected(term);
    this.#term = term;
    this.#leaseEndsMs = askedMs + leadership.leaseMs;
    logger.info("controller.elected", { mapVersion: term.view.mapVersion() });
    // Renew at once, because loading a large cluster may have used much of the lease.
    await this.#renew(term);
  }

  async #load(leadership: ControllerLeadership, moves: boolean): Promise<readonly StoredRecord[]> {
    const stored = await leadership.load();
    if (!moves || this.#move === undefined) return stored;
    const records = await this.#move.copyTo(leadership);
    this.#parts.logger.info("controller.moved", { directory: this.#parts.former?.directory });
    return records;
  }

  async #renew({ leadership }: Term): Promise<void> {
    const askedMs = this.#parts.clock.nowMs();
    if (await leadership.renew()) this.#leaseEndsMs = askedMs + leadership.leaseMs;
    else void this.#stepDown("Its lease has expired.");
  }

  #commitFailed(term: Term, error: unknown): void {
    if (!(error instanceof StorageError)) throw error;
    if (term !== this.#term) return;
    this.counters.failures += 1;
    void this.#stepDown(error.message);
  }

  async #stepDown(reason: string): Promise<void> {
    const term = this.#term;
    if (term === undefined) return;
    this.#noteCommits();
    this.#term = undefined;
    term.controller.stop();
    this.#parts.logger[this.#stopped ? "info" : "warn"]("controller.deposed", { reason });
    // If this fails, the lease expires by itself.
    await term.leadership.release().catch(() => {});
  }

  #failed(error: unknown): void {
    if (!(error instanceof StorageError || error instanceof ClusterSettingError)) throw error;
    if (this.problem !== error.message) {
      this.#parts.logger.error("etcd.failed", { reason: error.message });
    }
    this.problem = error.message;
  }
}

function lostDecisions(known: ClusterIdentity, found: ClusterIdentity | undefined): string {
  if (found?.id === known.id) {
    return (
      `etcd holds an older state of cluster ${known.id} than before; restore its newest ` +
      "snapshot, and restart the controllers if this is the newest one."
    );
  }
  const holds = found === undefined ? "is empty" : `holds cluster ${found.id}`;
  return (
    `etcd ${holds} under the name ${known.name}, where cluster ${known.id} was stored; restore ` +
    "its newest snapshot, or correct CONTROLLER_STORE."
  );
}
