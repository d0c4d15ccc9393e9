/**
 * A model of workers, limited to what the controller's decisions affect. Each worker has its view
 * of the map and, per partition, a replica with its vote, the generation that its state comes from,
 * and its writes. What takes messages and turns in a real cluster happens instantly here, by the
 * same rules: an election needs votes from the current members and from each earlier member set,
 * and a write needs enough members to hold it.
 */
import type { AssignedReplica, Assignment } from "#core/contracts/protocol/assignment.ts";
import type { DiskStatus } from "#core/contracts/protocol/disk.ts";
import type {
  FollowerReport,
  Heartbeat,
  ReplicaReport,
} from "#core/contracts/protocol/heartbeat.ts";
import { FEATURE_LEVEL_MIN } from "#core/contracts/protocol/protocol.ts";

export interface ModelCopy {
  copy: number;
  blank: boolean;
  promised: number;
  /** The generation of the leader that it last synced with. */
  synced: number;
  writes: Set<number>;
  /** The generation that it leads or last led, or 0 if none. */
  leads: number;
  led: number;
}

export interface ModelWorker {
  readonly id: string;
  instance: number;
  running: boolean;
  stopping: boolean;
  cutFromController: boolean;
  cutFromPeers: boolean;
  disk?: DiskStatus;
  /** The lag that primaries report for it. */
  lagEntries?: number;
  mapVersion: number;
  readonly map: Map<number, Assignment>;
  readonly copies: Map<number, ModelCopy>;
}

export class ModelWorkers {
  readonly all: ModelWorker[];
  readonly #writeQuorum: number;
  /** By partition. */
  readonly acknowledged: Set<number>[];
  /** The `partition generation` pairs that were actually open. */
  readonly opened = new Set<string>();
  /**
   * The `partition generation worker copy` tuples that were actually up to date with their leader.
   */
  readonly upToDate = new Set<string>();
  #lastWrite = 0;

  constructor(count: number, partitions: number, writeQuorum: number) {
    this.#writeQuorum = writeQuorum;
    this.acknowledged = Array.from({ length: partitions }, () => new Set<number>());
    this.all = Array.from({ length: count }, (_, index) => ({
      id: `worker${index + 1}`,
      instance: 1,
      running: true,
      stopping: false,
      cutFromController: false,
      cutFromPeers: false,
      mapVersion: 0,
      map: new Map(),
      copies: new Map(),
    }));
  }

  heartbeat(worker: ModelWorker): Heartbeat {
    const copies = [...worker.copies].map(([partition, copy]): ReplicaReport => {
      return {
        partition,
        copy: copy.copy,
        blank: copy.blank,
        synced: copy.synced,
        leads: copy.leads === 0 ? undefined : this.#lead(worker, partition, copy),
      };
    });
    return {
      protocol: 1,
      featureLevelMax: FEATURE_LEVEL_MIN,
      id: worker.id,
      address: `http://${worker.id}:1`,
      cluster: "",
      instance: String(worker.instance),
      clusterId: undefined,
      settings: { partitions: 1, replicas: 1, writeQuorum: 1 },
      mapVersion: worker.mapVersion,
      stopping: worker.stopping,
      disk: worker.disk,
      copies,
      complete: true,
    };
  }

  /** Applies a controller's answer. */
  applyAnswer(worker: ModelWorker, mapVersion: number, assignments: readonly Assignment[]): void {
    for (const assignment of assignments) {
      if ((worker.map.get(assignment.partition)?.revision ?? 0) < assignment.revision) {
        worker.map.set(assignment.partition, assignment);
        this.#follow(worker, assignment);
      }
    }
    worker.mapVersion = Math.max(worker.mapVersion, mapVersion);
  }

  crash(worker: ModelWorker): void {
    worker.running = false;
    for (const copy of worker.copies.values()) {
      copy.leads = 0;
    }
  }

  start(worker: ModelWorker): void {
    if (!worker.running) {
      worker.running = true;
      worker.stopping = false;
      worker.instance += 1;
    }
  }

  /**
   * Erases the worker's writes. Its votes are kept, because incarnation records protect those in a
   * real cluster.
   */
  wipe(worker: ModelWorker): void {
    this.crash(worker);
    for (const copy of worker.copies.values()) {
      Object.assign(copy, { blank: true, synced: 0, led: 0, writes: new Set() });
    }
  }

  /**
   * Advances a partition: assigned primaries run elections, and leaders catch up their followers.
   */
  turn(partition: number): void {
    for (const worker of this.all) {
      const assignment = worker.map.get(partition);
      if (worker.running && assignment?.primary === worker.id) {
        this.#elect(worker, assignment);
      }
    }
    for (const worker of this.all) {
      const assignment = worker.map.get(partition);
      if (worker.running && assignment !== undefined) {
        this.#catchUp(worker, assignment);
      }
    }
  }

  /** Writes at the current leader, and replicates to `reached` of its followers. */
  write(partition: number, reached: number): void {
    for (const worker of this.all) {
      const assignment = worker.map.get(partition);
      const own = worker.copies.get(partition);
      if (own === undefined || own.leads === 0 || assignment?.generation !== own.leads) {
        continue;
      }
      this.#lastWrite += 1;
      own.writes.add(this.#lastWrite);
      const holders = this.#reach(worker, assignment).filter(({ state }) => {
        return state.synced === own.leads && state.promised === own.leads;
      });
      for (const { state } of holders.slice(0, reached)) {
        state.writes.add(this.#lastWrite);
      }
      const holding = holders.slice(0, reached).filter(({ copy }) => {
        return assignment.members.includes(copy);
      });
      if (this.#isOpen(partition, own.leads) && holding.length + 1 >= this.#writeQuorum) {
        this.acknowledged[partition]?.add(this.#lastWrite);
      }
    }
  }

  #isOpen(partition: number, generation: number): boolean {
    return this.opened.has(`${partition} ${generation}`);
  }

  /** Keeps a replica if the assignment names the worker, and deletes it otherwise. */
  #follow(worker: ModelWorker, assignment: Assignment): void {
    const sets = [assignment, ...assignment.earlier].map((one) => one.members);
    const named = [...sets.flat(), ...assignment.learners, ...assignment.retained];
    const numbers = named.filter((one) => one.worker === worker.id).map((one) => one.copy);
    if (numbers.length === 0) {
      worker.copies.delete(assignment.partition);
    } else {
      this.#number(worker, assignment.partition, Math.max(...numbers));
    }
  }

  /**
   * Returns the worker's replica with that number, or undefined if it has a newer one. An older one
   * is discarded.
   */
  #number(worker: ModelWorker, partition: number, number: number): ModelCopy | undefined {
    const own = worker.copies.get(partition);
    if (own === undefined || own.copy < number) {
      const promised = own?.promised ?? 0;
      const nothing = { blank: true, synced: 0, leads: 0, led: 0, writes: new Set<number>() };
      worker.copies.set(partition, { copy: number, promised, ...nothing });
    }
    const copy = worker.copies.get(partition);
    return copy?.copy === number ? copy : undefined;
  }

  #sees(worker: ModelWorker, other: ModelWorker): boolean {
    return other.running && (worker === other || !(worker.cutFromPeers || other.cutFromPeers));
  }

  #elect(worker: ModelWorker, assignment: Assignment): void {
    const { partition, generation, members, earlier } = assignment;
    const own = worker.copies.get(partition);
    const named = members.find((one) => one.worker === worker.id);
    if (own === undefined || own.copy !== named?.copy || own.leads === generation) {
      return;
    }
    if (own.promised > generation) {
      return;
    }
    own.leads = 0;
    if (own.led === generation && !own.blank) {
      own.leads = generation;
      return;
    }
    const givers = new Map<AssignedReplica, ModelCopy>();
    for (const copy of [members, ...earlier.map((one) => one.members)].flat()) {
      const state = this.#promise(worker, partition, generation, copy);
      if (state !== undefined) {
        givers.set(copy, state);
      }
    }
    if (earlier.length === 0 && members.every((one) => givers.get(one)?.blank === true)) {
      Object.assign(own, { blank: false, synced: generation });
      Object.assign(own, { leads: generation, led: generation });
      return;
    }
    const counts = (one: AssignedReplica) => givers.get(one)?.blank === false;
    const enough = [members, ...earlier.map((one) => one.members)].every((set) => {
      return set.filter(counts).length >= set.length - this.#writeQuorum + 1;
    });
    if (!enough || own.blank) {
      return;
    }
    const states = [...givers.values()].filter((one) => !one.blank);
    const newest = Math.max(...states.map((one) => one.synced));
    const sources = states.filter((one) => one.synced === newest);
    own.writes = new Set(sources.flatMap((one) => [...one.writes]));
    Object.assign(own, { synced: generation, leads: generation, led: generation });
    for (const write of this.acknowledged[partition] ?? []) {
      if (!own.writes.has(write)) {
        throw new Error(`partition ${partition}: generation ${generation} lost write ${write}`);
      }
    }
  }

  #promise(asker: ModelWorker, partition: number, generation: number, copy: AssignedReplica) {
    const giver = this.all.find((one) => one.id === copy.worker);
    if (giver === undefined || !this.#sees(asker, giver)) {
      return undefined;
    }
    if (isOutdated(giver, partition, generation)) {
      return undefined;
    }
    const state = this.#number(giver, partition, copy.copy);
    if (state === undefined || state.promised > generation) {
      return undefined;
    }
    state.promised = generation;
    state.leads = state.leads === generation ? generation : 0;
    return state;
  }

  #catchUp(worker: ModelWorker, assignment: Assignment): void {
    const { partition } = assignment;
    const own = worker.copies.get(partition);
    if (own === undefined || own.leads === 0 || assignment.generation !== own.leads) {
      return;
    }
    let synced = 1;
    for (const { copy, state } of this.#reach(worker, assignment)) {
      if (state.promised <= own.leads) {
        state.promised = own.leads;
        Object.assign(state, { blank: false, synced: own.leads, writes: new Set(own.writes) });
        this.upToDate.add(`${partition} ${own.leads} ${copy.worker} ${copy.copy}`);
        synced += assignment.members.includes(copy) ? 1 : 0;
      }
    }
    if (synced >= this.#writeQuorum) {
      this.opened.add(`${partition} ${own.leads}`);
    }
  }

  /** The replicas that a leader can reach. */
  #reach(worker: ModelWorker, assignment: Assignment) {
    const { members, learners, partition } = assignment;
    return [...members, ...learners].flatMap((copy) => {
      const other = this.all.find((one) => one.id === copy.worker);
      if (other === undefined || other === worker || !this.#sees(worker, other)) {
        return [];
      }
      if (isOutdated(other, partition, assignment.generation)) {
        return [];
      }
      const state = this.#number(other, partition, copy.copy);
      return state === undefined ? [] : [{ copy, state }];
    });
  }

  #lead(worker: ModelWorker, partition: number, own: ModelCopy) {
    const assignment = worker.map.get(partition);
    const followers =
      assignment?.generation !== own.leads
        ? []
        : this.#reach(worker, assignment).map(({ copy, state }): FollowerReport => {
            const synced = state.synced === own.leads && !state.blank;
            const lagEntries = this.all.find(({ id }) => id === copy.worker)?.lagEntries ?? 0;
            const lag = { lagEntries, lagging: lagEntries > 0 };
            return { worker: copy.worker, copy: copy.copy, connected: true, synced, ...lag };
          });
    const open = this.#isOpen(partition, own.leads);
    const reported = { open, founded: false, possibleLosses: 0 };
    return { generation: own.leads, epoch: own.leads, ...reported, followers };
  }
}

/**
 * A worker that has seen a newer generation refuses an older one. This replaces its vote after it
 * was dropped and deleted its replica. Otherwise an old leader would find an empty replica there.
 */
function isOutdated(worker: ModelWorker, partition: number, generation: number): boolean {
  return (worker.map.get(partition)?.generation ?? 0) > generation;
}
