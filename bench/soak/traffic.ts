/** The clients of the long run. They use all active nodes, and check every reply. */
import { type Client, connect } from "#tools/client/connect.ts";
import type { Group } from "../cluster/group.ts";
import { count } from "../runner/words.ts";
import type { KvnodeDeployment } from "../systems/kvnode.ts";
import { Counter } from "./counter.ts";
import { listKeys, MARKER_KEY, SESSION_PREFIX } from "./keys.ts";
import { Lock } from "./lock.ts";
import { COHORT, Sessions } from "./sessions.ts";

/** The number of clients that increment the counter, and of those that compete for the lock. */
const CLIENTS = 3;
/** The pause between two requests of such a client. */
const THINK_MS = 50;
/** Long enough that only a node that is away or has no leader misses it. */
const TIMEOUT = "3s";
/** A node that catches up from nothing gets this long. */
const CATCH_UP_MS_MAX = 900_000;

export class Traffic implements Disposable {
  /** The real duration of a simulated hour. */
  readonly hourMs: number;
  readonly sessions: Sessions;
  readonly counter = new Counter(this);
  readonly lock = new Lock(this);
  /** No request may be retried any more. */
  closed = false;
  readonly #group: Group;
  readonly #clients: readonly Client[];
  readonly #tasks = new Set<Promise<void>>();
  readonly #violations = new Map<string, { times: number; readonly example: string }>();
  #stopping = false;
  #waiters: { readonly sinceMs: number; readonly resolve: () => void }[] = [];

  constructor({ group, targets }: KvnodeDeployment, rates: { dayMs: number; sessions: number }) {
    this.hourMs = rates.dayMs / 24;
    this.#group = group;
    this.#clients = group.addresses.map((address) => connect(address, { timeout: TIMEOUT }));
    this.sessions = new Sessions(this, targets);
    this.#repeat((1_000 * COHORT) / rates.sessions, async () => this.#track(this.sessions.live()));
    for (let client = 0; client < CLIENTS; client++) {
      this.#repeat(THINK_MS, () => this.counter.increment());
      this.#repeat(THINK_MS, () => this.lock.compete());
    }
  }

  /** One sentence for each kind of violation so far. */
  get violations(): string[] {
    return [...this.#violations].map(
      ([what, { times, example }]) => `${what} (${example}; ${count(times)} in total).`,
    );
  }

  violated(what: string, example: string): void {
    if (this.closed) return;
    const known = this.#violations.get(what) ?? { times: 0, example };
    known.times += 1;
    this.#violations.set(what, known);
  }

  /** Picks the item of a random active node, as a load balancer with a health check would. */
  pick<Item>(bySlot: readonly Item[]): Item | undefined {
    const { active, addresses } = this.#group;
    return bySlot[addresses.indexOf(active[Math.floor(Math.random() * active.length)] ?? "")];
  }

  client(): Client | undefined {
    return this.pick(this.#clients);
  }

  /** Reports that a write that was sent at this time has been acknowledged. */
  acknowledged(sentMs: number): void {
    for (const { sinceMs, resolve } of this.#waiters) if (sentMs >= sinceMs) resolve();
    this.#waiters = this.#waiters.filter(({ sinceMs }) => sentMs < sinceMs);
  }

  /** Resolves when a write that is sent from now on is acknowledged, or no more are sent. */
  recovered(): Promise<void> {
    if (this.#stopping) return Bun.sleep(THINK_MS);
    return new Promise((resolve) => this.#waiters.push({ sinceMs: performance.now(), resolve }));
  }

  /** Resolves when this node is ready and has every write that was acknowledged before the call. */
  async caughtUp(slot: number): Promise<void> {
    const node = this.#group.addressOf(slot);
    const succeeds = async (path: string) => {
      const response = await fetch(node + path);
      await response.text();
      return response.ok;
    };
    let version: string | null | undefined;
    const holds = async () => {
      if (this.closed) return true;
      version ??= (await this.client()?.put(MARKER_KEY, slot, { idempotencyKey: null }))?.version;
      return (
        !!version && (await succeeds(`/kv/${MARKER_KEY}?atleast=${version}`)) && succeeds("/ready")
      );
    };
    await this.#group.until(`node${slot} to catch up`, holds, { timeoutMs: CATCH_UP_MS_MAX });
  }

  /** Compares the sessions in this node's own replica with the model. */
  audit(slot: number): Promise<void> {
    return this.sessions.audit(`node${slot}`, async () => {
      let keys: string[] = [];
      await this.#group.until(`the keys of node${slot}`, async () => {
        await this.caughtUp(slot);
        keys = await listKeys(this.#group.addressOf(slot), SESSION_PREFIX);
        return true;
      });
      return keys;
    });
  }

  /** Lets all sessions end and all increments complete, and then checks the counter. */
  async finish(): Promise<void> {
    this.#stop();
    await this.#group.until("the clients to finish", async () => this.#tasks.size === 0);
    await this.counter.verify(connect(this.#group.addresses));
  }

  [Symbol.dispose](): void {
    this.closed = true;
    this.#stop();
    this.sessions.close();
  }

  #stop(): void {
    this.#stopping = true;
    this.acknowledged(Number.POSITIVE_INFINITY);
  }

  #repeat(pauseMs: number, step: () => Promise<void>): void {
    const loop = async () => {
      for (; !this.#stopping; await Bun.sleep(pauseMs)) await step();
    };
    this.#track(loop());
  }

  #track(work: Promise<void>): void {
    const task = work
      .catch((error) => this.violated("A client failed", String(error)))
      .finally(() => this.#tasks.delete(task));
    this.#tasks.add(task);
  }
}
