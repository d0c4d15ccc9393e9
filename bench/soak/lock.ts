/** A lock that several clients compete for over HTTP. Some holders never release it. */
import { KvnodeError } from "#tools/client/connect.ts";
import { LOCK_KEY } from "./keys.ts";
import type { WorkloadHost } from "./workload-host.ts";

const TTL_HOURS = 6;
const HELD_HOURS = 1;
const ABANDONED_EVERY = 5;
/** Without idempotency keys, whose records would outlast the run. */
const ONCE = { idempotencyKey: null } as const;

export class Lock {
  /** How often it was acquired. */
  count = 0;
  readonly #traffic: WorkloadHost;
  /** The last client that acquired it in time, until that client begins to release it. */
  #holder: { readonly version: string | null; readonly untilMs: number } | undefined;

  constructor(traffic: WorkloadHost) {
    this.#traffic = traffic;
  }

  /** Makes one attempt to acquire the lock, and holds it if that succeeds. */
  async compete(): Promise<void> {
    try {
      await this.#hold();
    } catch (error) {
      // The lock is taken, or a node has failed. In both cases, it expires.
      if (!(error instanceof KvnodeError)) throw error;
    }
  }

  async #hold(): Promise<void> {
    const traffic = this.#traffic;
    const ttlMs = Math.ceil(TTL_HOURS * traffic.hourMs);
    const untilMs = performance.now() + ttlMs;
    const options = { ...ONCE, if: { exists: false }, ttl: `${ttlMs}ms` } as const;
    const written = await traffic.client()?.put(LOCK_KEY, true, options);
    const nowMs = performance.now();
    if (!written?.version || nowMs >= untilMs) return;
    const { version } = written;
    if (this.#holder !== undefined && nowMs < this.#holder.untilMs) {
      traffic.violated("Two clients held the lock", `${this.#holder.version} and ${version}`);
    }
    this.#holder = { version, untilMs };
    if (++this.count % ABANDONED_EVERY === 0) return;
    await Bun.sleep(HELD_HOURS * traffic.hourMs);
    if (this.#holder?.version === version) this.#holder = undefined;
    await traffic.client()?.delete(LOCK_KEY, { ...ONCE, if: { version } });
  }
}
