/**
 * Tracks what the other nodes' builds support. Earlier releases accept only a `hello` with exactly
 * the fields that they know, so later builds append marks to `instance`, which peers only compare.
 */

import type { HelloMessage } from "../api/messages.ts";
import { OLD_PROTOCOL, PROTOCOL, type Protocol } from "../api/protocol.ts";

/** Marks builds with batches and TTLs. The second release looks for it at the end. */
const BATCHES_MARK = "~2";
const PROTOCOL_MARK = `~${PROTOCOL}${BATCHES_MARK}`;

/** Returns this build's `instance` value for a random ID. */
export function instanceOf(id: string): string {
  return id + PROTOCOL_MARK;
}

/** The newest protocol that the sender of this `hello` speaks. */
export function protocolOf({ instance }: HelloMessage): Protocol {
  return instance.endsWith(PROTOCOL_MARK) ? PROTOCOL : OLD_PROTOCOL;
}

/** Marks the `hello` of a call link. It is a prefix, because the other marks must stay last. */
const CALLS_MARK = "calls~";

/** Returns the `hello` with which this node opens a call link (see routing/calls). */
export function callHello(hello: HelloMessage): HelloMessage {
  return { ...hello, instance: CALLS_MARK + hello.instance };
}

/** Whether this `hello` opens a call link. */
export function isCallHello(hello: HelloMessage): boolean {
  return hello.instance.startsWith(CALLS_MARK) && protocolOf(hello) === PROTOCOL;
}

/** Marks the `hello` of a topic link in the same way. */
const TOPICS_MARK = "topics~";

/** Returns the `hello` with which this node opens a topic link (see routing/peers). */
export function topicHello(hello: HelloMessage): HelloMessage {
  return { ...hello, instance: TOPICS_MARK + hello.instance };
}

/** Whether this `hello` opens a topic link. */
export function isTopicHello(hello: HelloMessage): boolean {
  return hello.instance.startsWith(TOPICS_MARK) && protocolOf(hello) === PROTOCOL;
}

/** The upgrade marker as a node has stored it. */
export interface StoredMarker {
  readonly upgraded: boolean;
  /** Called once, when a node that lacks the marker gets it. */
  store(): void;
}

export class Builds {
  /** By address, the `hello` of the node that last replied there or advertised it. */
  readonly #known = new Map<string, HelloMessage>();
  /** By address, the name of the node that was there before. */
  readonly #formerNames = new Map<string, string>();
  #metOld = false;
  readonly #marker: StoredMarker | undefined;
  #upgraded: boolean;

  constructor(marker?: StoredMarker) {
    this.#marker = marker;
    this.#upgraded = marker?.upgraded ?? false;
  }

  /** The upgrade marker: every member speaks protocol 4, and no other node is accepted. */
  get upgraded(): boolean {
    return this.#upgraded;
  }

  markUpgraded(): void {
    if (!this.#upgraded) {
      this.#upgraded = true;
      this.#marker?.store();
    }
  }

  /** Why the sender of this `hello` is too old for a link, if it is. Both nodes may log it. */
  rejectionOf(hello: HelloMessage): string | undefined {
    if (!this.#upgraded || protocolOf(hello) === PROTOCOL) {
      return undefined;
    }
    return (
      `${hello.node} runs an older kvnode, which the other nodes no longer accept because their ` +
      `upgrade is complete; upgrade ${hello.node} to the version that they run`
    );
  }

  /** Records the `hello` of the node at this address. */
  met(address: string, hello: HelloMessage): void {
    const name = this.#known.get(address)?.node ?? hello.node;
    if (name !== hello.node) this.#formerNames.set(address, name);
    this.#known.set(address, hello);
    this.#metOld ||= this.isOld(address);
  }

  /** The name of the node that another one has replaced at this address, if any. */
  formerNameAt(address: string): string | undefined {
    return this.#formerNames.get(address);
  }

  /** By address, the names of those of these nodes that have connected. */
  namesOf(addresses: readonly string[]): Record<string, string> {
    const names = addresses.map((address) => [address, this.#known.get(address)?.node]);
    return Object.fromEntries(names.filter(([, name]) => name !== undefined));
  }

  /** The newest protocol that the node speaks. Undefined if it has never connected. */
  protocolOf(address: string): Protocol | undefined {
    const hello = this.#known.get(address);
    return hello && protocolOf(hello);
  }

  /** Whether the node is known to support batches and TTLs, from its `hello` or the marker. */
  isNew(address: string): boolean {
    return this.#upgraded || this.#known.get(address)?.instance.endsWith(BATCHES_MARK) === true;
  }

  /** Whether the node is known not to support them. */
  isOld(address: string): boolean {
    return this.#known.has(address) && !this.isNew(address);
  }

  /** Whether any node has ever been known not to support them. */
  get metOld(): boolean {
    return this.#metOld;
  }
}
