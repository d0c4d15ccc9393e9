/** Sends each client request to a random worker, including dead ones. */

import { type Random, randomBelow } from "#base/random.ts";
import type { Answered } from "../../../linearizability/recorder.ts";
import { pauseAfter, type Route } from "../load.ts";
import type { RestartableNode } from "../restartable-node.ts";

export interface AnyWorkerOptions {
  readonly random: Random;
  /** Must return at least one worker. */
  readonly workers: () => readonly RestartableNode[];
  readonly answered: (answered: Answered, asked: RestartableNode) => void;
}

export class AnyWorker implements Route {
  readonly #options: AnyWorkerOptions;
  readonly #asked = new Map<number, RestartableNode>();
  readonly #avoided = new Set<RestartableNode>();

  constructor(options: AnyWorkerOptions) {
    this.#options = options;
  }

  /** Stops routing to this worker, as a load balancer does before a node is removed. */
  avoid(worker: RestartableNode): void {
    this.#avoided.add(worker);
  }

  restore(worker: RestartableNode): void {
    this.#avoided.delete(worker);
  }

  /** Whether a request to this worker is in flight. */
  hasRequests(worker: RestartableNode): boolean {
    return [...this.#asked.values()].includes(worker);
  }

  targetOf(client: number): string {
    const { random, workers } = this.#options;
    const possible = workers().filter((worker) => !this.#avoided.has(worker));
    const target = possible[randomBelow(random, possible.length)] as RestartableNode;
    this.#asked.set(client, target);
    return target.url;
  }

  async answered(answered: Answered): Promise<void> {
    const { client } = answered.operation;
    const asked = this.#asked.get(client) as RestartableNode;
    this.#asked.delete(client);
    this.#options.answered(answered, asked);
    await pauseAfter(answered);
  }
}
