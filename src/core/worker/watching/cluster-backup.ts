/**
 * Takes a consistent backup of the whole cluster, although each partition has its own history.
 *
 * First, a watch streams every partition from its primary while writes continue. Then all primaries
 * pause new writes and finish the pending ones, the watch sends the few remaining changes, and
 * writes resume. The result counts only if every primary stayed paused throughout and still leads
 * its partitions. Otherwise another worker may have accepted a write, so the pause is repeated.
 */

import { type Clock, delay } from "#base/clock.ts";
import { pushAll } from "#base/structures/arrays.ts";
import type { Held, HoldCall } from "../../contracts/api/hold.ts";
import type { Watch, WatchEvent } from "../../contracts/requests/watch.ts";
import type { ClusterWatch } from "./cluster-watch.ts";

const ATTEMPTS_MAX = 20;
const PAUSE_MS = { first: 20, most: 1_000 };

export interface ClusterMomentOptions {
  readonly clock: Clock;
  readonly partitions: number;
  /** Identifies this backup, uniquely across the cluster. */
  readonly id: string;
  /** A watch of every key, served by the primaries. */
  readonly watch: ClusterWatch;
  readonly primaries: () => ReadonlySet<string>;
  /** Resolves to undefined if that worker does not respond. */
  readonly ask: (to: string, call: HoldCall) => Promise<Held | undefined>;
}

export class ClusterBackup implements Watch {
  readonly #options: ClusterMomentOptions;
  #closed = false;

  constructor(options: ClusterMomentOptions) {
    this.#options = options;
  }

  async next(): Promise<readonly WatchEvent[]> {
    const { changes, caughtUp } = split(await this.#options.watch.next());
    return caughtUp === undefined ? changes : [...changes, ...(await this.#finish())];
  }

  close(): void {
    this.#closed = true;
    this.#options.watch.close();
  }

  /** Returns the changes up to a point at which all writes were paused, followed by `caught-up`. */
  async #finish(): Promise<readonly WatchEvent[]> {
    const { clock } = this.#options;
    const collected: WatchEvent[] = [];
    let pauseMs = PAUSE_MS.first;
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !this.#closed; attempt++) {
      const last = await this.#attempt(collected);
      if (last !== undefined) {
        return [...collected, last];
      }
      await delay(clock, pauseMs);
      pauseMs = Math.min(2 * pauseMs, PAUSE_MS.most);
    }
    this.close();
    return collected;
  }

  /** Makes one attempt, and adds its events to `collected`. Returns the final event on success. */
  async #attempt(collected: WatchEvent[]): Promise<WatchEvent | undefined> {
    const primaries = [...this.#options.primaries()];
    const before = await this.#askAll(primaries, "hold");
    const last = before === undefined ? undefined : await this.#catchUp(collected);
    const after = await this.#askAll(primaries, "release");
    const isSame =
      before !== undefined &&
      after !== undefined &&
      [...before].every(([partition, generation]) => after.get(partition) === generation);
    return isSame ? last : undefined;
  }

  /** Returns each partition's generation, or undefined if a response or partition is missing. */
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
   * Collects events until the watch has caught up. Returns `caught-up`, or undefined if the watch
   * has ended. If the write pause expires meanwhile, the later `release` reports that.
   */
  async #catchUp(collected: WatchEvent[]): Promise<WatchEvent | undefined> {
    const { watch } = this.#options;
    watch.catchUp();
    for (;;) {
      const { changes, caughtUp } = split(await watch.next());
      pushAll(collected, changes);
      if (caughtUp !== undefined || changes.length === 0) {
        return caughtUp;
      }
    }
  }
}

function split(events: readonly WatchEvent[]) {
  const changes = events.filter(({ type }) => type !== "caught-up");
  return { changes, caughtUp: events.find(({ type }) => type === "caught-up") };
}
