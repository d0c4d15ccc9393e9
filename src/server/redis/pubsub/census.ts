/** Collects the subscriptions of all nodes for PUBSUB. Nodes that do not answer are left out. */

import type { StopSignal } from "#base/clock.ts";
import type { Scheduler } from "#base/scheduling/scheduler.ts";
import type { TimeSlice } from "#base/scheduling/time-slice.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import type { ChannelKind, Kind } from "./envelope.ts";

/** The subscribers of each name at this node. */
type Local = Readonly<Record<Kind, ReadonlyMap<string, ReadonlySet<unknown>>>>;

type Question =
  | readonly ["count" | "count shard", ...channels: string[]]
  | readonly ["count patterns"]
  | readonly [Kind, prefix: string];

interface CensusOptions {
  readonly peers: Peers;
  readonly local: Local;
  readonly scheduler: Scheduler;
  /** False for cluster clients, which add up the replies of all nodes themselves. */
  readonly asksOthers: boolean;
}

export class Census {
  /** A random ID of this node's set of patterns. Code that changes the set must clear it. */
  stamp: string | undefined;
  /**
   * The cached count of distinct patterns, with the nodes' `stamp` values for which it is valid.
   */
  #counted = { stamps: "", count: 0 };
  readonly #peers: Peers;
  readonly #local: Local;
  readonly #scheduler: Scheduler;
  readonly #asksOthers: boolean;

  constructor({ peers, local, scheduler, asksOthers }: CensusOptions) {
    this.#peers = peers;
    this.#local = local;
    this.#scheduler = scheduler;
    this.#asksOthers = asksOthers;
  }

  /** The distinct channels or patterns that have a subscriber and start with `prefix`. */
  async names(kind: Kind, prefix: string, signal: StopSignal): Promise<Set<string>> {
    return unionOf(await this.#askAll([kind, prefix]), this.#scheduler.slice(signal));
  }

  /**
   * Returns the number of distinct patterns. Usually the nodes' counts suffice. Their full lists
   * are fetched only if `prefix` is given, or if several nodes have patterns and the cached count
   * is outdated.
   */
  async patternCount(prefix: string, signal: StopSignal): Promise<number> {
    if (prefix !== "") return (await this.names("pattern", prefix, signal)).size;
    const counts = (await this.#askAll(["count patterns"])).filter(([count]) => count !== "0");
    if (counts.length <= 1) return Number(counts[0]?.[0] ?? 0);
    const stamps = counts.sort().join();
    if (stamps === this.#counted.stamps) return this.#counted.count;
    const lists = (await this.#askAll(["pattern", ""])).filter(({ length }) => length > 0);
    const count = (await unionOf(lists, this.#scheduler.slice(signal))).size;
    if (lists.length === counts.length) this.#counted = { stamps, count };
    return count;
  }

  /** The number of subscribers of each channel, without patterns. */
  async counts(channels: readonly string[], kind: ChannelKind = "channel"): Promise<number[]> {
    const answers = await this.#askAll([kind === "shard" ? "count shard" : "count", ...channels]);
    return channels.map((_, at) => answers.reduce((sum, one) => sum + (Number(one[at]) || 0), 0));
  }

  async #askAll(question: Question): Promise<(readonly string[])[]> {
    const others = this.#asksOthers ? await this.#peers.ask("subscriptions", question) : [];
    return [this.answer(question) ?? [], ...others];
  }

  /** Returns undefined for a payload that is not a question. */
  answer([what, ...words]: readonly string[]): string[] | undefined {
    if (what === "count" || what === "count shard") {
      const local = this.#local[what === "count" ? "channel" : "shard"];
      return words.map((name) => `${local.get(name)?.size ?? 0}`);
    }
    if (what === "count patterns") {
      this.stamp ??= crypto.randomUUID();
      return [`${this.#local.pattern.size}`, this.stamp];
    }
    if (what !== "channel" && what !== "pattern" && what !== "shard") return undefined;
    const [prefix = ""] = words;
    return [...this.#local[what].keys()].filter((name) => name.startsWith(prefix));
  }
}

async function unionOf(lists: readonly (readonly string[])[], slice: TimeSlice) {
  const names = new Set<string>();
  for (const list of lists) {
    for (const name of list) {
      names.add(name);
      if (slice.over) await slice.next();
    }
  }
  return names;
}
