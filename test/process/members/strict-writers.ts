/** One HTTP client and one Redis client at a node. They never retry, and no write may fail. */
import { expect } from "bun:test";
import { OK, Wire } from "../../redis/wire.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import type { ChangingGroup } from "./changing-group.ts";

/** Leaves most of the CPU to the nodes. */
const PAUSE_MS = 3;
/** A redirect may name a leader that has just handed over. */
const REDIRECTS_MAX = 3;

export class StrictWriters {
  readonly #group: ChangingGroup;
  readonly #node: GroupNode;
  readonly #failures: string[] = [];
  readonly #ended: Promise<unknown>;
  #puts = 0;
  #increments = 0;
  #stopped = false;

  constructor(group: ChangingGroup, node: GroupNode) {
    this.#group = group;
    this.#node = node;
    const loops = [this.#put(), this.#increment()];
    this.#ended = Promise.all(loops.map((loop) => loop.catch((error) => this.#fail(error))));
  }

  /** Waits until both clients have written again. */
  async progress(): Promise<void> {
    const [puts, increments] = [this.#puts + 5, this.#increments + 5];
    const isDone = () => this.#stopped || (this.#puts >= puts && this.#increments >= increments);
    await waitUntil(isDone, { what: `writes at ${this.#node.id}` });
    expect(this.#failures).toEqual([]);
  }

  /** Returns the number of keys that the clients have created. */
  async stop(): Promise<number> {
    await this.progress();
    this.#stopped = true;
    await this.#ended;
    expect(this.#failures).toEqual([]);
    return this.#puts + 1;
  }

  #fail(error: unknown): void {
    this.#failures.push(`${this.#node.id}: ${error}`);
    this.#stopped = true;
  }

  /** Every write creates a key, so a lost one shows in the number of keys. */
  async #put(): Promise<void> {
    const redirects = this.#group.options.failover === "manual" ? REDIRECTS_MAX : 0;
    while (!this.#stopped) {
      const path = `/kv/${this.#node.id}-${this.#puts}`;
      const put = (url: string) => this.#group.ask({ url }, "PUT", path, { value: 1 });
      let answer = await put(this.#node.url);
      for (let left = redirects; left > 0 && answer.body.error === "not_leader"; left--) {
        if (answer.body.leader !== undefined) answer = await put(answer.body.leader);
      }
      if (answer.status !== 200) throw new Error(`PUT returned ${answer.text}`);
      this.#puts += 1;
      await Bun.sleep(PAUSE_MS);
    }
  }

  /** Each reply shows that every earlier increment was applied exactly once. */
  async #increment(): Promise<void> {
    const { tls, options } = this.#group;
    using wire = new Wire(Number(this.#node.env.REDIS_PORT), tls);
    if (options.credentials) {
      expect(await wire.ask(["AUTH", options.credentials.tokens.write])).toBe(OK);
    }
    while (!this.#stopped) {
      const reply = await wire.ask(`INCR ${this.#node.id}`);
      this.#increments += 1;
      if (reply !== `:${this.#increments}\r\n`) {
        throw new Error(`increment ${this.#increments} returned ${reply}`);
      }
      await Bun.sleep(PAUSE_MS);
    }
  }
}
