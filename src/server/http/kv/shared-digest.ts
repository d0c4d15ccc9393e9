/**
 * The digest of a replica describes the moment at which it is complete. So it is also valid for the
 * requests that arrive while it is being computed, and they share it.
 */

import type { Scheduler } from "#base/scheduling/scheduler.ts";
import { runInSlices } from "#base/scheduling/time-slice.ts";
import type { KeysDigest } from "#core/contracts/service.ts";

type OnProgress = (percent: number) => void;

export class SharedDigest {
  readonly #waiting = new Set<OnProgress>();
  readonly #ended = new AbortController();
  readonly #result: Promise<KeysDigest>;

  /** `onEnd` is called once, when no more requests may join. */
  constructor(steps: Iterator<number, KeysDigest>, scheduler: Scheduler, onEnd: () => void) {
    this.#ended.signal.addEventListener("abort", onEnd);
    const report = (share: number) => {
      for (const onProgress of this.#waiting) onProgress(Math.floor(100 * share));
    };
    this.#result = runInSlices(steps, scheduler.slice(this.#ended.signal), report).finally(() =>
      this.#ended.abort(),
    );
  }

  /** Rejects as soon as `signal` aborts. The work stops when the last request has gone. */
  join(signal: AbortSignal, onProgress: OnProgress): Promise<KeysDigest> {
    return new Promise((resolve, reject) => {
      const leave = () => {
        this.#waiting.delete(onProgress);
        if (this.#waiting.size === 0) this.#ended.abort(signal.reason);
        reject(signal.reason);
      };
      this.#waiting.add(onProgress);
      signal.addEventListener("abort", leave);
      if (signal.aborted) leave();
      this.#result.then(resolve, reject);
    });
  }
}
