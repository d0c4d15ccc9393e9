/** Connections to other nodes' HTTP ports that are kept for the next request. */
import { type DialError, Way } from "./dial.ts";
import { type Exchange, HttpConnection } from "./http-connection.ts";

/** Most requests under way to one node; the others wait for their turn. */
const CONNECTIONS_MAX = 128;
/**
 * How long an idle connection can be used again; servers close theirs after ten seconds or more.
 */
const IDLE_MS_MAX = 4_000;
const LOOK_EVERY_MS = 1_000;
const CONNECT_TIMEOUT_MS = 1_000;

/** Called when a turn comes; with undefined where none comes in time. */
type Turn = (connection: HttpConnection | "open one" | undefined) => void;

class Peer {
  readonly idle: HttpConnection[] = [];
  readonly waiting = new Set<Turn>();
  readonly way: Way;
  /** Connections that are open or being opened. */
  open = 0;

  constructor(address: string) {
    this.way = new Way(address);
  }

  get mayOpen(): boolean {
    return this.open < CONNECTIONS_MAX && this.way.free;
  }
}

export class HttpPool {
  readonly #peers = new Map<string, Peer>();
  readonly #timer = setInterval(() => this.#closeIdle(), LOOK_EVERY_MS);

  constructor() {
    this.#timer.unref();
  }

  /** Sends one request, never twice; `unsent` also where no connection was free in time. */
  async exchange(address: string, request: Uint8Array, timeoutMs: number): Promise<Exchange> {
    const peer = this.#peerOf(address);
    const connection = this.#takeIdle(peer) ?? (await this.#nextFree(peer, timeoutMs));
    if (connection === undefined) {
      return { kind: "unsent" };
    }
    const exchange = await connection.exchange(request, timeoutMs);
    this.#giveBack(peer, connection);
    return exchange;
  }

  /** Why no connection to that node came about, where a person has to mend that. */
  refusalOf(address: string): DialError | undefined {
    return this.#peers.get(address)?.way.refusal;
  }

  /** Ends the pool and closes its idle connections. */
  close(): void {
    clearInterval(this.#timer);
    for (const peer of this.#peers.values()) {
      for (const connection of peer.idle.splice(0)) {
        connection.close();
      }
    }
  }

  #peerOf(address: string): Peer {
    let peer = this.#peers.get(address);
    if (peer === undefined) {
      peer = new Peer(address);
      this.#peers.set(address, peer);
    }
    return peer;
  }

  /** The connection that was used last, so that surplus ones grow old and are closed. */
  #takeIdle(peer: Peer): HttpConnection | undefined {
    for (let connection = peer.idle.pop(); connection; connection = peer.idle.pop()) {
      if (connection.usable && performance.now() - connection.idleSinceMs < IDLE_MS_MAX) {
        return connection;
      }
      connection.close();
      peer.open -= 1;
    }
    return undefined;
  }

  async #nextFree(peer: Peer, timeoutMs: number): Promise<HttpConnection | undefined> {
    const { way, waiting } = peer;
    if (way.fails && !way.free) {
      return undefined;
    }
    const turn = peer.mayOpen ? "open one" : await nextTurn(peer, timeoutMs);
    if (turn !== "open one") {
      return turn;
    }
    peer.open += 1;
    const socket = await way.dial(Math.min(CONNECT_TIMEOUT_MS, timeoutMs));
    if (socket === undefined) {
      peer.open -= 1;
      // Those who wait are told at once that the node can't be reached now.
      for (let next = takeFirst(waiting); next; next = takeFirst(waiting)) {
        next(undefined);
      }
      return undefined;
    }
    if (peer.mayOpen) {
      takeFirst(waiting)?.("open one");
    }
    // A request under way has its timer; an idle connection must not keep the process alive.
    return new HttpConnection(socket.unref());
  }

  #giveBack(peer: Peer, connection: HttpConnection): void {
    if (!connection.usable) {
      this.#gone(peer);
      return;
    }
    const next = takeFirst(peer.waiting);
    if (next === undefined) {
      peer.idle.push(connection);
    } else {
      next(connection);
    }
  }

  #gone(peer: Peer): void {
    peer.open -= 1;
    if (peer.mayOpen) {
      takeFirst(peer.waiting)?.("open one");
    }
  }

  #closeIdle(): void {
    const latestMs = performance.now() - IDLE_MS_MAX;
    for (const peer of this.#peers.values()) {
      // The list begins with the oldest.
      while ((peer.idle[0]?.idleSinceMs ?? Number.POSITIVE_INFINITY) < latestMs) {
        peer.idle.shift()?.close();
        peer.open -= 1;
      }
    }
  }
}

function nextTurn(peer: Peer, timeoutMs: number): Promise<Parameters<Turn>[0]> {
  return new Promise((resolve) => {
    const turn: Turn = (connection) => {
      clearTimeout(timer);
      resolve(connection);
    };
    const timer = setTimeout(() => {
      peer.waiting.delete(turn);
      resolve(undefined);
    }, timeoutMs);
    peer.waiting.add(turn);
  });
}

function takeFirst<T>(set: Set<T>): T | undefined {
  for (const first of set) {
    set.delete(first);
    return first;
  }
  return undefined;
}
