/**
 * The digest of a replica describes the moment at which it is complete. So it is also valid for the
 * requests that arrive while it is being computed, and they share it.
 *
 * While clients write, no two nodes complete theirs in the same state. A request can therefore
 * follow the digest through the later writes. It gets the lowest digest of each interval, because
 * nodes that pass through the same states often choose the same one, at any rate of writes. It also
 * gets the last one, in which all nodes meet when the writes pause.
 */

import type { Cancel } from "#base/clock.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { runInSlices } from "#base/scheduling/time-slice.ts";
import type { KeysDigest } from "#core/contracts/interfaces/service.ts";
import type { Digest, DigestFollower } from "#core/entries/indexes/digest.ts";

const SAMPLE_EVERY_MS = 100;

export interface DigestRequest {
  readonly signal: AbortSignal;
  onProgress(percent: number): void;
  /** Set to follow the digest. The request then lasts until `signal` aborts. */
  readonly onSample?: ((sample: KeysDigest) => void) | undefined;
}

type Start = (follower: DigestFollower) => Iterator<number, KeysDigest>;

export class SharedDigest {
  readonly #requests = new Set<DigestRequest>();
  readonly #abandoned = new AbortController();
  readonly #result: Promise<KeysDigest>;
  #lowest: KeysDigest | undefined;
  readonly #clock: ProcessClock;
  #cancelSample: Cancel | undefined;

  /** `onEnd` is called once, when no more requests may join. */
  constructor(start: Start, clock: ProcessClock, onEnd: () => void) {
    this.#clock = clock;
    const { signal } = this.#abandoned;
    signal.addEventListener("abort", onEnd);
    signal.addEventListener("abort", () => this.#cancelSample?.());
    const report = (share: number) => {
      for (const request of this.#requests) request.onProgress(Math.floor(100 * share));
    };
    const steps = start({ signal, reached: (digest) => this.#reached(digest) });
    const slice = clock.scheduler.pacer.slice(signal);
    // A check asks for many partitions, and each may take less than its first slice.
    this.#result = slice
      .next()
      .then(() => runInSlices(steps, slice, report))
      .finally(() => {
        signal.removeEventListener("abort", onEnd);
        if (!signal.aborted) onEnd();
      });
  }

  /** Rejects as soon as the request's signal aborts. The work stops when the last one has gone. */
  async join(request: DigestRequest): Promise<KeysDigest> {
    const { signal, onSample } = request;
    const { promise, resolve, reject } = Promise.withResolvers<KeysDigest>();
    this.#requests.add(request);
    signal.addEventListener("abort", () => reject(signal.reason));
    if (signal.aborted) reject(signal.reason);
    this.#result.then((result) => {
      if (onSample === undefined) resolve(result);
      else onSample(result);
    }, reject);
    try {
      return await promise;
    } finally {
      this.#requests.delete(request);
      if (this.#requests.size === 0) this.#abandoned.abort(signal.reason);
    }
  }

  #reached(state: Digest): void {
    const digest = state.toHex();
    if (this.#lowest === undefined || digest < this.#lowest.digest) {
      this.#lowest = { keys: state.keys, digest };
    }
    this.#cancelSample ??= this.#clock.after(SAMPLE_EVERY_MS, () => this.#sample(state));
  }

  #sample(state: Digest): void {
    const last = { keys: state.keys, digest: state.toHex() };
    const lowest = this.#lowest ?? last;
    this.#lowest = this.#cancelSample = undefined;
    for (const { onSample } of this.#requests) {
      if (lowest.digest !== last.digest) onSample?.(lowest);
      onSample?.(last);
    }
  }
}
