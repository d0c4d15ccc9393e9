/**
 * The base of every in-process cluster: a virtual clock, the in-memory network and seeded
 * randomness. Minutes pass in a moment, and every run is the same.
 */

import { type Logger, silentLogger } from "#base/logging/log.ts";
import type { Random } from "#base/random.ts";
import type { OperatorFile, Storage } from "#core/contracts/interfaces/storage.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { MBIT } from "../faults/slow-line.ts";
import { VirtualLine } from "../faults/virtual-line.ts";
import { MemoryNetwork } from "./memory-network.ts";

export interface WorldOptions {
  readonly seed?: number;
  /** Called for each node that starts. The default is in-memory storage. */
  readonly createStorage?: (nodeId: string) => Storage;
  /** Called when a node saves lost writes. By default it cannot. */
  readonly createFile?: (nodeId: string, name: string) => OperatorFile;
  readonly savedFiles?: (nodeId: string) => string[];
  /** Used by every node. The default discards all lines. */
  readonly logger?: Logger;
}

export class VirtualWorld {
  readonly clock = new VirtualClock();
  readonly network = new MemoryNetwork(this.clock);
  readonly createStorage: (nodeId: string) => Storage;
  readonly logger: Logger;
  readonly #options: WorldOptions;
  readonly #random: Random;
  readonly #timeoutMs: number;

  /** `timeoutMs` is the default timeout, in virtual time. */
  constructor(timeoutMs: number, options: WorldOptions = {}) {
    this.createStorage = options.createStorage ?? createMemoryStorage;
    this.logger = options.logger ?? silentLogger;
    this.#options = options;
    this.#random = createSeededRandom(options.seed ?? 1);
    this.#timeoutMs = timeoutMs;
  }

  /**
   * A separate generator for each node, so that an extra draw at one does not affect the others.
   */
  readonly nextRandom = () => createSeededRandom(Math.floor(this.#random.next() * 2 ** 32));

  /** What a node or worker gets from its machine each time that it starts. */
  partsOf(nodeId: string) {
    const { createFile, savedFiles } = this.#options;
    return {
      clock: this.clock,
      network: this.network,
      random: this.nextRandom(),
      storage: this.createStorage(nodeId),
      createFile: createFile && ((name: string) => createFile(nodeId, name)),
      savedFiles: () => savedFiles?.(nodeId) ?? [],
      logger: this.logger,
    };
  }

  /** New links to this address get this round trip, and the handshake of a secured node. */
  moveAway(address: string, roundTripMs = 600): void {
    const line = new VirtualLine(this.clock, 100 * MBIT, roundTripMs);
    line.handshakeSteps = 5;
    this.network.lines.set(address, line);
  }

  /** Advances the clock until the condition is true. Fails after `timeoutMs` of virtual time. */
  async untilHolds(holds: () => boolean, timeoutMs = this.#timeoutMs): Promise<void> {
    if (!(await this.clock.runUntil(holds, timeoutMs)) && !holds()) {
      throw new Error(`still false after ${timeoutMs} virtual ms: ${holds}`);
    }
  }

  /** Advances the clock until the promise settles, and returns its result. */
  async outcome<T>(promise: Promise<T>, timeoutMs = this.#timeoutMs): Promise<T> {
    let settled = false;
    const end = () => {
      settled = true;
    };
    promise.then(end, end);
    await this.untilHolds(() => settled, timeoutMs);
    return promise;
  }
}
