/**
 * The whole cluster as it stood at one moment, though each partition has a history of its own.
 *
 * First a watch tells everything while writes go on, each partition by its primary. Then all
 * primaries hold new writes back and finish those that are under way, so that nothing changes
 * anywhere; the watch tells the little that is missing, and writes go on. It counts only if each
 * primary was held the whole time and still leads its partitions afterwards: else somebody else may
 * have taken a write meanwhile, and it is tried again.
 */

import type { Held, HoldCall } from "../../api/hold.ts";
import type { Watch, WatchEvent } from "../../api/watch.ts";
import { pushAll } from "../../base/arrays.ts";
import type { Clock } from "../../base/clock.ts";
import type { ClusterWatch } from "./cluster-watch.ts";

const ATTEMPTS_MAX = 20;
const PAUSE_MS = { first: 20, most: 1_000 };

export interface ClusterMomentOptions {
  readonly clock: Clock;
  readonly partitions: number;
  /** Another one for each moment that is looked for, in the whole cluster. */
  readonly id: string;
  /** Of every key, as the primaries tell it. */
  readonly watch: ClusterWatch;
  /** URLs of all who lead something, as far as is known. */
  readonly primaries: () => ReadonlySet<string>;
  /** Undefined where that worker gives no answer. */
  readonly ask: (to: string, call: HoldCall) => Promise<Held | undefined>;
}

export class ClusterMoment implements Watch {
  readonly #options: ClusterMomentOptions;
  #closed = false;

  constructor(options: ClusterMomentOptions) {
    this.#options = options;
  }

  async next(): Promise<readonly WatchEvent[]> {
    const events = await this.#options.watch.next();
    if (!events.some(isCaughtUp)) {
      return events;
    }
    return [...events.filter((event) => !isCaughtUp(event)), ...(await this.#finish())];
  }

  close(): void {
    this.#closed = true;
    this.#options.watch.close();
  }

  /** What changed up to a moment at which writes were held everywhere; then `caught-up`. */
  async #finish(): Promise<readonly WatchEvent[]> {
    const { clock } = this.#options;
    const told: WatchEvent[] = [];
    let pauseMs = PAUSE_MS.first;
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !this.#closed; attempt++) {
      const last = await this.#attempt(told);
      if (last !== undefined) {
        return [...told, last];
      }
      await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
      pauseMs = Math.min(2 * pauseMs, PAUSE_MS.most);
    }
    this.close();
    return told;
  }

  /** Adds what the watch tells; the last event, where it is of one moment. */
  async #attempt(told: WatchEvent[]): Promise<WatchEvent | undefined> {
    const primaries = [...this.#options.primaries()];
    const before = await this.#askAll(primaries, "hold");
    const last = before === undefined ? undefined : await this.#catchUp(told);
    const after = await this.#askAll(primaries, "release");
    const isSame =
      before !== undefined &&
      after !== undefined &&
      [...before].every(([partition, generation]) => after.get(partition) === generation);
    return isSame ? last : undefined;
  }

  /** By partition, the generation in which it is led; undefined where anything is missing. */
  async #askAll(
    primaries: readonly string[],
    does: HoldCall["does"],
  ): Promise<ReadonlyMap<number, number> | undefined> {
    const { ask, id, partitions } = this.#options;
    const answers = await Promise.all(primaries.map((to) => ask(to, { id, does })));
    if (!answers.every((answer) => answer?.held)) {
      return undefined;
    }
    const led = answers.flatMap((answer) => answer?.partitions ?? []);
    const generations = new Map(led.map((one) => [one.partition, one.generation]));
    return generations.size === partitions && led.length === partitions ? generations : undefined;
  }

  /**
   * Undefined where the watch has ended. Should it take longer than writes are held, the release
   * says so.
   */
  async #catchUp(told: WatchEvent[]): Promise<WatchEvent | undefined> {
    const { watch } = this.#options;
    watch.catchUp();
    for (;;) {
      const events = await watch.next();
      pushAll(
        told,
        events.filter((event) => !isCaughtUp(event)),
      );
      const last = events.find(isCaughtUp);
      if (last !== undefined || events.length === 0) {
        return last;
      }
    }
  }
}

function isCaughtUp({ type }: WatchEvent): boolean {
  return type === "caught-up";
}
