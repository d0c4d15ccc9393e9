/** What the steps of one seed share: its servers, its data and its random draws. */
import { type Random, randomBelow } from "#base/random.ts";
import { pick } from "../../simulation/draw.ts";
import type { Place } from "../../upgrade/fleet.ts";
import type { CHANGES, Change } from "./changes.ts";
import { Keyspace } from "./keyspace.ts";
import { batchesOf } from "./requests.ts";
import type { Servers } from "./servers.ts";
import { MIB, type Setup } from "./setup.ts";
import type { Watcher } from "./watcher.ts";

export class Sequence {
  /** What has happened, for the report of a failure. */
  readonly steps: string[] = [];
  /** The clients that outlast their step. */
  readonly held: { watcher?: Watcher; stalled?: Disposable } = {};
  readonly setup: Setup;
  readonly random: Random;
  readonly servers: Servers;
  readonly keyspace: Keyspace;
  /** Starts the kvnode under test. */
  readonly command: readonly string[];

  constructor(parts: Pick<Sequence, "setup" | "random" | "servers" | "command">) {
    this.setup = parts.setup;
    this.random = parts.random;
    this.servers = parts.servers;
    this.command = parts.command;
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

  release(client: keyof Sequence["held"]): void {
    this.held[client]?.[Symbol.dispose]();
    delete this.held[client];
  }
}
