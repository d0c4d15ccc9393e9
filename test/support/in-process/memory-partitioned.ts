/**
 * A partitioned cluster in one process: real workers and the real controller on the in-memory
 * network, with a virtual clock and seeded randomness.
 */

import { KvError } from "#base/errors.ts";
import type { ForwardPort, Sent } from "#core/contracts/interfaces/forward-port.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { ControllerPort } from "#core/contracts/protocol/heartbeat.ts";
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import { Controller, type ControllerOptions } from "#core/controller/controller.ts";
import type { Node } from "#core/replication/node/node.ts";
import { Callee } from "#core/routing/calls/callee.ts";
import { linkedForward } from "#core/routing/calls/caller.ts";
import type { CalledService } from "#core/routing/calls/methods.ts";
import { Worker, type WorkerSettings } from "#core/worker/worker.ts";
import { MemoryControllerStore } from "#playground/simulation/memory-controller-store.ts";
import { liveOf } from "../checks/live-entries.ts";
import { functionsOf } from "../stand-ins/wall-clock.ts";
import { settingsOf } from "./node-settings.ts";
import { VirtualWorld, type WorldOptions } from "./virtual-world.ts";

export interface MemoryPartitionedOptions extends WorldOptions {
  readonly workers: number;
  readonly partitions?: number;
  readonly replicas?: number;
  readonly writeQuorum?: number;
  readonly pendingBytes?: number;
  readonly heartbeatTimeoutMs?: number;
  readonly linkQueueBytes?: number;
  /** Unlimited by default. */
  readonly tombstoneMaxAgeMs?: number;
}

/** A little longer than the replication timeout. */
const FORWARD_TIMEOUT_MS = 2_500;

/** One slot of the cluster. The worker in it can be restarted or replaced. */
export class WorkerPlace {
  readonly settings: WorkerSettings;
  readonly #cluster: MemoryPartitioned;
  #running: { worker: Worker; callee: Callee; stopListening(): void } | undefined;
  /** Requests forwarded to this worker arrive, but their responses are lost. */
  answersLost = false;
  /** The URL at which it was last started. */
  address: string;
  /** Its heartbeats do not arrive. */
  cutFromController = false;
  /** How far its wall clock is ahead of the true time. */
  wallAheadMs = 0;

  constructor(cluster: MemoryPartitioned, settings: WorkerSettings) {
    this.#cluster = cluster;
    this.settings = settings;
    this.address = settings.address;
  }

  get id(): string {
    return this.settings.nodeId;
  }

  get running(): boolean {
    return this.#running !== undefined;
  }

  get worker(): Worker {
    if (this.#running === undefined) {
      throw new Error(`${this.id} is not running`);
    }
    return this.#running.worker;
  }

  get service() {
    return this.worker.service;
  }

  start(change: Partial<WorkerSettings> = {}): void {
    const { clock, network, logger } = this.#cluster;
    const settings = { ...this.settings, ...change };
    const worker = new Worker({
      ...this.#cluster.partsOf(this.id),
      settings,
      clock: {
        ...functionsOf(clock),
        timeOfDayMs: () => clock.timeOfDayMs() + this.wallAheadMs,
      },
      controller: this.#cluster.controllerFor(this),
      forward: (node) => this.#cluster.forwardFor(node),
    });
    const service = this.#losingAnswers(worker.service.partitioned.here);
    const callee = new Callee({
      node: worker.node,
      service,
      maxValueBytes: 2 ** 26,
      clock,
      logger,
    });
    const stopListening = network.listen(settings.address, worker.node.accept);
    this.#running = { worker, callee, stopListening };
    this.address = settings.address;
    worker.start();
  }

  /** Stops it at once, discarding its in-memory state. */
  stop(): void {
    const { worker } = this;
    this.#running?.stopListening();
    this.#running?.callee.close();
    this.#running = undefined;
    worker.stop();
  }

  /** Closes the links to it and refuses new ones, like a firewall. It keeps running. */
  refuseLinks(): void {
    this.#running?.stopListening();
    this.#cluster.network.cut(this.address);
  }

  #losingAnswers(here: KvService): CalledService {
    const lose = <T>(answer: Promise<T>) =>
      this.answersLost ? answer.catch(() => {}).then(() => new Promise<T>(() => {})) : answer;
    return {
      execute: (transaction) => lose(here.execute(transaction)),
      block: (wait) => here.block(wait),
      settle: (request) => lose(here.settle(request)),
      readLinearizable: (key) => lose(here.readLinearizable(key)),
      readLocal: (key) => lose(Promise.resolve(here.readLocal(key))),
    };
  }
}

export class MemoryPartitioned extends VirtualWorld {
  readonly workers: readonly WorkerPlace[];
  readonly #settings: ControllerOptions;
  readonly #store = new MemoryControllerStore();
  #controller: Controller | undefined;

  constructor(options: MemoryPartitionedOptions) {
    super(60_000, options);
    const cluster = {
      cluster: "test",
      partitions: options.partitions ?? 4,
      replicas: options.replicas ?? 3,
      writeQuorum: options.writeQuorum ?? 2,
    };
    this.workers = Array.from({ length: options.workers }, (_, index) => {
      const plain = settingsOf(`w${index + 1}`);
      return new WorkerPlace(this, {
        ...plain,
        ...cluster,
        controller: "http://controller",
        heartbeatIntervalMs: 1_000,
        tombstoneMaxAgeMs: options.tombstoneMaxAgeMs ?? plain.tombstoneMaxAgeMs,
        linkQueueBytes: options.linkQueueBytes ?? plain.linkQueueBytes,
        pendingBytes: options.pendingBytes ?? plain.pendingBytes,
      });
    });
    this.#settings = {
      ...cluster,
      nodeId: "controller",
      workers: this.workers.map(({ settings }) => settings.address),
      heartbeatTimeoutMs: options.heartbeatTimeoutMs ?? 6_000,
      checkIntervalMs: 2_000,
      rebalancePartitions: 4,
    };
  }

  get controller(): Controller {
    if (this.#controller === undefined) {
      throw new Error("the controller is not running");
    }
    return this.#controller;
  }

  startController(change: Partial<ControllerOptions> = {}): void {
    this.#controller = new Controller({
      settings: { ...this.#settings, ...change },
      clock: this.clock,
      random: this.nextRandom(),
      store: this.#store,
      logger: this.logger,
    });
    this.#controller.start();
  }

  stopController(): void {
    this.controller.stop();
    this.#controller = undefined;
  }

  /** Starts all and waits until every worker is ready. */
  async start(): Promise<void> {
    this.startController();
    for (const place of this.workers) {
      place.start();
    }
    await this.untilReady();
  }

  async untilReady(): Promise<void> {
    await this.untilHolds(() =>
      this.workers.every((place) => place.running && place.service.readiness().ready),
    );
  }

  place(id: string): WorkerPlace {
    const place = this.workers.find((one) => one.id === id || one.address === id);
    if (place === undefined) {
      throw new Error(`there is no worker ${id}`);
    }
    return place;
  }

  /** The primary of the key's partition, according to another worker's map. */
  primaryOf(key: string): WorkerPlace {
    const place = this.workers.find((one) => one.running) as WorkerPlace;
    const { map } = place.worker;
    const partition = partitionOf(key, map.cluster?.partitions ?? 1);
    return this.place(map.get(partition)?.primary ?? "nobody");
  }

  /** The ID of the primary that the controller has assigned to the key's partition. */
  controllerSays(key: string): string | undefined {
    const { state } = this.controller;
    const partition = partitionOf(key, state?.identity.partitions ?? 1);
    return state?.partitions[partition]?.assignment?.primary;
  }

  /** A worker that is not the key's primary. */
  otherThan(...places: WorkerPlace[]): WorkerPlace {
    const other = this.workers.find((one) => one.running && !places.includes(one));
    if (other === undefined) {
      throw new Error("there is no other worker");
    }
    return other;
  }

  /** A key in a partition that this worker leads. */
  keyOf(place: WorkerPlace): string {
    for (let index = 0; index < 10_000; index++) {
      const key = `key${index}`;
      if (this.primaryOf(key) === place) {
        return key;
      }
    }
    throw new Error(`${place.id} leads nothing`);
  }

  controllerFor(place: WorkerPlace): ControllerPort {
    return {
      heartbeat: async (heartbeat) => {
        if (this.#controller === undefined || place.cutFromController) {
          throw new Error("The controller does not answer.");
        }
        const answer = await this.#controller.heartbeat(structuredClone(heartbeat));
        return structuredClone(answer);
      },
    };
  }

  /** Requests on keys are real calls. The others go directly to the target's local service. */
  forwardFor(node: Node): ForwardPort {
    const { network, clock } = this;
    const send = async <T>(
      to: string,
      ask: (service: KvService) => T | Promise<T>,
    ): Promise<Sent<T>> => {
      const place = this.place(to);
      if (!place.running) {
        return { kind: "unsent" };
      }
      const asked = attempt(() => ask(place.service.partitioned.here));
      if (place.answersLost) {
        await new Promise<void>((resolve) => this.clock.after(FORWARD_TIMEOUT_MS, resolve));
        return { kind: "lost" };
      }
      return asked;
    };
    const placeOf = (to: string) => this.place(to);
    return {
      ...linkedForward({ node, network, clock, timeoutMs: FORWARD_TIMEOUT_MS }),
      list: (to, options) => send(to, (service) => service.list(options)),
      async *dump(to, partition) {
        yield send(to, () => liveOf(placeOf(to).service.partitioned.entries(partition)));
      },
      usagePage: (to, step) => send(to, () => this.place(to).service.partitioned.usagePage(step)),
      deleteBatch: (to, step) => send(to, (service) => service.deleteBatch(step)),
      hold: (to, call) => send(to, () => this.place(to).service.partitioned.hold(call)),
      watch: (to, options) => {
        const place = this.place(to);
        const nothing = { next: async () => [], close() {} };
        return place.running ? place.service.partitioned.watchReplicas(options) : nothing;
      },
    };
  }
}

/** Resolves when every worker is ready. */
export async function startPartitioned(
  options: MemoryPartitionedOptions,
): Promise<MemoryPartitioned> {
  const cluster = new MemoryPartitioned(options);
  await cluster.start();
  return cluster;
}

async function attempt<T>(ask: () => T | Promise<T>): Promise<Sent<T>> {
  try {
    return { kind: "answer", answer: await ask() };
  } catch (error) {
    if (error instanceof KvError) {
      return { kind: "error", error };
    }
    throw error;
  }
}
