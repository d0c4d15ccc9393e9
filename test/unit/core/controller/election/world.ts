/** Two real controllers and scripted workers on a virtual clock, with a model of etcd. */

import type { Clock } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import { silentLogger } from "#base/logging/log.ts";
import type { Random } from "#base/random.ts";
import { type ProcessClock, withScheduling } from "#base/scheduling/process-clock.ts";
import type {
  ControllerLeadership,
  LeaderRecord,
  Observation,
  SharedStore,
} from "#core/contracts/interfaces/shared-store.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { ElectedController } from "#core/controller/election/service.ts";
import { fromRecords } from "#core/controller/records.ts";
import { MemoryControllerStore } from "#playground/simulation/memory-controller-store.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { Decisions } from "../../../../simulation/partitioned/invariants/decisions.ts";
import { CONTROLLER_OPTIONS } from "../../../../support/in-process/http-controller.ts";
import { ScriptedWorker } from "../../../../support/stand-ins/scripted-worker.ts";

const SETTINGS = { ...CONTROLLER_OPTIONS, heartbeatTimeoutMs: 6_000, checkIntervalMs: 500 };

/** A machine that can be suspended. Its clock then stands still, so its lease seems to last. */
export class Machine {
  readonly clock: ProcessClock;
  readonly controller: ElectedController;
  frozen = false;
  #nowMs = 0;
  readonly #due: (() => void)[] = [];

  constructor(world: World, nodeId: string) {
    const { clock, random } = world;
    const gated = (run: () => void) => () => (this.frozen ? this.#due.push(run) : run());
    clock.every(100, () => {
      if (this.frozen) return;
      this.#nowMs += 100;
      for (const run of this.#due.splice(0)) run();
    });
    this.clock = withScheduling({
      nowMs: () => this.#nowMs,
      timeOfDayMs: () => clock.timeOfDayMs(),
      after: (delayMs, run) => clock.after(delayMs, gated(run)),
      at: (deadlineMs, run) => clock.after(deadlineMs - this.#nowMs, gated(run)),
      every: (intervalMs, run) => clock.every(intervalMs, () => this.frozen || run()),
      endOfTurn: (run) => clock.endOfTurn(gated(run)),
    });
    this.controller = new ElectedController({
      settings: { ...SETTINGS, nodeId },
      address: `http://${nodeId}:8000`,
      random,
      clock: this.clock,
      logger: silentLogger,
      store: world.etcd.clientOn(this.clock),
    });
    void this.controller.start();
  }

  get leads(): boolean {
    return this.controller.election().leads;
  }
}

class ModelEtcd {
  /** The share of requests that fail. Half of those take effect anyway. */
  lossRate = 0;
  /** The injected bug: commits are not conditional on the leadership. */
  unconditional = false;
  readonly records = new MemoryControllerStore();
  readonly #world: World;
  #version = 0;
  #leader: LeaderRecord | undefined;
  #expiresMs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  clientOn(clock: Clock): SharedStore {
    const observe = () => this.#send(clock, () => this.#observe(clock));
    const standBy = () => this.#send(clock, () => {});
    return { endpoints: ["etcd:2379"], observe, standBy, close() {} };
  }

  async #send<T>(clock: Clock, work: () => T): Promise<T> {
    const { random } = this.#world;
    const travel = () => new Promise<void>((done) => clock.after(random.next() * 200, done));
    await travel();
    if (this.#world.clock.nowMs() > this.#expiresMs) this.#leader = undefined;
    const luck = random.next();
    if (luck < this.lossRate / 2) throw new StorageError("The request was lost.");
    const result = work();
    await travel();
    if (luck < this.lossRate) throw new StorageError("The response was lost.");
    return result;
  }

  #observe(clock: Clock): Observation {
    const [leader, version] = [this.#leader, this.#version];
    const acquire: Observation["acquire"] = (own, leaseMs) =>
      this.#send(clock, () => {
        if (leader !== this.#leader || version !== this.#version) return undefined;
        this.#leader = own;
        this.#expiresMs = this.#world.clock.nowMs() + leaseMs;
        return this.#leadership(clock, own, leaseMs);
      });
    const cluster = fromRecords(this.records.load()).identity;
    return { leader, standbys: [], version, cluster, acquire };
  }

  #leadership(clock: Clock, own: LeaderRecord, leaseMs: number): ControllerLeadership {
    const leadership: Omit<ControllerLeadership, "version"> & { version: number } = {
      leaseMs,
      version: this.#version,
      load: () => this.#send(clock, () => this.records.load()),
      commit: async (changes) => {
        leadership.version = await this.#send(clock, () => {
          if (this.#leader !== own && !this.unconditional) throw new StorageError("Not leading.");
          this.records.commit(changes);
          this.#world.decisions.stored(changes);
          return ++this.#version;
        });
      },
      renew: () =>
        this.#send(clock, () => {
          if (this.#leader === own) this.#expiresMs = this.#world.clock.nowMs() + leaseMs;
          return this.#leader === own;
        }),
      release: () =>
        this.#send(clock, () => {
          if (this.#leader === own) this.#leader = undefined;
        }),
    };
    return leadership;
  }
}

export class World {
  readonly clock = new VirtualClock();
  readonly random: Random;
  readonly violations: string[] = [];
  readonly decisions = new Decisions((_, message) => this.violations.push(message));
  readonly etcd = new ModelEtcd(this);
  readonly machines: readonly Machine[];
  readonly workers = ["w1", "w2", "w3", "w4"].map((id) => new ScriptedWorker(id));
  readonly dead = new Set<string>();

  constructor(seed: number) {
    this.random = createSeededRandom(seed);
    this.machines = [new Machine(this, "c1"), new Machine(this, "c2")];
    for (const worker of this.workers) worker.reaches = (other) => !this.dead.has(other);
  }

  /** Each second, every live worker sends a heartbeat to each controller that claims to lead. */
  async run(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      for (const worker of this.workers.filter(({ id }) => !this.dead.has(id))) {
        for (const { controller, frozen } of this.machines) {
          if (!frozen && controller.presence(worker)) void this.#beat(worker, controller);
        }
      }
      await this.clock.advance(1_000);
    }
  }

  async #beat(worker: ScriptedWorker, controller: ElectedController): Promise<void> {
    try {
      const answer = await controller.heartbeat(worker.heartbeat());
      this.decisions.told(answer);
      if (answer.mapVersion >= worker.mapVersion) worker.heard(answer);
    } catch (error) {
      if (error instanceof KvError && error.code === "controller_unavailable") return;
      this.violations.push(`${worker.id} was refused: ${error}`);
    }
  }
}
