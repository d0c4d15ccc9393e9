/**
 * Workloads that run alongside a round's readers and writers. They use the real client library as
 * an application would: some compete for locks and others increment counters. Whatever happens to
 * the nodes, a lock must never have two holders, and each counter must equal the number of applied
 * increments. Each node also gets increments without idempotency keys (keyless-counter.ts).
 */

import { type Random, randomBelow } from "#base/random.ts";
import { type Client, connect, KvnodeError } from "#tools/client/connect.ts";
import { CounterChecker } from "./counter-checker.ts";
import type { Counts } from "./counts.ts";
import { KeylessCounter } from "./keyless-counter.ts";
import type { Ledger } from "./ledger.ts";
import { LockChecker } from "./lock-checker.ts";

const LOCKS = 2;
const HOLDERS = 5;
const COUNTERS = 2;
const COUNTING = 4;
const TTL = "1s";
const TTL_MS = 1_000;
/** The longest time a lock is held. Some holders must renew it several times. */
const HELD_MS_MAX = 1_500;
/** The share of holders that crash, and so neither renew nor release their lock. */
const DYING = 0.25;
const USE_EVERY_MS = 10;
const PAUSE_MS = 10;

export interface ProgramsOptions {
  /** The key prefix, which gives each round its own keys. */
  readonly label: string;
  readonly urls: readonly string[];
  readonly random: Random;
  readonly ledger: Ledger;
  readonly tally: Counts;
  /** Creates each workload's client. Tests override it to inject a bug. */
  readonly connect?: (urls: readonly string[]) => Client;
}

/** An increment whose outcome is indeterminate. */
interface IndeterminateIncrement {
  readonly counter: string;
  readonly idempotencyKey: string;
  readonly sentAtMs: number;
}

export class Programs {
  readonly #options: ProgramsOptions;
  readonly #connect: (urls: readonly string[]) => Client;
  readonly #locks: readonly string[];
  readonly #lockChecker = new LockChecker();
  readonly #counters: ReadonlyMap<string, CounterChecker>;
  readonly #indeterminate: IndeterminateIncrement[] = [];
  readonly #keyless: readonly KeylessCounter[];
  readonly #running: Promise<unknown>;
  #over = false;

  /** Starts the workloads immediately. */
  constructor(options: ProgramsOptions) {
    const { label } = options;
    this.#options = options;
    this.#connect = options.connect ?? ((urls) => connect(urls, { timeout: "5s" }));
    this.#locks = numbered(LOCKS, `${label}-lock`);
    const counters = numbered(COUNTERS, `${label}-count`);
    this.#counters = new Map(counters.map((name) => [name, new CounterChecker(name)]));
    this.#keyless = options.urls.map(
      (url, at) => new KeylessCounter({ ...options, url, name: `${label}-keyless${at}` }),
    );
    this.#running = Promise.all([
      ...this.#keyless.map((counter) => this.#countKeyless(counter)),
      ...numbered(HOLDERS, "holder").map((holder) => this.#takeTurns(holder)),
      ...numbered(COUNTING, "counting").map(() => this.#count()),
    ]);
  }

  /** Stops the workloads and waits for them to finish. */
  async stop(): Promise<void> {
    this.#over = true;
    await this.#running;
  }

  /** Returns the violations and deletes the locks. Call it after `stop`, with all nodes running. */
  async check(): Promise<readonly string[]> {
    const { urls, ledger } = this.#options;
    const kv = this.#connect(urls);
    const violations = [...this.#lockChecker.check(), ...(await this.#settle(kv))];
    violations.push(...this.#keyless.flatMap((counter) => counter.violations));
    for (const [counter, checker] of this.#counters) {
      const { value = 0, version } = (await kv.get<number>(counter)) ?? {};
      violations.push(...checker.check(value));
      if (version === undefined) continue;
      const times = { invokedAtMs: 0, returnedAtMs: performance.now() };
      const write = { client: -1, key: counter, kind: "write", outcome: "ok", ...times } as const;
      // Later rounds check the counter too.
      ledger.note({ ...write, value: String(value) }, JSON.stringify({ version }));
    }
    // An expired key may remain stored for another second. Overwriting it first removes it at once.
    const remove = (lock: string) => kv.batch({ do: [{ put: lock, value: 0 }, { delete: lock }] });
    await Promise.all(this.#locks.map(remove));
    return violations;
  }

  async #takeTurns(holder: string): Promise<void> {
    const { urls, random, tally } = this.#options;
    const kv = this.#connect(urls);
    while (!this.#over) {
      const lock = this.#locks[randomBelow(random, LOCKS)] as string;
      const hold = random.next() < DYING ? this.#holdAndDie : this.#hold;
      await ignoreKvnodeErrors(async () => {
        await hold.call(this, kv, lock, holder);
        tally.held += 1;
      });
      await Bun.sleep(randomBelow(random, PAUSE_MS));
    }
  }

  async #hold(kv: Client, name: string, holder: string): Promise<void> {
    const lock = await kv.lock(name, { ttl: TTL, wait: "300ms", value: holder });
    const endMs = performance.now() + randomBelow(this.#options.random, HELD_MS_MAX);
    while (!this.#over && performance.now() < endMs) {
      const atMs = performance.now();
      await Bun.sleep(USE_EVERY_MS);
      // Timers fire in order even when late, so a lock that is not lost by now was held at `atMs`.
      if (lock.signal.aborted) return;
      this.#lockChecker.note({ lock: name, holder, token: lock.version, atMs });
    }
    await lock.release();
  }

  /** Uses the lock for as long as its TTL is certain to last, and never releases it. */
  async #holdAndDie(kv: Client, lock: string, holder: string): Promise<void> {
    const sentAtMs = performance.now();
    const { version } = await kv.put(lock, holder, { ttl: TTL, if: { exists: false } });
    for (;;) {
      const atMs = performance.now();
      if (atMs >= sentAtMs + TTL_MS) return;
      this.#lockChecker.note({ lock, holder, token: version, atMs });
      await Bun.sleep(USE_EVERY_MS);
    }
  }

  async #count(): Promise<void> {
    const { urls, random } = this.#options;
    const kv = this.#connect(urls);
    const counters = [...this.#counters];
    while (!this.#over) {
      const [counter, checker] = counters[randomBelow(random, COUNTERS)] as [
        string,
        CounterChecker,
      ];
      const idempotencyKey = crypto.randomUUID();
      const sentAtMs = performance.now();
      try {
        const { value } = await kv.add(counter, 1, { idempotencyKey });
        checker.note({ idempotencyKey, sentAtMs, knownAtMs: performance.now(), value });
        this.#options.tally.increments += 1;
      } catch (error) {
        if (!(error instanceof KvnodeError)) throw error;
        if (error.outcome !== "refused")
          this.#indeterminate.push({ counter, idempotencyKey, sentAtMs });
      }
      await Bun.sleep(randomBelow(random, PAUSE_MS));
    }
  }

  async #countKeyless(counter: KeylessCounter): Promise<void> {
    while (!this.#over) await Bun.sleep((await counter.increment()) ? PAUSE_MS : 10 * PAUSE_MS);
  }

  /** Resolves the indeterminate increments, and reports those that remain unknown. */
  async #settle(kv: Client): Promise<readonly string[]> {
    const { tally } = this.#options;
    const violations: string[] = [];
    for (const { counter, idempotencyKey, sentAtMs } of this.#indeterminate) {
      const ageMs = performance.now() - sentAtMs;
      const age = `${Math.ceil(ageMs + TTL_MS)}ms` as const;
      const { outcome } = await kv.settle(idempotencyKey, counter, { age });
      const knownAtMs = performance.now();
      tally.settled += 1;
      if (outcome === "applied") {
        const increment = { idempotencyKey, sentAtMs, knownAtMs, value: undefined };
        this.#counters.get(counter)?.note(increment);
        tally.increments += 1;
      } else if (outcome === "unknown") {
        const what = `${counter}: the outcome of ${idempotencyKey} is unknown`;
        violations.push(`${what}, sent at ${sentAtMs.toFixed(1)} ms, ${ageMs.toFixed(0)} ms ago`);
      }
    }
    return violations;
  }
}

/** Ignores kvnode errors, because the workload tries again later. */
async function ignoreKvnodeErrors(act: () => Promise<void>): Promise<void> {
  try {
    await act();
  } catch (error) {
    if (!(error instanceof KvnodeError)) throw error;
  }
}

function numbered(count: number, name: string): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${name}${index}`);
}
