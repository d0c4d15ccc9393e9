/**
 * Wraps a network to inject faults on the links to an address. A stall silently holds all traffic
 * without losing it, like a frozen process. A narrow link stalls at its first large message. A cut
 * closes the links and notifies both ends.
 */

import type { Clock } from "#base/clock.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type {
  AcceptLink,
  CloseCause,
  ConnectEvents,
  Link,
  LinkEvents,
} from "#core/links/network.ts";
import { FrameEncoder } from "#server/transport/frames.ts";
import type { MemoryNetwork } from "../in-process/memory-network.ts";

const encoder = new FrameEncoder();

interface Way {
  stalled: boolean;
  /** A larger message stalls its link. */
  bytesMax: number;
  readonly stuck: Set<StallableEnd>;
  /** The deliveries held back at either end, in order. */
  readonly held: (() => unknown)[];
  /** The connecting ends of its links. */
  readonly links: Set<Link>;
  /** Both ends. */
  readonly ends: Set<Link>;
}

/** One end of a link; its own close is not held back by a stall. */
class StallableEnd implements Link, LinkEvents {
  readonly #way: Way;
  readonly #events: LinkEvents;
  inner: Link | undefined;
  /** Excludes the messages that a stall holds back. */
  receivedBytes = 0;
  #over = false;

  constructor(way: Way, events: LinkEvents) {
    this.#way = way;
    this.#events = events;
    way.ends.add(this);
  }

  send(message: PeerMessage): number {
    return this.#over ? 0 : (this.inner?.send(message) ?? 0);
  }

  close(reason: string): void {
    if (!this.#over) {
      this.#end(reason);
      this.inner?.close(reason);
    }
  }

  message(message: PeerMessage): void {
    const way = this.#way;
    if (way.bytesMax < Number.POSITIVE_INFINITY && encoder.encode(message).length > way.bytesMax) {
      way.stuck.add(this);
    }
    const receivedBytes = this.inner?.receivedBytes ?? 0;
    this.#pass(() => {
      this.receivedBytes = receivedBytes;
      this.#events.message(message);
    });
  }

  transferring(readBytes?: number): void {
    const isHeld = this.#way.stalled || this.#way.stuck.has(this);
    if (!this.#over && !isHeld) this.#events.transferring?.(readBytes);
  }

  closed(reason: string, cause?: CloseCause): void {
    this.#pass(() => this.#end(reason, cause));
  }

  opened(open: () => void): void {
    this.#pass(open);
  }

  #end(reason: string, cause?: CloseCause): void {
    this.#over = true;
    this.#way.links.delete(this);
    this.#way.ends.delete(this);
    this.#events.closed(reason, cause);
  }

  #pass(arrive: () => void): void {
    if (this.#over) {
      return;
    }
    if (this.#way.stalled || this.#way.stuck.has(this)) {
      this.#way.held.push(() => this.#over || arrive());
    } else {
      arrive();
    }
  }
}

export class StallableNetwork implements MemoryNetwork {
  readonly #inner: MemoryNetwork;
  readonly #clock: Clock;
  readonly #ways = new Map<string, Way>();

  constructor(inner: MemoryNetwork, clock: Clock) {
    this.#inner = inner;
    this.#clock = clock;
  }

  /** Holds all traffic to and from this address. */
  stall(address: string): void {
    this.#way(address).stalled = true;
  }

  /** Blocks messages above `bytesMax` to and from this address. */
  narrow(address: string, bytesMax: number): void {
    this.#way(address).bytesMax = bytesMax;
  }

  /** Delivers the held traffic in order, and stops stalling. */
  resume(address: string): void {
    const way = this.#way(address);
    this.#clock.endOfTurn(() => {
      way.stalled = false;
      way.bytesMax = Number.POSITIVE_INFINITY;
      way.stuck.clear();
      for (const arrive of way.held.splice(0)) {
        arrive();
      }
    });
  }

  /** Ends a stall by closing its links, so that what it has held never arrives. */
  dropHeld(address: string): void {
    const way = this.#way(address);
    for (const end of [...way.ends]) end.close("cut by the test");
    this.resume(address);
  }

  /** Closes every link to this address. */
  cut(address: string): void {
    for (const link of this.#way(address).links) {
      link.close("cut by the test");
    }
  }

  listen(address: string, accept: AcceptLink): () => void {
    const way = this.#way(address);
    return this.#inner.listen(address, (inner) => {
      const events: LinkEvents = {
        message: (message) => owner.message(message),
        transferring: (readBytes) => owner.transferring?.(readBytes),
        closed: (reason) => owner.closed(reason),
      };
      const end = new StallableEnd(way, events);
      end.inner = inner;
      const owner = accept(end);
      return end;
    });
  }

  connect(address: string, events: ConnectEvents): Link {
    const way = this.#way(address);
    const end = new StallableEnd(way, events);
    way.links.add(end);
    end.inner = this.#inner.connect(address, {
      message: (message) => end.message(message),
      transferring: (readBytes) => end.transferring(readBytes),
      closed: (reason, cause) => end.closed(reason, cause),
      advanced: () => way.stalled || events.advanced?.(),
      opened: () => end.opened(() => events.opened(end)),
    });
    return end;
  }

  #way(address: string): Way {
    let way = this.#ways.get(address);
    if (way === undefined) {
      const bytesMax = Number.POSITIVE_INFINITY;
      way = {
        stalled: false,
        bytesMax,
        stuck: new Set(),
        held: [],
        links: new Set(),
        ends: new Set(),
      };
      this.#ways.set(address, way);
    }
    return way;
  }
}
