/**
 * Leader discovery for clients. Each client starts at a random node, its connection follows the
 * leader address in a refusal, and it switches to another node when a request fails.
 */
import { type Random, randomBelow } from "../../../src/base/random.ts";
import type { Answered } from "../../linearizability/recorder.ts";
import type { Route } from "./load.ts";

/** The pause between a client's operations, which limits the load. */
const PAUSE_MS = 4;
/** The probability that a client picks a random node after a success, as a new client would. */
const SWITCH_PROBABILITY = 0.05;
/** The pause before a client tries another node. */
const PAUSE_MS_AFTER_FAILURE = 25;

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

  async answered({ operation: { client }, status }: Answered): Promise<void> {
    const useful = status === 200 || status === 404;
    if (!useful || this.#random.next() < SWITCH_PROBABILITY) this.#targets.delete(client);
    await Bun.sleep(useful ? PAUSE_MS : PAUSE_MS_AFTER_FAILURE);
  }
}
