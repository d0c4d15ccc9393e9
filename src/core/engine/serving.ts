/**
 * Serves the blocked requests (such as BLPOP) on a key right after the request that wrote the key,
 * in the same batch. If some must wait for another batch, the key is *held*: reserved for them, so
 * that no later request overtakes them.
 */
import type { Cancel } from "#base/clock.ts";
import { SLICE_MS } from "#base/scheduling/time-slice.ts";
import { addOrReject, Batch, type BatchParts } from "./batch.ts";
import type { WaitRequest } from "./blocking/wait-request.ts";
import type { ReadyKey } from "./blocking/waiters.ts";
import type { Request } from "./request.ts";

export class Serving {
  readonly #parts: BatchParts;
  readonly #ready: Map<string, ReadyKey>;
  readonly #advance: () => void;
  #cancelNext: Cancel | undefined;

  /** `advance` calls `resume`, and then runs the requests that were held back. */
  constructor(parts: BatchParts, advance: () => void) {
    this.#parts = parts;
    this.#ready = parts.waiters.ready;
    this.#advance = advance;
  }

  holdsKeyOf(request: Request): boolean {
    return this.#ready.size > 0 && request.keys().some((key) => this.#ready.has(key));
  }

  /** Continues with the held keys, after a commit or a pause. */
  resume(): void {
    if (this.#ready.size === 0) return;
    const batch = new Batch(this.#parts);
    this.#serveAll(batch, true);
    batch.propose();
  }

  /** Called after each request, to serve the keys that it has written. */
  serve(batch: Batch): void {
    if (this.#ready.size > 0) this.#serveAll(batch, false);
  }

  stop(): void {
    this.#cancelNext?.();
  }

  #serveAll(batch: Batch, resumes: boolean): void {
    const untilMs = this.#parts.leader.monotonicMs() + SLICE_MS;
    // A request that moves an element makes another key ready during the loop.
    for (const ready of this.#ready.values()) {
      // Skip a key that is reserved for a waiter, unless `resume` is the caller. Other requests may
      // be waiting for the key, and the engine retries them only after `resume`.
      if (ready.next !== undefined && !resumes) continue;
      if (this.#serveKey(ready, batch, untilMs)) this.#ready.delete(ready.key);
    }
  }

  /** Serves the key's waiters. Returns false if some remain, for which the key stays reserved. */
  #serveKey(ready: ReadyKey, batch: Batch, untilMs: number): boolean {
    const { leader, sweep } = this.#parts;
    if (sweep.isFlushUncommitted && !leader.showsUnstored) return false;
    const { key, type } = ready;
    while ((batch.writes?.get(key) ?? leader.replica.header(key))?.type === type) {
      const request = ready.next?.isParked ? ready.next : nextToTry(ready);
      if (request === undefined) break;
      ready.next = request;
      request.readyKey = key;
      if (!batch.accepts(request) || !request.readsOnly(batch)) return false;
      // Only a batch without writes needs a time limit. A batch with writes is limited by its size,
      // and serving resumes after its commit.
      if (batch.writes === undefined && leader.monotonicMs() > untilMs) {
        this.#advanceSoon();
        return false;
      }
      ready.next = undefined;
      addOrReject(batch, request);
      if (request.isParked && request.group !== undefined) {
        ready.drained = (ready.drained ?? new Set<string>()).add(request.group);
      }
    }
    return true;
  }

  #advanceSoon(): void {
    this.#cancelNext ??= this.#parts.leader.after(0, () => {
      this.#cancelNext = undefined;
      this.#advance();
    });
  }
}

/**
 * Returns the next waiter that the key may satisfy. A consumer of a group is tried whatever type
 * the key has, so that it learns when its stream is gone.
 */
function nextToTry({ type, untried, drained }: ReadyKey): WaitRequest | undefined {
  for (let next = untried.next(); !next.done; next = untried.next()) {
    const { group, wait } = next.value;
    if (group === undefined ? wait.type === type : !drained?.has(group)) return next.value;
  }
  return undefined;
}
