/**
 * What a node knows about the Redis ports and the health of the other nodes. It learns that in
 * *surveys*, in which it sends its own description to all nodes and gets theirs.
 */

import { type Clock, delay } from "#base/clock.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import type { Endpoint } from "./endpoint.ts";

/** How long a command waits for other nodes. Predis gives up on a sentinel after 100 ms. */
const WAIT_MS = 75;
/** Unless something has changed, there is at most one survey in this time. */
const FRESH_MS = 500;
/** A node that does not answer a survey in this time counts as down. */
const DOWN_AFTER_MS = 3_000;
/** A node is forgotten once it has missed this many surveys, which takes about an hour or more. */
const MISSED_MAX = 5_000;

const HEALTHS = ["serving", "waiting", "failed"] as const;
/** A node's health. `waiting` means that the node itself works, but has nowhere to send writes. */
export type Health = (typeof HEALTHS)[number];

export interface Description {
  /** A member's address in its group, or a worker's ID. */
  readonly id: string;
  /** The epoch in which the node is the leader, or 0 if it is not a leader. */
  readonly led: number;
  /** Undefined unless it has a Redis port that this node's clients can use. */
  readonly endpoint: Endpoint | undefined;
  readonly health: Health;
  /** Whether the node runs with REDIS_DISCOVERY=cluster. */
  readonly isCluster: boolean;
}

export interface SurveysOptions {
  readonly peers: Peers;
  readonly clock: Clock;
  describe(): Description;
  /** Called with each description that arrives, and with none when a survey ends. */
  learned(description?: Description): void;
}

export class Surveys {
  readonly #options: SurveysOptions;
  /**
   * The other nodes, by ID. `survey` is the number of the survey that was the latest when the node
   * last answered.
   */
  readonly #others = new Map<string, Description & { readonly survey: number }>();
  #latest = { number: 0, told: "", atMs: 0, waited: Promise.resolve() };
  /** The highest number of a survey that has ended. */
  #ended = 0;

  constructor(options: SurveysOptions) {
    this.#options = options;
    options.peers.serve("discovery", (fields) => {
      this.#learn(fields, "asks");
      return encode(options.describe());
    });
  }

  /** The other nodes, including those that are down. */
  get known(): Description[] {
    return [...this.#others.values()];
  }

  /** The other nodes that answered when they were last asked. */
  get reached(): Description[] {
    return [...this.#others.values()].filter(({ survey }) => survey >= this.#ended);
  }

  /** Whether the other nodes have yet to be told of a change in this node's description. */
  get isOutdated(): boolean {
    return this.#latest.told !== encode(this.#options.describe()).join();
  }

  outdate(): void {
    this.#latest.told = "";
  }

  /** Asks all nodes to describe themselves, unless that has just been done. */
  async refresh(): Promise<void> {
    const { peers, clock, describe } = this.#options;
    if (this.isOutdated || clock.nowMs() - this.#latest.atMs >= FRESH_MS) {
      const number = this.#latest.number + 1;
      const own = encode(describe());
      const onAnswer = (fields: readonly string[]) => this.#learn(fields, "answers");
      const ended = peers
        .ask("discovery", own, { timeoutMs: DOWN_AFTER_MS, onAnswer })
        .then(() => this.#end(number));
      const waited = Promise.race([ended, delay(clock, WAIT_MS)]);
      this.#latest = { number, told: own.join(), atMs: clock.nowMs(), waited };
    }
    await this.#latest.waited;
  }

  #end(number: number): void {
    this.#ended = Math.max(this.#ended, number);
    for (const { id, survey } of this.#others.values()) {
      if (survey < number - MISSED_MAX) this.#others.delete(id);
    }
    this.#options.learned();
  }

  /**
   * Records another node's description, which arrives in its requests and in its answers. Only an
   * answer marks the node as reached. Otherwise a node that can send requests but can't be dialed
   * would flap between reached and down.
   */
  #learn(fields: readonly string[], sender: "asks" | "answers"): void {
    const description = decode(fields, this.#options.describe());
    const earlier = this.#others.get(description.id)?.survey ?? this.#ended - 1;
    const survey = sender === "answers" ? this.#latest.number : earlier;
    this.#others.set(description.id, { ...description, survey });
    this.#options.learned(description);
  }
}

function encode({ id, led, endpoint, health, isCluster }: Description): string[] {
  const { host = "", port = "", isLocal = false } = endpoint ?? {};
  const { ip = "", hostname = "", tlsPort = "" } = endpoint ?? {};
  const [local, mode] = [isLocal ? "local" : "", isCluster ? "cluster" : ""];
  return [String(led), host, port, local, health, id, mode, ip, hostname, tlsPort];
}

function decode(fields: readonly string[], own: Description): Description {
  const [led, host, port, local, health, id = "", mode, ...announced] = fields;
  const [ip, hostname, tlsPort] = announced.map((field) => field || undefined);
  const isLocal = local === "local";
  const isCluster = mode === "cluster";
  // A node in another mode would not send cluster clients away when it is cut off.
  const suitsClients = isCluster || !own.isCluster;
  const isUsable = host && port && (!isLocal || own.endpoint?.isLocal) && suitsClients;
  const endpoint = isUsable ? { host, port, isLocal, ip, hostname, tlsPort } : undefined;
  return {
    id,
    led: Number(led),
    endpoint,
    health: HEALTHS.find((one) => one === health) ?? "failed",
    isCluster,
  };
}
