/** One connection's subscriptions. */

import { checkScope } from "../../security/scope.ts";
import type { Token } from "../../security/tokens.ts";
import { copyOf } from "../resp/parser.ts";
import { echoed, fail, joined, nil, type Protocol, type Reply } from "../resp/reply.ts";
import { type Channels, channelPrefixOf, keyScopeOf, type Recipient } from "./channels.ts";
import { KINDS, type Kind, LETTERS } from "./envelope.ts";
import type { Mailbox } from "./mailbox.ts";

export const SUBSCRIPTIONS_MAX = 100_000;

interface Owner {
  readonly protocol: Protocol;
  readonly token: Token | undefined;
  readonly ip: string;
  readonly controls: { kill(): void };
  quits: boolean;
}

export class Subscriber implements Recipient {
  readonly client: Owner;
  readonly mailbox: Mailbox;
  readonly names = {
    channel: new Set<string>(),
    shard: new Set<string>(),
    pattern: new Set<string>(),
  } as const;
  readonly held = { bytes: 0, weight: 0 };
  prefix = "";
  keyScope = "";
  sinceMs = 0;
  #channels: Channels;
  #token: Token | undefined;

  constructor(client: Owner, channels: Channels, mailbox: Mailbox) {
    this.client = client;
    this.mailbox = mailbox;
    this.#channels = channels;
    this.useToken(client.token);
  }

  get count(): number {
    return this.names.channel.size + this.names.shard.size + this.names.pattern.size;
  }

  /** Subscribes to the names one by one, and yields each confirmation. Throws at a limit. */
  *subscribe(kind: Kind, names: readonly string[]): Generator<Reply, void> {
    const own = this.names[kind];
    for (const name of names) {
      // The token may have been revoked while a transaction was committing.
      if (this.#token !== undefined) checkScope(this.#token, this.#token.prefix);
      if (!own.has(name)) {
        if (this.count >= SUBSCRIPTIONS_MAX) {
          fail(`A connection has at most ${SUBSCRIPTIONS_MAX} subscriptions; open another one.`);
        }
        this.#channels.checkRoom(kind, name, this);
        if (this.count === 0) this.sinceMs = this.#channels.nowMs();
        const copy = copyOf(name);
        own.add(copy);
        this.#channels.add(kind, copy, this);
      }
      yield this.#confirmation(kind, "subscribe", name);
    }
  }

  /**
   * Unsubscribes from the names, or from all of this kind if none is given. Yields confirmations.
   */
  *unsubscribe(kind: Kind, names: readonly string[]): Generator<Reply, void> {
    const own = this.names[kind];
    if (names.length + own.size === 0) yield this.#confirmation(kind, "unsubscribe", undefined);
    for (const name of names.length > 0 ? names : own) {
      if (own.delete(name)) this.#channels.delete(kind, name, this);
      yield this.#confirmation(kind, "unsubscribe", name);
    }
  }

  /** Ends all subscriptions without confirming it. */
  clear(): void {
    for (const kind of KINDS) {
      for (const name of this.names[kind]) this.#channels.delete(kind, name, this);
      this.names[kind].clear();
    }
  }

  moveTo(channels: Channels): void {
    for (const kind of KINDS) {
      for (const name of this.names[kind]) {
        this.#channels.delete(kind, name, this);
        channels.add(kind, name, this);
      }
    }
    this.#channels = channels;
  }

  /**
   * Switches to a token. If it covers fewer channels, a connection with subscriptions is closed.
   */
  useToken(token: Token | undefined): void {
    const prefix = channelPrefixOf(token);
    if (this.count > 0 && !this.prefix.startsWith(prefix)) this.client.quits = true;
    this.#token?.revoked.removeEventListener("abort", this.#revoked);
    token?.revoked.addEventListener("abort", this.#revoked);
    this.#token = token;
    this.keyScope = keyScopeOf(token);
    if (prefix === this.prefix) return;
    this.prefix = prefix;
    for (const pattern of this.names.pattern) this.#channels.changed("pattern", pattern);
  }

  close(): void {
    this.clear();
    this.useToken(undefined);
    this.mailbox.close();
  }

  /**
   * Disconnects a subscriber whose token is revoked. It would wait forever on a silent connection.
   */
  readonly #revoked = (): void => {
    if (this.count > 0) this.mailbox.disconnect();
  };

  #confirmation(kind: Kind, verb: string, name: string | undefined): Reply {
    const { protocol } = this.client;
    const shards = this.names.shard.size;
    return joined([
      protocol === 3 ? ">3\r\n" : "*3\r\n",
      echoed(LETTERS[kind] + verb),
      name === undefined ? nil(protocol) : echoed(name),
      `:${kind === "shard" ? shards : this.count - shards}\r\n`,
    ]);
  }
}
