/** The controller's machine. It always has a disk. */

import type { ControllerStore } from "../../../../src/api/controller-store.ts";
import { StorageError } from "../../../../src/api/storage.ts";
import { Controller, type ControllerOptions } from "../../../../src/controller/controller.ts";
import {
  commitUnder,
  type DiskConditions,
  type DiskUser,
  diskUserOf,
} from "../../../../src/simulation/disk.ts";
import { Machine } from "../../../../src/simulation/machine.ts";
import { createTraceLogger } from "../../../../src/simulation/trace-logger.ts";
import { MemoryControllerStore } from "../../../support/memory-controller-store.ts";
import type { ClusterParameters } from "../parameters.ts";
import type { ControllerProcess, Surroundings } from "./surroundings.ts";

export class ControllerMachine extends Machine<ControllerProcess> {
  readonly disk: { readonly conditions: DiskConditions } = {
    conditions: { full: false, syncMs: 0, crash: undefined },
  };
  readonly #world: Surroundings;
  readonly #store = new MemoryControllerStore();

  constructor(world: Surroundings, slot: number) {
    super(world, slot, "controller");
    this.#world = world;
  }

  start(): void {
    const world = this.#world;
    const process = this.createProcess(() => world.controllerStepped());
    const { name, gate, clock, random } = process;
    const controller = new Controller({
      settings: settingsOf(world.parameters),
      clock,
      random,
      logger: createTraceLogger(world.trace, name),
      store: this.#openStore(diskUserOf(gate, () => this.kill("process"))),
    });
    this.started(Object.assign(process, { controller }));
    gate.run(() => {
      try {
        controller.start();
      } catch (error) {
        if (!(error instanceof StorageError)) {
          throw error;
        }
        this.kill("process");
      }
    });
  }

  protected died(process: ControllerProcess): void {
    this.#world.calls.died(process);
  }

  #openStore(user: DiskUser): ControllerStore {
    return {
      load: () => this.#store.load(),
      commit: (changes) =>
        commitUnder(this.disk.conditions, user, () => {
          this.#store.commit(changes);
          this.#world.decisions.stored(changes);
        }),
      close() {},
    };
  }
}

function settingsOf(parameters: ClusterParameters): ControllerOptions {
  const { calls, partitions, replicas, writeQuorum, workers, lateWorkers, movesAtOnce } =
    parameters;
  const expected = Array.from({ length: workers - lateWorkers }, (_, slot) => `http://w${slot}`);
  return {
    nodeId: "controller",
    cluster: "simulation",
    partitions,
    replicas,
    writeQuorum,
    workers: expected,
    heartbeatTimeoutMs: calls.heartbeatTimeoutMs,
    checkIntervalMs: calls.checkIntervalMs,
    rebalancePartitions: movesAtOnce,
  };
}
