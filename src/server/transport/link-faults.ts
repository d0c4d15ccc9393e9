/**
 * Injects faults that cut or delay the links to other nodes. They act below the link layer, like a
 * real network: data sent in a cut direction, including the end of a connection, is queued in order
 * and delivered once the fault is removed, and neither side is notified. As with a socket buffer,
 * the queue is limited, and the connection closes if it overflows. No new connection can be opened
 * while either direction is cut.
 */
import type { Cancel } from "#base/clock.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { LinkFaultRule, LinkRule } from "../contracts/link-rules.ts";
import { FRAME_BYTES_MAX, type Socket } from "./socket.ts";

const NO_FAULT: LinkFaultRule = { cut: false, delayMs: 0 };

class Direction {
  rule = NO_FAULT;
  /** The sockets that have queued data. */
  readonly waiting = new Set<FaultySocket>();

  follow(rule: LinkFaultRule): void {
    this.rule = rule;
    for (const socket of [...this.waiting]) socket.flush();
  }
}

/** Both directions between this node and another. */
class Route {
  readonly outbound = new Direction();
  /**
   * The direction from the other node to this node. Only the responses to this node's HTTP requests
   * pass through it. On a link (a lasting connection between nodes), the other node applies the
   * faults itself as it sends.
   */
  readonly back = new Direction();
  /** The callers that are waiting to open a connection. */
  readonly dialing = new Set<() => void>();

  get closed(): boolean {
    return this.outbound.rule.cut || this.back.rule.cut;
  }
}

export class LinkFaults {
  readonly #routes = new Map<number, Route>();

  set(rules: readonly LinkRule[]): void {
    for (const { port } of rules) this.#routeTo(port);
    for (const [port, route] of this.#routes) {
      const rule = rules.find((one) => one.port === port);
      route.outbound.follow(rule ?? NO_FAULT);
      route.back.follow(rule?.back ?? NO_FAULT);
      if (route.closed) continue;
      for (const dial of route.dialing) dial();
      route.dialing.clear();
    }
  }

  isCut(address: string): boolean {
    return this.#routeTo(address).closed;
  }

  /** Resolves when a connection to this address can be opened. Never resolves after an abort. */
  canDial(address: string, signal: AbortSignal): Promise<void> {
    const { closed, dialing } = this.#routeTo(address);
    if (!closed) return Promise.resolve();
    return new Promise((resolve) => {
      dialing.add(resolve);
      signal.addEventListener("abort", () => dialing.delete(resolve), { once: true });
    });
  }

  /** Wraps a socket that sends to the node at this address. */
  around(socket: Socket, address: string): Socket {
    return new FaultySocket(socket, this.#routeTo(address).outbound);
  }

  /** Wraps a socket that another node has opened. Faults apply once `leadsTo` names that node. */
  aroundAccepted(accepted: Socket): { socket: Socket; leadsTo(address: string): void } {
    const socket = new FaultySocket(accepted, new Direction());
    return { socket, leadsTo: (address) => socket.join(this.#routeTo(address).outbound) };
  }

  /** Wraps a local socket that delivers data from the node at this address. */
  aroundBack(socket: Socket, address: string): Socket {
    return new FaultySocket(socket, this.#routeTo(address).back);
  }

  /** All nodes run on this machine, so the port identifies a node. */
  #routeTo(node: string | number): Route {
    const port = typeof node === "number" ? node : Number(new URL(node).port);
    return this.#routes.getOrInsertComputed(port, () => new Route());
  }
}

/** A queued item: a frame, or the end of the connection. */
interface Packet {
  readonly bytes: number;
  readonly sentMs: number;
  leave(): void;
}

class FaultySocket implements Socket {
  readonly #socket: Socket;
  #direction: Direction;
  #packets: Packet[] = [];
  #bytes = 0;
  #cancelTimer: Cancel | undefined;

  constructor(socket: Socket, direction: Direction) {
    this.#socket = socket;
    this.#direction = direction;
  }

  /** Follows another direction's rule from now on. Nothing may be queued. */
  join(direction: Direction): void {
    this.#direction = direction;
  }

  get readyState(): number {
    return this.#socket.readyState;
  }

  send(frame: Uint8Array<ArrayBuffer>): void {
    const copy = new Uint8Array(frame);
    this.#put(copy.length, () => this.#socket.send(copy));
    if (this.#bytes <= FRAME_BYTES_MAX) return;
    this.#forget();
    this.#socket.terminate();
  }

  close(code: number, reason: string): void {
    this.#put(0, () => this.#socket.close(code, reason));
  }

  terminate(resets?: boolean): void {
    // Data held by a cut is dropped; data that is only delayed is still delivered.
    if (this.#direction.rule.cut) this.#forget();
    this.#put(0, () => this.#socket.terminate(resets));
  }

  /** Sends the queued items whose delay has passed, unless the link is cut. */
  flush(): void {
    this.#cancelTimer?.();
    const { cut, delayMs } = this.#direction.rule;
    const nowMs = performance.now();
    let next = this.#packets[0];
    while (next !== undefined && !cut && next.sentMs + delayMs <= nowMs) {
      this.#packets.shift();
      this.#bytes -= next.bytes;
      next.leave();
      next = this.#packets[0];
    }
    if (next === undefined) {
      this.#direction.waiting.delete(this);
    } else if (!cut) {
      this.#cancelTimer = systemClock.after(next.sentMs + delayMs - nowMs, () => this.flush());
    }
  }

  #put(bytes: number, leave: () => void): void {
    const { cut, delayMs } = this.#direction.rule;
    if (this.#packets.length === 0 && !cut && delayMs === 0) {
      leave();
      return;
    }
    this.#packets.push({ bytes, leave, sentMs: performance.now() });
    this.#bytes += bytes;
    this.#direction.waiting.add(this);
    if (this.#packets.length === 1) this.flush();
  }

  #forget(): void {
    this.#cancelTimer?.();
    this.#packets = [];
    this.#bytes = 0;
    this.#direction.waiting.delete(this);
  }
}
