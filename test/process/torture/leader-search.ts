/**
 * Leader discovery for clients. Each client starts at a random node, its connection follows the
 * leader address in a refusal, and it switches to another node when a request fails.
 */

import { type Random, randomBelow } from "#base/random.ts";
import type { Answered } from "../../linearizability/recorder.ts";
import { isServed, pauseAfter, type Route } from "./load.ts";

/** The probability that a client picks a random node after a success, as a new client would. */
const SWITCH_PROBABILITY = 0.05;

export class LeaderSearch implements Route {
  readonly #urls: readonly string[];
  readonly #random: Random;
  readonly #targets = new Map<number, string>();

  constructor(urls: readonly string[], random: Random) {
    this.#urls = urls;
    this.#random = random;
  }

  targetOf(client: number): string {
    const known = this.#targets.get(client);
    if (known !== undefined) return known;
    const target = this.#urls[randomBelow(this.#random, this.#urls.length)] as string;
    this.#targets.set(client, target);
    return target;
  }

  answered(answered: Answered): Promise<void> {
    const switches = !isServed(answered) || this.#random.next() < SWITCH_PROBABILITY;
    if (switches) this.#targets.delete(answered.operation.client);
    return pauseAfter(answered);
  }
}
