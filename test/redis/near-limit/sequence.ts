/** What the steps of one seed share: its servers, its data and its random draws. */
import { expect } from "bun:test";
import { type Random, randomBelow } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { pick } from "../../simulation/draw.ts";
import type { Place } from "../../upgrade/fleet.ts";
import { type CHANGES, type Change, flush, remove } from "./changes.ts";
import { dueSeries, expectSameExpired, untilDeleted } from "./expiries.ts";
import { Keyspace } from "./keyspace.ts";
import { batchesOf } from "./requests.ts";
import type { Series } from "./series.ts";
import type { Servers } from "./servers.ts";
import { MIB, type Setup } from "./setup.ts";
import type { Watcher } from "./watcher.ts";

export class Sequence {
  /** What has happened, for the report of a failure. */
  readonly steps: string[] = [];
  /** The clients that outlast their step. */
  readonly held: { watcher?: Watcher; stalled?: Disposable } = {};
  /** The clients have filled the volume, which takes too long to do twice. */
  hasFilledVolume = false;
  readonly setup: Setup;
  random: Random;
  readonly servers: Servers;
  readonly keyspace: Keyspace;

  constructor(parts: Pick<Sequence, "setup" | "random" | "servers">) {
    this.setup = parts.setup;
    this.random = parts.random;
    this.servers = parts.servers;
    this.keyspace = new Keyspace(parts.setup);
  }

  note(text: string): void {
    this.steps.push(text);
  }

  /** Draws an entry of the table by its weight. */
  draw<T extends { readonly weight: number }>(
    table: Record<string, T>,
    isPossible: (entry: T) => boolean = () => true,
  ): [name: string, entry: T] {
    const entries = Object.entries(table).filter(([, entry]) => isPossible(entry));
    const lots = entries.flatMap((entry) => Array<[string, T]>(entry[1].weight).fill(entry));
    return pick(this.random, lots);
  }

  /** For a part that depends on the nodes' behavior. Its draws do not change the later ones. */
  async aside(part: () => Promise<void>): Promise<void> {
    const { random } = this;
    this.random = createSeededRandom(randomBelow(random, 2 ** 31));
    await part();
    this.random = random;
  }

  /** Draws the node for an action, and notes both. */
  drawNode(action: string): Place {
    const { nodes } = this.servers;
    const index = randomBelow(this.random, nodes.length);
    const role = index === 0 ? "the leader" : "a follower";
    this.note(this.setup.isGroup ? `${action}, at ${role}` : action);
    return nodes[index]!;
  }

  /** Draws this many changes, and sends them without a pause. */
  async change(table: typeof CHANGES, count: number): Promise<void> {
    const changes: Change[] = [];
    while (changes.length < count) {
      const change = this.draw(table)[1].draw(this.keyspace, this.random);
      if (change !== undefined) changes.push(change);
    }
    await this.apply(changes);
  }

  /** Sends the changes to both servers in a random style. Their replies must be equal. */
  async apply(changes: readonly Change[]): Promise<void> {
    const drawn = pick(this.random, [
      "pipelines",
      "pipelines",
      "pipelines",
      "transactions",
      "scripts",
    ] as const);
    const style = changes.some((change) => change.needsOwnRequest) ? "pipelines" : drawn;
    const batchBytes = pick(this.random, [MIB / 32, MIB / 4, 2 * MIB]);
    const live = `${Math.round((100 * this.keyspace.bytes) / this.setup.maxmemory)}% live`;
    const texts = changes.map(({ text }) => text).join("; ");
    const node = this.drawNode(`${texts}; in ${style} of ${batchBytes / 1024} KiB; ${live}`);
    await this.servers.expectSameReplies(node, batchesOf(changes, { style, batchBytes }));
  }

  /** Deletes or flushes series of which the servers may have any part. That must not fail. */
  async removeUnread(node: Place, all: readonly Series[]): Promise<void> {
    const { keyspace, random } = this;
    const removals = pick(random, [
      () => all.map((series) => remove(series, keyspace, random)),
      () => [...new Set(all.map((it) => it.database))].map((it) => flush(it, keyspace, random)),
      () => [flush(undefined, keyspace, random)],
    ])();
    await this.#sendRemovals(node, removals);
  }

  async #sendRemovals(node: Place, removals: readonly Change[]): Promise<void> {
    if (removals.length === 0) return;
    this.note(`  then ${removals.map(({ text }) => text).join("; ")}`);
    const batches = batchesOf(removals, { style: "pipelines", batchBytes: MIB / 4 });
    const [replies] = await this.servers.send(node, batches);
    expect(replies.find((reply) => !/^[+:]/.test(reply))).toBeUndefined();
  }

  /** Follows a move of the clock, or a start. Afterward, no key is about to expire. */
  async passTime(): Promise<void> {
    const { servers, keyspace, random } = this;
    if (servers.clocks === undefined) return;
    keyspace.nowMs = servers.clocks.redisMs;
    await expectSameExpired(this);
    const { expired, uncertain } = dueSeries(this);
    const removals = uncertain.map((series) => remove(series, keyspace, random));
    await this.#sendRemovals(servers.nodes[0]!, removals);
    for (const series of expired) keyspace.remove(series);
    await untilDeleted(servers, expired);
  }

  releaseAll(): void {
    this.release("stalled");
    this.release("watcher");
  }

  release(client: keyof Sequence["held"]): void {
    this.held[client]?.[Symbol.dispose]();
    delete this.held[client];
  }
}
