/** Stores segments one after the other, so that a slow store does not hold up the stream. */
import { CommandError } from "#base/process/exit-code.ts";
import { printNote } from "../io/output.ts";
import { isUnreachable } from "../nodes/errors.ts";
import type { Catalog } from "./catalog.ts";

/** The stream waits once segments of this many characters are queued. */
const QUEUED_UNITS_MAX = 32 * 1024 * 1024;
const RETRY_MS = 1_000;

export class SegmentQueue {
  /** Rejects with the error that has ended the queue. */
  readonly failure: Promise<never>;
  /** Cleared at a stop, which must not wait for a store that is down. */
  retries = true;
  readonly #catalog: Catalog;
  readonly #fail: (error: unknown) => void;
  #tail: Promise<void>;
  #units = 0;

  /** Nothing is stored before `ready` resolves. */
  constructor(catalog: Catalog, ready: Promise<void>) {
    const { promise, reject } = Promise.withResolvers<never>();
    this.#catalog = catalog;
    this.#tail = ready;
    this.failure = promise;
    this.#fail = reject;
  }

  /** After a failure, no later segment is stored, and no promise of this method resolves. */
  readonly enqueue = (name: string, bytes: Promise<Buffer>, units: number): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#units += units;
    const store = async () => {
      await this.#store(name, await bytes);
      this.#units -= units;
    };
    this.#tail.then(store).then(resolve, this.#fail);
    this.#tail = promise;
    return promise;
  };

  get isFull(): boolean {
    return this.#units > QUEUED_UNITS_MAX;
  }

  /** Resolves once the segments so far are stored. */
  drained(): Promise<void> {
    return this.#tail;
  }

  async #store(name: string, bytes: Buffer): Promise<void> {
    const { store, place } = this.#catalog;
    for (let tries = 1; ; tries++) {
      try {
        // An attempt whose answer was lost may have created the file.
        if (await store.create(name, bytes)) return;
        if (tries > 1 && (await store.get(name))?.equals(bytes)) return;
        break;
      } catch (error) {
        if (!isUnreachable(error) || !this.retries) throw error;
        if (tries === 1) printNote(`${(error as Error).message} Trying again.`);
        await Bun.sleep(RETRY_MS);
      }
    }
    throw new CommandError(`Another process is writing to ${place}, so this one stops.`);
  }
}
