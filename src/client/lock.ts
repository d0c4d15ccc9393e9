/**
 * A lock is a key that only its holder has made, with a time to live that the holder renews. Who
 * dies loses it when that is over; its version is higher than that of any holder before.
 */
import { KvnodeError } from "./errors.ts";
import { Lease } from "./lease.ts";
import { type Duration, jittered, msOf, pause, TIMER_MS_MAX } from "./time.ts";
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
    await pause(Math.min(jittered(LOOK_EVERY_MS), Math.max(0, endMs - performance.now())));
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
  readonly #lease: Lease<KvnodeError>;

  constructor(calls: LockCalls, { name, version, ttl, heldMs }: Terms, askedMs: number) {
    this.name = name;
    this.version = version;
    this.#calls = calls;
    const message = `The lock ${JSON.stringify(name)} is lost; stop what it protects.`;
    const expired = () => new KvnodeError({ code: "lock_lost", message });
    const renew = async () => {
      const sentMs = performance.now();
      try {
        await calls.repeatedly({ if: [{ key: name, version }], do: [{ renew: name, ttl }] });
        return { sentMs };
      } catch (error) {
        if (isGone(error)) return { loss: expired() };
        throw error;
      }
    };
    const everyMs = heldMs / RENEWALS;
    const timing = { heldMs, renewInMs: () => everyMs, retryMs: everyMs / RENEWALS };
    this.#lease = new Lease({ ...timing, renew, expired }, askedMs);
  }

  get signal(): AbortSignal {
    return this.#lease.lost;
  }

  async release(): Promise<void> {
    this.#lease.stop();
    const { name, version } = this;
    try {
      await this.#calls.repeatedly({ if: [{ key: name, version }], do: [{ delete: name }] });
    } catch (error) {
      // It was gone already, or an earlier copy of this has removed it.
      if (!isGone(error)) throw error;
    }
  }
}

function isGone(error: unknown): boolean {
  return error instanceof KvnodeError && error.code === "condition_failed";
}
