/**
 * Connects all parts of a cluster simulation: the clock, the network, the controller, the workers,
 * the client history, and a set of invariant checkers for each partition.
 */

import type { RecordChange } from "#core/contracts/interfaces/controller-store.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import type { HeartbeatAnswer } from "#core/contracts/protocol/heartbeat.ts";
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import type { Transaction, TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { isRetryKey } from "#core/engine/once/retry-record.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { ControllerMachine } from "#playground/simulation/controller-machine.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { Machine, Process } from "#playground/simulation/machine.ts";
import { decoded } from "../../../support/data/decoded.ts";
import {
  removeAnswerOf,
  type WriteAnswer,
  writeAnswerOf,
} from "../../../support/in-process/writes.ts";
import { CollectionChecks } from "../../collections/checks.ts";
import type { Site } from "../../collections/sites.ts";
import { collectionKeysOf } from "../../collections/workload.ts";
import { ConnectedClients, drawCachedNames, drawConnected } from "../../connected/clients.ts";
import type { Served } from "../../connected/port.ts";
import { ForwardedClients } from "../../forwarded/clients.ts";
import type { LoggedOperation } from "../../invariants/operation-log.ts";
import { StateWatch } from "../../invariants/state-watch.ts";
import { checkStoredReplicas } from "../../invariants/stored-replicas.ts";
import type { Rule } from "../../invariants/violation.ts";
import { Upgrades } from "../../upgrades.ts";
import { FaultyNetwork } from "../../world/faulty-network.ts";
import { SimulatedWorld } from "../../world/simulated-world.ts";
import { offsetWallClocks } from "../../world/wall-offsets.ts";
import { Decisions } from "../invariants/decisions.ts";
import { describeCluster } from "../invariants/describe-cluster.ts";
import { Leaderships } from "../invariants/leaderships.ts";
import { type ClusterParameters, controllerSettingsOf } from "../parameters.ts";
import { Calls } from "./calls.ts";
import { type KeySpace, keyOf, spreadKeys } from "./keys.ts";
import type { WorkerProcess } from "./surroundings.ts";
import { WorkerMachine } from "./worker-machine.ts";

/** How long after it was sent a delete may still be applied, even if its client has timed out. */
const LINGERS_MS = 20_000;

interface PartitionCheckers {
  readonly keys: readonly string[];
  readonly watch: StateWatch;
  /** The replica number that was last seen in each slot. */
  readonly copies: number[];
  readonly leaderships: Leaderships;
}

export class ClusterWorld extends SimulatedWorld<WorkerMachine> {
  readonly parameters: ClusterParameters;
  readonly network: FaultyNetwork;
  readonly calls: Calls;
  readonly machines: readonly WorkerMachine[];
  readonly controller: ControllerMachine;
  readonly keys: KeySpace;
  /** The collections are in partition 0. */
  readonly collections: CollectionChecks;
  readonly forwarded: ForwardedClients;
  readonly connected: ConnectedClients<WorkerMachine>;
  readonly decisions: Decisions;
  readonly upgrades: Upgrades;
  /** Called with every response that the controller sends. */
  readonly answerListeners: ((answer: HeartbeatAnswer) => void)[] = [];
  /** Called after each step of any worker. */
  readonly observers: ((process: WorkerProcess) => void)[] = [];
  readonly #checkers: readonly PartitionCheckers[];
  /** The acknowledged entries, by key and by version without the epoch's fraction. */
  readonly #acknowledged = new Map<string, Entry>();

  constructor({ parameters, keepsTrace }: { parameters: ClusterParameters; keepsTrace: boolean }) {
    super(keepsTrace);
    const { seed, workers, partitions } = parameters;
    this.parameters = parameters;
    this.network = new FaultyNetwork({
      nodes: workers + 1,
      clock: this.clock,
      parameters: parameters.network,
      random: createStream(seed, "network"),
      sent: (message, from, to) => this.sent(message, from, to, "w"),
    });
    this.calls = new Calls({
      clock: this.clock,
      cuts: this.network.cuts,
      parameters: parameters.calls,
      random: createStream(seed, "calls"),
      delayMs: (from, to) => this.network.delayMs(from, to),
    });
    this.keys = spreadKeys(partitions, parameters.clients.keys, drawCachedNames(seed));
    this.collections = new CollectionChecks(
      collectionKeysOf(parameters).map((name) => keyOf(name, 0, partitions)),
      this,
    );
    this.forwarded = new ForwardedClients(this, (name, at) =>
      keyOf(name, at % partitions, partitions),
    );
    this.connected = new ConnectedClients(this, {
      count: drawConnected(seed),
      servedBy: (process) => this.#servedBy(process),
      cachedKeys: this.keys.cached,
      keyOf: (name, at) => keyOf(name, at % partitions, partitions),
    });
    this.decisions = new Decisions((rule, message) => this.broken(rule, message));
    this.machines = Array.from({ length: workers }, (_, slot) => new WorkerMachine(this, slot));
    const upgrades = new Upgrades(this, (machine) => this.#isMember(machine));
    this.upgrades = upgrades;
    this.controller = new ControllerMachine(this, workers, {
      ...controllerSettingsOf(parameters),
      get featureLevelMax() {
        return upgrades.levelMaxAt(workers);
      },
    });
    offsetWallClocks(this);
    this.#checkers = Array.from({ length: partitions }, (_, partition) =>
      this.#createCheckers(partition),
    );
  }

  get clientKeys(): readonly string[] {
    return this.keys.client;
  }

  get clientTimeoutMs(): number {
    return 3 * this.parameters.replicationTimeoutMs + this.parameters.calls.forwardTimeoutMs;
  }

  override get allMachines(): readonly Machine[] {
    return [...this.machines, this.controller];
  }

  /** The processes as the collection clients see them. */
  get sites(): Site[] {
    return this.processes.map(({ name, gate, worker: { service, node } }) => {
      return { name, gate, service, group: node.groups.get(0) };
    });
  }

  forwardingAt(slot: number): Writes {
    return (this.machine(slot).process as WorkerProcess).worker.service;
  }

  /** Whether the key belongs to a workload that has its own checks. */
  isCheckedElsewhere(key: string): boolean {
    const { collections, forwarded, connected } = this;
    return [collections, forwarded, connected].some(({ keys }) => keys.includes(key));
  }

  watchOf(key: string): StateWatch {
    return this.#checkersOf(partitionOf(key, this.parameters.partitions)).watch;
  }

  /** Whether this replica on this worker was ever synced. */
  hasHeld(worker: string, partition: number, copy: number): boolean {
    const slot = this.machines.findIndex(({ id }) => id === worker);
    return this.#checkersOf(partition).copies[slot] === copy;
  }

  protected override describeState(): readonly string[] {
    return describeCluster(this);
  }

  stepped(process: WorkerProcess): void {
    const { slot, worker, machine } = process;
    this.steps += 1;
    this.upgrades.stepped(process, worker.node.featureLevel, machine.disk);
    for (const [partition, group] of worker.node.groups) {
      this.collections.loss.noteWarnings(process, group, partition);
    }
    // Until a rolled-back worker hears from another, it shows the data of its copy.
    if (this.restoring || machine.disk?.outdated) return;
    checkStoredReplicas(this, worker.node, machine.disk);
    const kept = machine.disk && machine.dropped.find(machine.disk);
    if (kept !== undefined) {
      this.broken("dropped", `${machine.id} still stores its dropped replica of partition ${kept}`);
    }
    if (worker.node.journal.failure !== undefined) {
      // A worker whose disk has failed shows readers nothing that is not stored.
      return;
    }
    for (const [partition, group] of worker.node.groups) {
      if (group.rolledBack && machine.disk?.isCopy !== true) {
        this.broken("rollback", `${machine.id} believes that it was rolled back`);
      }
      if (!group.empty) {
        const { watch, copies } = this.#checkersOf(partition);
        const { copy } = group.record;
        if (copies[slot] !== copy) {
          copies[slot] = copy;
          watch.renewed(slot);
        }
        const epoch = group.leader?.epoch ?? group.follower.core.contents.epoch;
        const { replica } = group;
        if (partition === 0) this.collections.look(process.name, group);
        watch.stepped({
          slot,
          epoch,
          replica,
          read: (key) => (group.follower.core.loading ? "refused" : group.reads.read(key)),
          holds: (key) => replica.storedHeader(key),
        });
      }
    }
    for (const observe of this.observers) {
      observe(process);
    }
  }

  controllerStepped({ slot }: Process): void {
    this.upgrades.ran(slot);
    this.steps += 1;
  }

  controllerStored(changes: readonly RecordChange[]): void {
    this.decisions.stored(changes);
    for (const { kind, value } of changes) {
      if (kind === "upgrade")
        this.upgrades.observe(this.controller, "the controller", Number(value));
    }
  }

  died({ slot }: WorkerMachine): void {
    for (const { watch } of this.#checkers) {
      watch.died(slot);
    }
  }

  told(answer: HeartbeatAnswer): void {
    this.decisions.told(answer);
    for (const listener of this.answerListeners) {
      listener(answer);
    }
  }

  /** Tells the checkers about each application of a write or delete that is in the history. */
  observe(leader: Proposer): void {
    const propose = leader.propose.bind(leader);
    leader.propose = (writes, waiter) => {
      const version = { epoch: leader.epoch, sequence: propose(writes, waiter) };
      const watched = writes.filter(({ key }) => this.keys.all.includes(key)).map(decoded);
      // The Redis writes of clients with caches may share a batch.
      const cached = watched.find(({ key }) => this.keys.cached.includes(key));
      if (cached !== undefined) this.watchOf(cached.key).batched(watched);
      for (const { key, value } of watched) {
        const operation = value === undefined ? this.#onlyRemoval(key) : this.log.writerOf(value);
        if (operation === undefined) continue;
        const watch = this.watchOf(key);
        if (value !== undefined) {
          watch.proposed(operation, version);
          continue;
        }
        // This tombstone may be lost although a retry of its delete is acknowledged.
        const mayRepeat = writes.some((write) => isRetryKey(write.key));
        watch.removed(mayRepeat ? { ...operation, outcome: "unknown", version } : operation, {
          key,
          value,
          ...version,
        });
      }
      return version.sequence;
    };
  }

  /** Called in the primary's process for a write, or for a delete that created a tombstone. */
  #onAcknowledged({ name, machine, gate }: WorkerProcess, answer: WriteAnswer): void {
    // A dead process cannot respond, even if its pending code still runs.
    if (!gate.alive) {
      return;
    }
    const { entry } = answer;
    this.#acknowledged.set(publicName(entry), entry);
    const partition = partitionOf(entry.key, this.parameters.partitions);
    const asked = entry.value === undefined ? undefined : this.log.writerOf(entry.value);
    if (asked !== undefined && answer.replayed) this.watchOf(entry.key).replayed(asked);
    const sinceMs = asked?.invokedAtMs ?? this.clock.nowMs() - LINGERS_MS;
    const leader = { process: name, worker: machine.id, answer, sinceMs };
    this.#checkersOf(partition).leaderships.acknowledged(leader);
  }

  /** Called when a client learns that its delete created this tombstone. */
  removed(operation: LoggedOperation, entry: Entry): void {
    const exact = this.#acknowledged.get(publicName(entry));
    if (exact !== undefined) {
      this.watchOf(entry.key).removed(operation, exact);
    }
  }

  async execute(
    process: WorkerProcess,
    service: Writes,
    transaction: Transaction,
  ): Promise<TransactionAnswer> {
    const [operation] = transaction.operations;
    const run = () => this.#watchCached(process, transaction, service.execute(transaction));
    const key = operation?.key ?? "";
    if (this.isCheckedElsewhere(key) || this.keys.cached.includes(key)) return run();
    if (operation?.do === "delete") return this.#watchRemoval(process, operation.key, run);
    const answer = await run();
    if (operation?.do === "put" && (answer.node ?? process.machine.id) === process.machine.id) {
      this.#onAcknowledged(process, writeAnswerOf(operation.key, String(operation.value), answer));
    }
    return answer;
  }

  #servedBy(process: WorkerProcess): Served {
    const { node, service, directory } = process.worker;
    const execute = service.execute.bind(service);
    service.execute = (asked, timing) => this.#watchCached(process, asked, execute(asked, timing));
    return { node, service, directory };
  }

  /** A write of a client with a cache may be anywhere in a pipeline or a shared transaction. */
  #watchCached(
    process: WorkerProcess,
    { operations }: Transaction,
    answer: Promise<TransactionAnswer>,
  ): Promise<TransactionAnswer> {
    for (const put of operations) {
      if (put.do !== "put" || !this.keys.cached.includes(put.key)) continue;
      const check = (done: TransactionAnswer) => {
        if ((done.node ?? process.machine.id) !== process.machine.id) return;
        this.#onAcknowledged(process, writeAnswerOf(put.key, String(put.value), done));
      };
      answer.then(check, () => {});
    }
    return answer;
  }

  /** The level does not wait for a worker that has no replica. */
  #isMember(machine: Machine): boolean {
    const members = [...this.decisions.newest.values()].flatMap(({ members }) => members);
    return machine === this.controller || members.some(({ worker }) => worker === machine.id);
  }

  /** Deletes a key at a worker that may be its primary, and records the resulting tombstone. */
  async #watchRemoval(
    process: WorkerProcess,
    key: string,
    remove: () => Promise<TransactionAnswer>,
  ): Promise<TransactionAnswer> {
    const answer = await remove();
    const { existed, entry, node, ...counts } = removeAnswerOf(key, answer);
    if (existed && entry !== undefined && (node === undefined || node === process.machine.id)) {
      this.#onAcknowledged(process, { entry, ...counts });
    }
    return answer;
  }

  /** The delete of this key that could be executing now, if there is exactly one. */
  #onlyRemoval(key: string): LoggedOperation | undefined {
    const earliestMs = this.clock.nowMs() - LINGERS_MS;
    const possible = this.log.operations.filter(
      (each) =>
        each.kind === "delete" &&
        each.key === key &&
        each.outcome !== "refused" &&
        (each.outcome === undefined || each.invokedAtMs > earliestMs),
    );
    return possible.length === 1 ? possible[0] : undefined;
  }

  #checkersOf(partition: number): PartitionCheckers {
    return this.#checkers[partition] as PartitionCheckers;
  }

  #createCheckers(partition: number): PartitionCheckers {
    const { workers } = this.parameters;
    const keys = this.keys.all.filter(
      (key) => partitionOf(key, this.parameters.partitions) === partition,
    );
    const broken = (rule: Rule, message: string, key?: string) =>
      this.broken(rule, `partition ${partition}: ${message}`, key);
    const watch = new StateWatch({ nodes: workers, keys, log: this.log, broken });
    const heldAt = (slot: number, key: string, sinceMs: number, isReplay: boolean) => {
      const { disk, diskLostAtMs } = this.machine(slot);
      if (disk === undefined) {
        return watch.heldAt(slot, key);
      }
      if (diskLostAtMs >= sinceMs) return "lost";
      // A replay may come after its key was purged, or its replicas have moved.
      return isReplay ? disk.everStored(key, partition) : disk.read(key, partition);
    };
    return { keys, watch, copies: [], leaderships: new Leaderships({ workers, heldAt, broken }) };
  }
}

/** The version and key as clients see them. */
function publicName({ key, epoch, sequence }: Entry): string {
  return `${Math.floor(epoch)}.${sequence} ${key}`;
}
