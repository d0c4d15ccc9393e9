/**
 * A lock is a key that only its holder has made, with a time to live that the holder renews. Who
 * dies loses it when that is over; its version is higher than that of any holder before.
 */
import { KvnodeError } from "./errors.ts";
import { about, type Duration, msOf, pause, TIMER_MS_MAX } from "./time.ts";
import type { Batch, BatchAnswer } from "./types.ts";

export interface LockOptions {
  /** How long the lock stays when its holder has died; default: 30s. */
  readonly ttl?: Duration;
  /** How long to wait for it, then `condition_failed`; default: without end. */
  readonly wait?: Duration;
  /** What others read at the key meanwhile, such as the holder's address; default: true. */
  readonly value?: unknown;
}

/** A lock that is held. */
export interface Lock {
  readonly name: string;
  /**
   * The fencing token: higher than that of every holder before, number by number. Who writes
   * elsewhere sends it along, so that a late write of an earlier holder is refused there.
   */
  readonly version: string;
  /** Aborted when the lock is lost: somebody else may have it from now on. */
  readonly signal: AbortSignal;
  /** Gives it back. */
  release(): Promise<void>;
}

/** How a lock is asked for. */
export interface LockCalls {
  /** Carries the batch out once. */
  once(batch: Batch): Promise<BatchAnswer>;
  /** May carry it out more than once. */
  repeatedly(batch: Batch): Promise<unknown>;
}

const LOOK_EVERY_MS = 250;
/** A lost renewal leaves time for two more. */
const RENEWALS = 3;

/** Resolves when the lock is held. */
export async function takeLock(
  calls: LockCalls,
  name: string,
  { ttl = "30s", wait, value = true }: LockOptions,
): Promise<Lock> {
  const heldMs = Math.min(msOf(ttl), TIMER_MS_MAX);
  const endMs = wait === undefined ? Number.POSITIVE_INFINITY : performance.now() + msOf(wait);
  for (;;) {
    // The time to live begins later, when the leader has the request.
    const askedMs = performance.now();
    try {
      const { version } = await calls.once({
        if: [{ key: name, exists: false }],
        do: [{ put: name, value, ttl }],
      });
      const lock = new HeldLock(calls, { name, version: version as string, ttl, heldMs }, askedMs);
      if (!lock.signal.aborted) return lock;
      // It expired before the answer came.
      if (performance.now() >= endMs) throw lock.signal.reason;
    } catch (error) {
      const isTaken = error instanceof KvnodeError && error.code === "condition_failed";
      if (!isTaken || performance.now() >= endMs) throw error;
    }
    await pause(Math.min(about(LOOK_EVERY_MS), Math.max(0, endMs - performance.now())));
  }
}

interface Terms {
  readonly name: string;
  readonly version: string;
  readonly ttl: Duration;
  /** How long a renewal counts: the time to live, or the longest timer if that is shorter. */
  readonly heldMs: number;
}

class HeldLock implements Lock {
  readonly name: string;
  readonly version: string;
  readonly #calls: LockCalls;
  readonly #terms: Terms;
  readonly #lost = new AbortController();
  #renewal: Timer | undefined;
  #end: Timer | undefined;

  constructor(calls: LockCalls, terms: Terms, askedMs: number) {
    this.name = terms.name;
    this.version = terms.version;
    this.#calls = calls;
    this.#terms = terms;
    this.#renewed(askedMs);
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  async release(): Promise<void> {
    this.#stop();
    const { name, version } = this;
    try {
      await this.#calls.repeatedly({ if: [{ key: name, version }], do: [{ delete: name }] });
    } catch (error) {
      // It was gone already, or an earlier copy of this has removed it.
      if (!isGone(error)) throw error;
    }
  }

  /** The lock counts as held for `heldMs` from `askedMs`. */
  #renewed(askedMs: number): void {
    this.#stop();
    const { heldMs } = this.#terms;
    const leftMs = askedMs + heldMs - performance.now();
    if (leftMs <= 0) {
      this.#lose();
      return;
    }
    this.#end = later(leftMs, () => this.#lose());
    this.#renewal = later(Math.min(leftMs, heldMs / RENEWALS), () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const { name, version, ttl, heldMs } = this.#terms;
    const end = this.#end;
    const askedMs = performance.now();
    try {
      const batch = { if: [{ key: name, version }], do: [{ renew: name, ttl }] };
      await this.#calls.repeatedly(batch);
      // Meanwhile it may have been released, or lost.
      if (this.#end === end && end !== undefined) this.#renewed(askedMs);
    } catch (error) {
      if (this.#end !== end || end === undefined) return;
      if (isGone(error)) this.#lose();
      else this.#renewal = later(heldMs / RENEWALS / RENEWALS, () => void this.#renew());
    }
  }

  #lose(): void {
    this.#stop();
    const message = `The lock ${JSON.stringify(this.name)} is lost; stop what it protects.`;
    this.#lost.abort(new KvnodeError({ code: "lock_lost", message }));
  }

  #stop(): void {
    clearTimeout(this.#renewal);
    clearTimeout(this.#end);
    this.#renewal = undefined;
    this.#end = undefined;
  }
}

type Timer = ReturnType<typeof setTimeout>;

/** A program may end with a lock in its hands: no timer keeps it alive, and the lock expires. */
function later(ms: number, act: () => void): Timer {
  const timer = setTimeout(act, ms);
  (timer as { unref?: () => void }).unref?.();
  return timer;
}

function isGone(error: unknown): boolean {
  return error instanceof KvnodeError && error.code === "condition_failed";
}
