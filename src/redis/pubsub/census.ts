/** Collects the subscriptions of all nodes for PUBSUB. Nodes that do not answer are left out. */

import type { Peers } from "../../api/peers.ts";
import { systemClock } from "../../scheduling/system-clock.ts";
import type { ChannelKind, Kind } from "./envelope.ts";

/** The subscribers of each name at this node. */
type Local = Readonly<Record<Kind, ReadonlyMap<string, ReadonlySet<unknown>>>>;

type Question =
  | readonly ["count" | "count shard", ...channels: string[]]
  | readonly [Kind, prefix: string];

export class Census {
  readonly #peers: Peers;
  readonly #local: Local;

  constructor(peers: Peers, local: Local) {
    this.#peers = peers;
    this.#local = local;
    peers.serve("subscriptions", (question) => this.#answer(question));
  }

  /** The distinct channels or patterns that have a subscriber and start with `prefix`. */
  async names(kind: Kind, prefix: string): Promise<Set<string>> {
    const answers = await this.#askAll([kind, prefix]);
    const slice = systemClock.scheduler.slice();
    const names = new Set<string>();
    for (const answer of answers) {
      for (const name of answer) {
        names.add(name);
        if (slice.over) await slice.next();
      }
    }
    return names;
  }

  /** The number of subscribers of each channel, without patterns. */
  async counts(channels: readonly string[], kind: ChannelKind = "channel"): Promise<number[]> {
    const answers = await this.#askAll([kind === "shard" ? "count shard" : "count", ...channels]);
    return channels.map((_, at) => answers.reduce((sum, one) => sum + (Number(one[at]) || 0), 0));
  }

  async #askAll(question: Question): Promise<(readonly string[])[]> {
    const others = await this.#peers.ask("subscriptions", question);
    return [this.#answer(question) ?? [], ...others];
  }

  #answer([what, ...words]: readonly string[]): string[] | undefined {
    if (what === "count" || what === "count shard") {
      const local = this.#local[what === "count" ? "channel" : "shard"];
      return words.map((name) => `${local.get(name)?.size ?? 0}`);
    }
    if (what !== "channel" && what !== "pattern" && what !== "shard") return undefined;
    const [prefix = ""] = words;
    return [...this.#local[what].keys()].filter((name) => name.startsWith(prefix));
  }
}
