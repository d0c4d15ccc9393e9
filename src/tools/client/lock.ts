/**
 * A lock is a key with a TTL, which its holder creates and keeps renewing. If the holder dies, the
 * key expires. Each holder's version is higher than that of all earlier holders.
 */
import { KvnodeError, wrongType } from "./errors.ts";
import { Lease } from "./lease.ts";
import { type Duration, jittered, msOf, pause, TIMER_MS_MAX } from "./time.ts";
import type { Batch, BatchAnswer, Operation } from "./types.ts";

export interface LockOptions {
  /** How long the lock lasts if its holder dies. Default: 30s. */
  readonly ttl?: Duration;
  /** How long to wait for the lock before failing with `condition_failed`. Default: no limit. */
  readonly wait?: Duration;
  /** The value stored at the lock's key, such as the holder's address. Default: true. */
  readonly value?: unknown;
}

/** A lock that is held. */
export interface Lock {
  readonly name: string;
  /**
   * The fencing token. It is higher than that of every earlier holder, compared number by number.
   * Send it with writes to other systems, so that they can reject late writes from an earlier
   * holder.
   */
  readonly version: string;
  /** Aborted when the lock is lost. Another client may hold it from then on. */
  readonly signal: AbortSignal;
  /** Releases the lock. */
  release(): Promise<void>;
}

export interface LockRequests {
  /** Applies the batch exactly once. */
  once(batch: Batch): Promise<BatchAnswer>;
  /** May apply the batch more than once. */
  repeatedly(batch: Batch): Promise<unknown>;
}

const POLL_MS = 250;
/** Renewals per TTL. If one is lost, there is time for two more. */
const RENEWALS = 3;

/** Resolves when the lock is held. */
export async function takeLock(
  requests: LockRequests,
  name: string,
  { ttl = "30s", wait, value = true }: LockOptions,
): Promise<Lock> {
  const heldMs = Math.min(msOf(ttl), TIMER_MS_MAX);
  const endMs = wait === undefined ? Number.POSITIVE_INFINITY : performance.now() + msOf(wait);
  for (;;) {
    // The real TTL starts later, when the leader receives the request.
    const sentMs = performance.now();
    try {
      const { version } = await requests.once({
        if: [{ key: name, exists: false }],
        do: [{ put: name, value, ttl }],
      });
      const lock = hold(requests, { name, version: version as string, ttl, heldMs }, sentMs);
      if (!lock.signal.aborted) return lock;
      // The lock expired before the response arrived.
      if (performance.now() >= endMs) throw lock.signal.reason;
    } catch (error) {
      const isTaken = isConditionFailed(error);
      if (isTaken && error.details.type !== undefined) {
        throw wrongType(name, "a collection; use another name for the lock");
      }
      if (!isTaken || performance.now() >= endMs) throw error;
    }
    await pause(Math.min(jittered(POLL_MS), Math.max(0, endMs - performance.now())));
  }
}

interface LockState {
  readonly name: string;
  readonly version: string;
  readonly ttl: Duration;
  /** How long a renewal is valid: the TTL, capped at the longest timer delay. */
  readonly heldMs: number;
}

/** Starts renewing a lock whose request was sent at `acquiredMs`. */
function hold(requests: LockRequests, state: LockState, acquiredMs: number): Lock {
  const { name, version, ttl, heldMs } = state;
  /** False if the lock has expired, or an earlier attempt has released it. */
  const applyIfHeld = (operation: Operation) =>
    requests.repeatedly({ if: [{ key: name, version }], do: [operation] }).then(
      () => true,
      (error: unknown) => (isConditionFailed(error) ? false : Promise.reject(error)),
    );
  const message = `The lock ${JSON.stringify(name)} was lost; stop the work that it protects.`;
  const expired = () => new KvnodeError({ code: "lock_lost", message });
  const renew = async () => {
    const sentMs = performance.now();
    return (await applyIfHeld({ renew: name, ttl })) ? { sentMs } : { loss: expired() };
  };
  const everyMs = heldMs / RENEWALS;
  const timing = { heldMs, renewInMs: () => everyMs, retryMs: everyMs / RENEWALS };
  const lease = new Lease({ ...timing, renew, expired }, acquiredMs);
  const release = async () => {
    lease.stop();
    await applyIfHeld({ delete: name });
  };
  return { name, version, signal: lease.lost, release };
}

function isConditionFailed(error: unknown): error is KvnodeError {
  return error instanceof KvnodeError && error.code === "condition_failed";
}
