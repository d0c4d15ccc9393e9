/**
 * Frees memory by deleting keys that have a TTL, soonest first, with ordinary writes.
 *
 * As in expiry.ts, a key is skipped if its newest entry is uncommitted: the TTL on which the
 * eviction rests could be lost in an election while the deletion survives. A key is also skipped if
 * a request is waiting for it, because that request may remove its TTL.
 */

import { INJECTED_BUG } from "../api/injected-bug.ts";
import type { Evictor } from "../api/memory.ts";
import type { Proposer } from "../api/proposer.ts";
import type { Write } from "../entries/entry.ts";
import type { Waiters } from "./blocking/waiters.ts";
import type { KeyEvents } from "./key-events.ts";
import type { KeyQueues } from "./key-queues.ts";
import { bytesOf } from "./memory-guard.ts";

/** How many keys are considered at first, and at most. The most take about 40 ms. */
const CANDIDATES = { first: 64, most: 4_096 };
/** Keeps the tombstones of long keys well within a frame. */
const KEY_UNITS_MAX = 16 * 1024 * 1024;

export class Eviction implements Evictor {
  readonly #leader: Proposer;
  readonly #queues: KeyQueues;
  readonly #events: KeyEvents;
  readonly #waiters: Waiters;

  constructor(leader: Proposer, queues: KeyQueues, events: KeyEvents, waiters: Waiters) {
    this.#leader = leader;
    this.#queues = queues;
    this.#events = events;
    this.#waiters = waiters;
  }

  get canEvict(): boolean {
    return this.#leader.replica.expiringKeys > 0;
  }

  /** Must not be called while a batch is open, because the batch may have read these keys. */
  evict(bytes: number): number {
    const leader = this.#leader;
    if (!this.canEvict || leader.refusal !== undefined) return 0;
    const tombstones: Write[] = [];
    let freed = 0;
    let keyUnits = 0;
    for (const key of this.#soonestFirst()) {
      if (!this.#mayEvict(key)) continue;
      tombstones.push({ key, value: undefined });
      freed += bytesOf(leader.replica.outline(key));
      keyUnits += key.length;
      if (freed >= bytes || keyUnits > KEY_UNITS_MAX) break;
    }
    if (tombstones.length > 0) {
      leader.propose(tombstones, undefined);
      this.#events.removed("e evicted", tombstones);
      this.#waiters.written(tombstones);
      leader.memory.evicted(tombstones.length);
    }
    return freed;
  }

  #mayEvict(key: string): boolean {
    const leader = this.#leader;
    if (this.#queues.has(key)) return false;
    if (INJECTED_BUG === "evicted-uncommitted") return true;
    return leader.isCommitted(leader.replica.sequenceOf(key));
  }

  *#soonestFirst(): Generator<string> {
    let taken = 0;
    for (let limit = CANDIDATES.first; limit <= CANDIDATES.most; limit *= 4) {
      const keys = this.#leader.replica.expiredKeys(Number.POSITIVE_INFINITY, limit);
      yield* keys.slice(taken);
      if (keys.length < limit) return;
      taken = limit;
    }
  }
}
