/**
 * A new leader's state while it is being transferred to a follower. It is built next to the
 * follower's current state until it is complete.
 *
 * An empty follower builds a *fresh state* from nothing. A follower with a state from an earlier
 * epoch builds an *overlay* on it. That state is valid up to its commit watermark, because every
 * later leader has those writes. Above the commit watermark it may hold writes that no leader
 * knows. The follower therefore receives all of the leader's entries above that watermark and asks
 * about each of its own keys above it. The leader replies with its version of the key, even an
 * older one, or reports that it has none.
 */

import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type { Entry } from "../../entries/entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Compared, Comparison, Holding, Jump, Target } from "./holding.ts";
import { Watermark } from "./watermark.ts";

/** The number of keys per comparison, which limits the size of the request and the reply. */
const KEYS_AT_ONCE = 500;

/** The new state of an empty follower. */
export class FreshState implements Target {
  readonly epoch: number;
  readonly replica: Replica;
  readonly watermark = new Watermark();
  pagedTo = 0;
  commitWatermark = 0;
  jump: Jump | undefined;
  jumped = false;

  constructor(epoch: number, replica: Replica) {
    this.epoch = epoch;
    this.replica = replica;
  }

  /** Whether all pages have arrived, as well as the new entries that replaced keys in them. */
  get complete(): boolean {
    return this.jumped;
  }

  reconnected(): void {}

  takeComparison(): undefined {
    return undefined;
  }

  takeCompared(_compared: Compared): void {}
}

/** The new state of a follower that has a state from an earlier epoch. */
export class OverlayState implements Target {
  readonly epoch: number;
  /** Only the entries received from the new leader. */
  readonly replica: Replica;
  readonly watermark: Watermark;
  pagedTo: number;
  commitWatermark: number;
  jump: Jump | undefined;
  jumped = false;
  /** The follower's own keys above its commit watermark, which may differ from the leader's. */
  readonly #divergent: readonly string[];
  readonly #absent = new Set<string>();
  #answered = 0;
  #asked = 0;

  /** `replica` must be empty. */
  constructor(epoch: number, replica: Replica, base: Holding) {
    const { commitWatermark } = base;
    this.epoch = epoch;
    this.replica = replica;
    this.watermark = new Watermark(commitWatermark);
    this.pagedTo = commitWatermark;
    this.commitWatermark = commitWatermark;
    const above = base.replica.above(commitWatermark, Number.POSITIVE_INFINITY, UNBOUNDED);
    this.#divergent = above.map(({ key }) => key);
  }

  /** Whether all pages have arrived, their gaps are filled, and every divergent key is answered. */
  get complete(): boolean {
    return this.jumped && this.#answered === this.#divergent.length;
  }

  reconnected(): void {
    this.#asked = this.#answered;
  }

  takeComparison(): Comparison | undefined {
    const from = this.#answered;
    if (this.#asked > from || from === this.#divergent.length) {
      return undefined;
    }
    const keys = this.#divergent.slice(from, from + KEYS_AT_ONCE);
    this.#asked = from + keys.length;
    return { from, keys };
  }

  takeCompared({ from, upTo, entries, absent }: Compared): void {
    if (from !== this.#answered || this.#asked === from) {
      return;
    }
    for (const entry of entries) {
      this.replica.apply(entry);
    }
    for (const key of absent) {
      this.#absent.add(key);
    }
    this.#answered = Math.min(this.#asked, Math.max(from, upTo));
    this.#asked = this.#answered;
  }

  /** Turns `base` into the leader's state and returns the changes. */
  layOver(base: Replica): { forgotten: string[]; entries: Entry[] } {
    const merging = INJECTED_BUG === "merge-all";
    const forgotten = [...this.#absent].filter(
      (key) => this.replica.get(key) === undefined && !merging,
    );
    for (const key of forgotten) {
      base.forget(key);
    }
    const entries = [...this.replica.all()];
    if (merging) {
      return { forgotten, entries: entries.filter((entry) => base.apply(entry)) };
    }
    for (const entry of entries) {
      base.replace(entry);
    }
    return { forgotten, entries };
  }

  /** Returns the follower's new state, with `base` as its replica. */
  over(base: Replica): Target {
    const { epoch, watermark, pagedTo, commitWatermark, jump, jumped } = this;
    return { epoch, replica: base, watermark, pagedTo, commitWatermark, jump, jumped };
  }
}

const UNBOUNDED = Number.POSITIVE_INFINITY;
