/**
 * Ways to other nodes that are cut or slow on purpose. It is done below the links, as a network
 * does it: what is sent over a cut way waits in order and leaves when it is whole again, the end of
 * a connection too, and nobody is told. What waits is bounded as in a socket: beyond that the
 * connection ends. Over a way that is cut in either direction no new connection comes about.
 */
import type { LinkRule, WayFault } from "../api/link-rules.ts";
import { FRAME_BYTES_MAX, type Socket } from "./socket.ts";

const NO_FAULT: WayFault = { cut: false, delayMs: 0 };

/** One direction. */
class Direction {
  rule = NO_FAULT;
  /** Sockets in which something waits. */
  readonly waiting = new Set<FaultySocket>();

  follow(rule: WayFault): void {
    this.rule = rule;
    for (const socket of [...this.waiting]) socket.flush();
  }
}

/** Both directions between this node and another one. */
class Route {
  readonly outbound = new Direction();
  /** Only of calls over HTTP: on a link the other node holds back what it sends. */
  readonly back = new Direction();
  /** Wait to open a connection. */
  readonly dialling = new Set<() => void>();

  get closed(): boolean {
    return this.outbound.rule.cut || this.back.rule.cut;
  }
}

export class LinkFaults {
  readonly #routes = new Map<number, Route>();

  /** These rules hold from now on, and no others. */
  set(rules: readonly LinkRule[]): void {
    for (const { port } of rules) this.#routeTo(port);
    for (const [port, route] of this.#routes) {
      const rule = rules.find((one) => one.port === port);
      route.outbound.follow(rule ?? NO_FAULT);
      route.back.follow(rule?.back ?? NO_FAULT);
      if (route.closed) continue;
      for (const dial of route.dialling) dial();
      route.dialling.clear();
    }
  }

  /** Resolves when a connection to this address can come about; never, once it is given up. */
  canDial(address: string, signal: AbortSignal): Promise<void> {
    const { closed, dialling } = this.#routeTo(address);
    if (!closed) return Promise.resolve();
    return new Promise((resolve) => {
      dialling.add(resolve);
      signal.addEventListener("abort", () => dialling.delete(resolve), { once: true });
    });
  }

  /** A socket to the node at this address. */
  around(socket: Socket, address: string): Socket {
    return new FaultySocket(socket, this.#routeTo(address).outbound);
  }

  /** A socket of this node, for what comes from the node at this address. */
  aroundBack(socket: Socket, address: string): Socket {
    return new FaultySocket(socket, this.#routeTo(address).back);
  }

  /** All nodes are on this machine, so the port says who it is. */
  #routeTo(node: string | number): Route {
    const port = typeof node === "number" ? node : Number(new URL(node).port);
    const route = this.#routes.get(port) ?? new Route();
    this.#routes.set(port, route);
    return route;
  }
}

/** Something on its way: a frame, or the end of the connection. */
interface Packet {
  readonly bytes: number;
  readonly sentMs: number;
  leave(): void;
}

class FaultySocket implements Socket {
  readonly #socket: Socket;
  readonly #direction: Direction;
  #packets: Packet[] = [];
  #bytes = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(socket: Socket, direction: Direction) {
    this.#socket = socket;
    this.#direction = direction;
  }

  get readyState(): number {
    return this.#socket.readyState;
  }

  send(frame: Uint8Array<ArrayBuffer>): void {
    this.#put(frame.length, () => this.#socket.send(frame));
    if (this.#bytes <= FRAME_BYTES_MAX) return;
    this.#forget();
    this.#socket.terminate();
  }

  close(code: number, reason: string): void {
    this.#put(0, () => this.#socket.close(code, reason));
  }

  terminate(): void {
    // Nobody waits for what a cut holds back; what is only slow still arrives.
    if (this.#direction.rule.cut) this.#forget();
    this.#put(0, () => this.#socket.terminate());
  }

  /** Lets go what may leave by now. */
  flush(): void {
    clearTimeout(this.#timer);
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
      this.#timer = setTimeout(() => this.flush(), next.sentMs + delayMs - nowMs);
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
    clearTimeout(this.#timer);
    this.#packets = [];
    this.#bytes = 0;
    this.#direction.waiting.delete(this);
  }
}
