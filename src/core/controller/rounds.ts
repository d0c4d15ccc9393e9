/**
 * Schedules the controller's decisions, as one *round* per turn of the event loop. Callers wait
 * until the round is stored. If the disk fails, they are rejected, as are new callers until an
 * automatic retry succeeds.
 */

import type { Clock } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import { StorageError } from "../contracts/interfaces/storage.ts";
import { stopping, storageFailed } from "./refusals.ts";

/** The delay before a round that could not be stored is retried. */
const RETRY_AFTER_MS = 500;

export interface RoundsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Decides and stores. It throws StorageError if nothing was stored, and is then retried. */
  readonly run: () => void;
}

export class Rounds {
  failure: StorageError | undefined;
  stopped = false;
  readonly #options: RoundsOptions;
  #waiting: PromiseWithResolvers<void> | undefined;
  #scheduled = false;

  constructor(options: RoundsOptions) {
    this.#options = options;
  }

  /** Schedules a round for the end of this turn, or for the next retry after a failure. */
  soon(): void {
    if (this.#scheduled || this.stopped) {
      return;
    }
    this.#scheduled = true;
    const { clock } = this.#options;
    if (this.failure === undefined) {
      clock.endOfTurn(() => this.#run());
    } else {
      clock.after(RETRY_AFTER_MS, () => this.#run());
    }
  }

  /** Resolves when the next round is stored. Rejects with `storage_failed` or `stopping`. */
  next(): Promise<void> {
    this.soon();
    if (this.stopped) {
      return Promise.reject(stopping());
    }
    if (this.failure !== undefined) {
      return Promise.reject(storageFailed(this.failure));
    }
    this.#waiting ??= Promise.withResolvers();
    return this.#waiting.promise;
  }

  stop(): void {
    this.stopped = true;
    this.#waiting?.reject(stopping());
  }

  #run(): void {
    this.#scheduled = false;
    if (this.stopped) {
      return;
    }
    try {
      this.#options.run();
    } catch (error) {
      if (!(error instanceof StorageError)) {
        throw error;
      }
      this.#failed(error);
      return;
    }
    if (this.failure !== undefined) {
      this.failure = undefined;
      this.#options.logger.info("storage.recovered");
    }
    this.#waiting?.resolve();
    this.#waiting = undefined;
  }

  #failed(error: StorageError): void {
    if (this.failure === undefined) {
      this.#options.logger.error("storage.failed", { reason: error.message });
    }
    this.failure = error;
    this.#waiting?.reject(storageFailed(error));
    this.#waiting = undefined;
    this.soon();
  }
}
