/** Decides which node Sentinel clients are sent to, and announces each change; see DESIGN.md. */
import type { Peers } from "../../api/peers.ts";
import { type Clock, delay } from "../../base/clock.ts";
import { type Channels, SWITCH_MASTER } from "../pubsub/channels.ts";
import { type Endpoint, textOf } from "./endpoint.ts";

/** How long a command waits for other nodes. Predis gives up on a sentinel after 100 ms. */
const WAIT_MS = 75;
/** Commands cause at most one survey in this time. */
const FRESH_MS = 500;
/** A node that does not answer a survey in this time counts as down. */
const DOWN_AFTER_MS = 3_000;

/** The leadership that a node holds or follows. */
export interface Term {
  readonly epoch: number;
  readonly leads: boolean;
}

export interface DiscoveryOptions {
  /** Undefined without a Redis port. Such a node only answers surveys. */
  readonly own: Endpoint | undefined;
  /** Returns undefined while there is no leader. A worker has no such function. */
  readonly term: (() => Term | undefined) | undefined;
  readonly sentinelName: string;
  readonly peers: Peers;
  readonly channels: Pick<Channels, "announce" | "local">;
  readonly clock: Clock;
}

export class Discovery {
  readonly #options: DiscoveryOptions;
  /** The other nodes with a Redis port, and the number of the last survey when each was heard. */
  readonly #others = new Map<string, { readonly endpoint: Endpoint; readonly survey: number }>();
  /** The latest leader that has described itself. */
  #leader: { readonly epoch: number; readonly endpoint: Endpoint | undefined } | undefined;
  #announced: Endpoint | undefined;
  /** Whether a client was sent to this node since then, for lack of a leader. */
  #stoodIn = false;
  /** Whether any client has asked for the master. */
  #used = false;
  #survey = { number: 0, epoch: 0, atMs: Number.NEGATIVE_INFINITY, waited: Promise.resolve() };

  constructor(options: DiscoveryOptions) {
    this.#options = options;
    options.peers.serve("discovery", (description) => {
      this.#learn(description);
      return this.#description();
    });
  }

  get name(): string {
    return this.#options.sentinelName;
  }

  get epoch(): number {
    return this.#options.term?.()?.epoch ?? 0;
  }

  /** Only for a node with a Redis port. */
  async master(): Promise<Endpoint> {
    if (this.#lacksLeaderAddress()) await this.#refresh();
    // Only the failure of a node that is already known can be announced.
    else if (this.#isOneOfMany()) void this.#refresh();
    const current = this.#current();
    this.#used = true;
    this.#stoodIn ||= current === undefined;
    return current ?? (this.#options.own as Endpoint);
  }

  async others(): Promise<Endpoint[]> {
    await this.#refresh();
    return [...this.#others.values()].map(({ endpoint }) => endpoint);
  }

  /** Call it when the leader may have changed, and every second. */
  check(): void {
    const { own, channels } = this.#options;
    if (own === undefined) return;
    const watchesOthers = this.#isOneOfMany() && channels.local.channel.has(SWITCH_MASTER);
    const isNewEpoch = this.epoch > this.#survey.epoch;
    if (isNewEpoch || watchesOthers || this.#lacksLeaderAddress()) void this.#refresh();
    const current = this.#current();
    if (current === undefined) return;
    const named = [this.#announced, this.#stoodIn ? own : undefined];
    const previous = named.find((one) => one !== undefined && textOf(one) !== textOf(current));
    this.#announced = current;
    this.#stoodIn = false;
    if (previous !== undefined) this.#announce(previous, current);
  }

  /** Undefined while the leader or its address is unknown. */
  #current(): Endpoint | undefined {
    const { own, term } = this.#options;
    if (term === undefined || term()?.leads) return own;
    return this.#leader?.epoch === this.epoch ? (this.#leader.endpoint ?? own) : undefined;
  }

  #lacksLeaderAddress(): boolean {
    return this.epoch > 0 && this.#current() === undefined;
  }

  /** Whether every node names itself, because there is no leader with a Redis port to wait for. */
  #isOneOfMany(): boolean {
    const { own, term } = this.#options;
    return this.#current() === own && !term?.()?.leads;
  }

  #announce(from: Endpoint, to: Endpoint): void {
    const { channels } = this.#options;
    channels.announce(SWITCH_MASTER, `${this.name} ${textOf(from)} ${textOf(to)}`);
    // node-redis does not listen to +switch-master, and would stay at a frozen leader.
    if (this.#used) channels.announce("+sdown", `master ${this.name} ${textOf(from)}`);
  }

  /** Asks all nodes to describe themselves, unless that has just been done. */
  async #refresh(): Promise<void> {
    const { peers, clock } = this.#options;
    if (peers.featureLevel < 2) return;
    if (this.epoch > this.#survey.epoch || clock.nowMs() - this.#survey.atMs >= FRESH_MS) {
      const number = this.#survey.number + 1;
      const asking = { timeoutMs: DOWN_AFTER_MS, onAnswer: this.#learn };
      const done = peers
        .ask("discovery", this.#description(), asking)
        .then(() => this.#forgetSilent(number));
      const waited = Promise.race([done, delay(clock, WAIT_MS)]);
      this.#survey = { number, epoch: this.epoch, atMs: clock.nowMs(), waited };
    }
    await this.#survey.waited;
  }

  #forgetSilent(number: number): void {
    const { own } = this.#options;
    const silent = [...this.#others.values()].filter(({ survey }) => survey < number);
    for (const { endpoint } of silent) this.#others.delete(textOf(endpoint));
    // A node that has lost several at once and hears nobody is probably the one that is cut off.
    const mayBeCutOff = this.#others.size === 0 && silent.length > 1;
    if (own === undefined || mayBeCutOff || !this.#isOneOfMany()) return;
    for (const { endpoint } of silent) this.#announce(endpoint, own);
  }

  /** The epoch that this node leads, or 0, followed by its endpoint. */
  #description(): string[] {
    const { own, term } = this.#options;
    const led = String(term?.()?.leads ? this.epoch : 0);
    return own === undefined ? [led] : [led, own.host, own.port, own.isLocal ? "local" : ""];
  }

  readonly #learn = ([led, host, port, local]: readonly string[]): void => {
    const isLocal = local === "local";
    const isUsable = host && port && (!isLocal || this.#options.own?.isLocal);
    const endpoint = isUsable ? { host, port, isLocal } : undefined;
    if (endpoint) this.#others.set(textOf(endpoint), { endpoint, survey: this.#survey.number });
    const epoch = Number(led);
    if (epoch > (this.#leader?.epoch ?? 0)) this.#leader = { epoch, endpoint };
    this.check();
  };
}
