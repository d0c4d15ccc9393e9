/** Collects the subscriptions of all nodes for PUBSUB. Nodes that do not answer are left out. */
import type { Peers } from "../../api/peers.ts";
import { systemClock } from "../../base/clock.ts";
import { TimeSlice } from "../../base/time-slice.ts";

/** The subscribers of each name at this node. */
type Local = Readonly<Record<"channel" | "pattern", ReadonlyMap<string, ReadonlySet<unknown>>>>;

type Question = readonly ["count", ...channels: string[]] | readonly [keyof Local, prefix: string];

export class Census {
  readonly #peers: Peers;
  readonly #local: Local;

  constructor(peers: Peers, local: Local) {
    this.#peers = peers;
    this.#local = local;
    peers.serve("subscriptions", (question) => this.#answer(question));
  }

  /** The distinct channels or patterns that have a subscriber and start with `prefix`. */
  async names(kind: keyof Local, prefix: string): Promise<Set<string>> {
    const answers = await this.#askAll([kind, prefix]);
    const slice = new TimeSlice(systemClock);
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
  async counts(channels: readonly string[]): Promise<number[]> {
    const answers = await this.#askAll(["count", ...channels]);
    return channels.map((_, at) => answers.reduce((sum, one) => sum + (Number(one[at]) || 0), 0));
  }

  async #askAll(question: Question): Promise<(readonly string[])[]> {
    const others = await this.#peers.ask("subscriptions", question);
    return [this.#answer(question) ?? [], ...others];
  }

  #answer([what, ...words]: readonly string[]): string[] | undefined {
    if (what === "count") return words.map((name) => `${this.#local.channel.get(name)?.size ?? 0}`);
    if (what !== "channel" && what !== "pattern") return undefined;
    const [prefix = ""] = words;
    return [...this.#local[what].keys()].filter((name) => name.startsWith(prefix));
  }
}
