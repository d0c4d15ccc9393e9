/**
 * A node's subscriptions. Every message goes to every node, which delivers it to its own
 * subscribers. Names and messages have one character per byte.
 */

import { TEXT_KEY_BYTES_MAX } from "#base/encoding/binary-keys.ts";
import { toByteString } from "#base/encoding/utf8.ts";
import { refusal } from "#base/errors.ts";
import type { DiscoveryMode } from "#base/keyspace/discovery-modes.ts";
import type { Budget } from "#base/memory/budget.ts";
import type { Budgets } from "#base/memory/budgets.ts";
import { named } from "#base/text/terms.ts";
import { checkJoined, type Isolation, type Peers } from "#core/contracts/interfaces/peers.ts";
import type { Grant } from "#core/contracts/requests/operations.ts";
import { beyondPrefix, checkScope } from "../../security/scope.ts";
import type { Token } from "../../security/tokens.ts";
import { NO_CHANNEL_ACCESS, RefusalWithSentence } from "../resp/errors.ts";
import { fail, type Protocol } from "../resp/reply.ts";
import { Census } from "./census.ts";
import { Deliveries, type DeliveriesOptions } from "./deliveries.ts";
import { type ChannelKind, Envelope, type Kind } from "./envelope.ts";
import type { Mailbox } from "./mailbox.ts";
import { OtherNodes } from "./other-nodes.ts";
import { PATTERN_WEIGHT_MAX, Patterns, weightOf } from "./patterns.ts";

/** The approximate memory of a subscription apart from its name. */
const SUBSCRIPTION_BYTES = 256;

export const SWITCH_MASTER = "+switch-master";
/** The Sentinel events that libraries subscribe to by name. Any token may subscribe to them. */
export const SENTINEL_CHANNELS: ReadonlySet<string> = new Set([
  SWITCH_MASTER,
  "+sdown",
  "+replica-reconf-done",
  "+slave-reconf-done",
]);
/** The channels and patterns of keyspace events and tracking, which notice their own losses. */
const OF_KEYS = /^(?:__key(?:space@|event@|\*)|__redis__:invalidate$)/;

/**
 * In a script's list of messages, this tag says that the next channel is a shard channel. It is
 * unambiguous, because scripts can't publish to a channel of this name.
 */
export const SHARD_TAG = SWITCH_MASTER;

export interface Recipient {
  readonly mailbox: Mailbox;
  readonly client: {
    readonly protocol: Protocol;
    readonly quits: boolean;
    readonly ip: string;
    readonly controls: { kill(): void };
  };
  /** Since when it has had subscriptions. It can't have missed an older message. */
  readonly sinceMs: number;
  /** The subscriber receives only the channels that start with these bytes. */
  readonly prefix: string;
  /** The subscriber receives only the events of keys that start with these bytes. */
  readonly keyScope: string;
  /** What the subscriber's subscriptions count toward the node's limits. */
  readonly held: { bytes: number; weight: number };
}

export interface ChannelsOptions extends DeliveriesOptions {
  readonly peers: Peers;
  readonly redisDiscovery?: DiscoveryMode;
  readonly budgets: Pick<Budgets, "deliveries" | "subscriptions">;
  /**
   * Set if an earlier `Channels` served the connections. Its pending deliveries then continue here.
   */
  readonly deliveries?: Deliveries;
}

export class Channels {
  readonly deliveries: Deliveries;
  readonly census: Census;
  readonly others: OtherNodes;
  /** The subscribers at this node, by name. */
  readonly local = {
    channel: new Map<string, Set<Recipient>>(),
    shard: new Map<string, Set<Recipient>>(),
    pattern: new Map<string, Set<Recipient>>(),
  } as const;
  readonly #options: ChannelsOptions;
  readonly #patterns = new Patterns();
  readonly #budget: Budget;
  /** False for cluster clients, which expect each node to count only its own subscribers. */
  readonly #sharesCounts: boolean;
  /** The number of subscriptions, apart from those of Sentinel events. */
  #subscriptions = 0;

  constructor(options: ChannelsOptions) {
    const { peers, clock, budgets } = options;
    this.#options = options;
    this.#budget = budgets.subscriptions;
    this.deliveries = options.deliveries ?? new Deliveries(budgets.deliveries, options);
    const asksOthers = options.redisDiscovery !== "cluster";
    this.census = new Census({ peers, local: this.local, scheduler: clock.scheduler, asksOthers });
    this.#sharesCounts = asksOthers;
    this.others = new OtherNodes({
      peers,
      clock,
      local: this.local,
      bytesMax: this.#budget.bytesMax,
      hasSubscribers: () => this.#subscriptions > 0,
      missed: (untilMs, reason) => this.#dropMissing(untilMs, reason),
    });
    peers.serve("subscriptions", (payload, from) => {
      this.others.receive(payload, from);
      return this.census.answer(payload);
    });
    peers.serve("publish", ([channel, message, kind], from) => {
      this.others.publishers.received(from);
      const isValid = channel !== undefined && message !== undefined && channel !== SWITCH_MASTER;
      if (!isValid || channel.length > TEXT_KEY_BYTES_MAX) return undefined;
      this.#deliver(channel, message, kind === "shard" ? kind : "channel");
      return undefined;
    });
  }

  nowMs(): number {
    return this.#options.clock.nowMs();
  }

  /** Throws unless these channels or patterns may be used now. Pass no `token` for patterns. */
  check(names: readonly string[], token?: Token): void {
    checkJoined(this.#options.peers);
    for (const name of names) {
      if (name.length > TEXT_KEY_BYTES_MAX) {
        throw refusal(
          "too_large",
          `A channel or pattern has at most ${TEXT_KEY_BYTES_MAX} bytes, not ${name.length}; ` +
            "shorten it.",
        );
      }
      // A token always covers its own prefix, so this check fails only if it was revoked.
      if (token !== undefined) checkScope(token, token.prefix);
      checkChannel(name, token);
    }
  }

  /** Like `check`, for a channel that a client or a script publishes to. */
  checkPublish(channel: string, token?: Token): void {
    this.check([channel], token);
    if (channel !== SWITCH_MASTER) return;
    fail(`Only nodes publish to ${SWITCH_MASTER}; use another channel.`);
  }

  /**
   * Delivers a Sentinel event, even to subscribers whose token limits them to channels with a
   * certain prefix. `messageFor` returns the message for a subscriber's IP address, or undefined to
   * skip that subscriber.
   */
  announce(channel: string, messageFor: (ip: string) => string | undefined): void {
    const deliver = (recipients: Iterable<Recipient> = [], pattern?: string) => {
      for (const { mailbox, client } of recipients) {
        const message = client.quits ? undefined : messageFor(client.ip);
        if (message) new Envelope(channel, message).deliver(mailbox, client.protocol, pattern);
      }
    };
    deliver(this.local.channel.get(channel));
    for (const pattern of this.#patterns.matching(channel)) {
      deliver(this.local.pattern.get(pattern), pattern);
    }
  }

  /**
   * Delivers a keyspace event to this node's subscribers that may read the key. If the key is so
   * long that pattern matching would exceed the time allowed for one message, it delivers nothing
   * and returns false.
   */
  notify(channel: string, message: string, key: string): boolean {
    const fits = channel.length * this.#patterns.weight <= TEXT_KEY_BYTES_MAX * PATTERN_WEIGHT_MAX;
    if (fits) this.#deliver(channel, message, "channel", key);
    return fits;
  }

  /** Disconnects the subscribers of an isolated node, which would otherwise wait forever. */
  dropIfIsolated(reason: Isolation | undefined): void {
    const { logger } = this.#options;
    if (reason === undefined) return;
    const dropped = new Set<Recipient>();
    for (const [name, recipients] of Object.values(this.local).flatMap((names) => [...names])) {
      // Keep the subscribers of Sentinel channels. If disconnected, Jedis would reconnect, ask for
      // the master, and move all its connections to this node.
      if (reason === "cut-off" && SENTINEL_CHANNELS.has(name)) continue;
      for (const recipient of recipients) dropped.add(recipient);
    }
    for (const { mailbox } of dropped) mailbox.disconnect();
    if (dropped.size > 0) logger.warn("subscribers.isolated", { count: dropped.size, reason });
  }

  /**
   * Closes the connections that may have missed a message. Each first gets the reply to a write in
   * progress, which its client would otherwise repeat.
   */
  #dropMissing(untilMs: number, reason: string): void {
    const dropped = new Set<Recipient>();
    for (const names of Object.values(this.local)) {
      for (const [name, recipients] of names) {
        if (SENTINEL_CHANNELS.has(name) || OF_KEYS.test(name)) continue;
        for (const one of recipients) if (one.sinceMs <= untilMs) dropped.add(one);
      }
    }
    for (const { client } of dropped) client.controls.kill();
    const count = dropped.size;
    if (count > 0) this.#options.logger.warn("messages.missed", { count, reason });
  }

  /**
   * Sends a message to all nodes. Returns its number of deliveries at this node, plus the
   * subscribers that the others last reported. Call `checkPublish` first.
   */
  publish(channel: string, message: string, kind: ChannelKind = "channel"): number {
    const payload = kind === "shard" ? [channel, message, kind] : [channel, message];
    this.others.reporter.publishing();
    this.#options.peers.broadcast("publish", payload);
    const count = this.#deliver(channel, message, kind);
    return count + this.#countElsewhere(kind, channel);
  }

  /** Returns what `publish` would, without sending anything. */
  countSubscribers(channel: string, kind: ChannelKind = "channel"): number {
    return this.#visit(kind, channel) + this.#countElsewhere(kind, channel);
  }

  #countElsewhere(kind: ChannelKind, channel: string): number {
    return this.#sharesCounts ? this.others.subscribers.deliveries(kind, channel) : 0;
  }

  /**
   * Throws if the node has no room for this new subscription. A connection must leave at least as
   * much room free as it uses itself, so no single connection can use up a limit.
   */
  checkRoom(kind: Kind, name: string, { held }: Recipient): void {
    const bytes = SUBSCRIPTION_BYTES + name.length;
    if (this.#budget.usedBytes + held.bytes + 2 * bytes > this.#budget.bytesMax) {
      fail(
        "This connection or node has too many subscriptions; use another node, or raise " +
          `${named("PENDING_BYTES")}.`,
      );
    }
    const weight = kind === "pattern" ? weightOf(name) : 0;
    // A pattern that other connections already use adds no weight to the node now. It still counts
    // toward this connection's share, because the pattern remains after they unsubscribe.
    const total = this.local.pattern.has(name) ? held.weight : this.#patterns.weight;
    if (weight > 0 && total + held.weight + 2 * weight > PATTERN_WEIGHT_MAX) {
      fail(
        "This connection or node has too many complex patterns; use channels, or patterns " +
          "such as news.*.",
      );
    }
  }

  /** Adds a subscription, which the recipient must not have yet. */
  add(kind: Kind, name: string, recipient: Recipient): void {
    this.#count(kind, name, recipient, 1);
    if (kind === "pattern" && !this.local.pattern.has(name)) this.#patterns.add(name);
    this.local[kind].getOrInsertComputed(name, () => new Set()).add(recipient);
  }

  delete(kind: Kind, name: string, recipient: Recipient): void {
    const recipients = this.local[kind].get(name);
    if (recipients?.delete(recipient)) this.#count(kind, name, recipient, -1);
    if (recipients?.size !== 0) return;
    this.local[kind].delete(name);
    if (kind === "pattern") this.#patterns.delete(name);
  }

  /** Tells the other nodes that the subscribers of this name have changed. */
  changed(kind: Kind, name: string): void {
    const { reporter } = this.others;
    if (this.#sharesCounts) reporter.changed(kind, name);
    reporter.needed();
  }

  #count(kind: Kind, name: string, { held }: Recipient, sign: 1 | -1): void {
    const bytes = sign * (SUBSCRIPTION_BYTES + name.length);
    this.#budget.usedBytes += bytes;
    held.bytes += bytes;
    if (!SENTINEL_CHANNELS.has(name)) {
      this.#subscriptions += sign;
      this.changed(kind, name);
    }
    if (kind !== "pattern") return;
    held.weight += sign * weightOf(name);
    this.census.stamp = undefined;
  }

  #deliver(channel: string, message: string, kind: ChannelKind, key?: string): number {
    if (this.#budget.usedBytes === 0) return 0;
    const count = this.#visit(kind, channel, key, new Envelope(channel, message, kind));
    this.deliveries.limit();
    return count;
  }

  /**
   * Counts the channel's subscribers, leaving out any who may not see the channel or, for a
   * keyspace event, its `key`. If `envelope` is given, it is also delivered to them.
   */
  #visit(kind: ChannelKind, channel: string, key?: string, envelope?: Envelope): number {
    let count = 0;
    const visit = (recipients: Iterable<Recipient> = [], pattern?: string) => {
      for (const { mailbox, client, prefix, keyScope } of recipients) {
        const scope = key === undefined ? prefix : keyScope;
        if (client.quits || (scope !== "" && !(key ?? channel).startsWith(scope))) continue;
        envelope?.deliver(mailbox, client.protocol, pattern);
        count += 1;
      }
    };
    visit(this.local[kind].get(channel));
    if (kind === "shard") return count;
    for (const pattern of this.#patterns.matching(channel)) {
      visit(this.local.pattern.get(pattern), pattern);
    }
    return count;
  }
}

/**
 * Returns the prefix that the token's channels must have. A user with ACL rules has none, because
 * the channels in its rules are checked when a command is admitted.
 */
export function channelPrefixOf(token: Pick<Token, "prefix" | "acl"> | undefined): string {
  return token?.acl === undefined ? prefixOf(token) : "";
}

export function checkChannel(name: string, token: Grant | undefined): void {
  if (token === undefined || name.startsWith(channelPrefixOf(token))) return;
  throw new RefusalWithSentence(NO_CHANNEL_ACCESS, beyondPrefix(token));
}

/** A token's prefix, with one character per byte. */
export function prefixOf(token: Pick<Token, "prefix"> | undefined): string {
  return token?.prefix ? toByteString(token.prefix) : "";
}

/** No byte string starts with this. */
const NO_KEYS = "\u0100";

/** Like `prefixOf`, but no key starts with the result for a user who has no key pattern. */
export function keyScopeOf(token: Pick<Token, "prefix" | "acl"> | undefined): string {
  return token?.acl?.hasKeys === false ? NO_KEYS : prefixOf(token);
}
