/**
 * A pool of keep-alive connections to other nodes' HTTP ports. The `Agent` of `node:http` can't
 * replace it: it would start a dial for each request that finds no idle connection, without a limit
 * on concurrent dials or a backoff.
 */

import type { Cancel } from "../clock.ts";
import type { TimeoutClock } from "../scheduling/long-work.ts";
import { systemClock } from "../scheduling/system-clock.ts";
import { DialBackoff, type DialError } from "./dial.ts";
import { type Exchange, HttpConnection, type HttpRequest } from "./http-connection.ts";

/** The most concurrent requests to one node. Further requests are queued. */
const CONNECTIONS_MAX = 128;
/** How long an idle connection stays reusable. Servers close theirs after ten seconds or more. */
const IDLE_MS_MAX = 4_000;
const IDLE_CHECK_INTERVAL_MS = 1_000;

/**
 * Wakes a queued request, with a free connection, with permission to open one, or with undefined if
 * the request can't get a connection.
 */
type Turn = (connection: HttpConnection | "open one" | undefined) => void;

class Peer {
  readonly idle: HttpConnection[] = [];
  readonly waiting = new Set<Turn>();
  readonly address: string;
  readonly backoff: DialBackoff;
  /** Connections that are open or being opened. */
  open = 0;

  constructor(address: string) {
    this.address = address;
    this.backoff = new DialBackoff(address);
  }

  get mayOpen(): boolean {
    return this.open < CONNECTIONS_MAX && this.backoff.free;
  }

  letNextOpen(): void {
    if (this.mayOpen) this.takeWaiting()?.("open one");
  }

  takeWaiting(): Turn | undefined {
    const [first] = this.waiting;
    if (first !== undefined) this.waiting.delete(first);
    return first;
  }

  nextTurn(timeoutMs: number, clock: TimeoutClock): Promise<Parameters<Turn>[0]> {
    return new Promise((resolve) => {
      const turn: Turn = (connection) => {
        cancelTimer();
        resolve(connection);
      };
      const cancelTimer = clock.after(timeoutMs, () => {
        this.waiting.delete(turn);
        resolve(undefined);
      });
      this.waiting.add(turn);
    });
  }
}

export class HttpPool {
  readonly #peers = new Map<string, Peer>();
  readonly #clock: TimeoutClock;
  #stopChecks: Cancel | undefined;

  constructor(clock: TimeoutClock = systemClock.longWork.sharedClock) {
    this.#clock = clock;
  }

  /** Sends a request at most once. The result is also `unsent` if no connection is free in time. */
  async exchange(address: string, request: HttpRequest, timeoutMs: number): Promise<Exchange> {
    this.#stopChecks ??= systemClock.every(IDLE_CHECK_INTERVAL_MS, () => this.#closeIdle());
    const peer = this.#peers.getOrInsertComputed(address, () => new Peer(address));
    const connection = this.#takeIdle(peer) ?? (await this.#nextFree(peer, timeoutMs));
    if (connection === undefined) {
      return { kind: "unsent" };
    }
    const exchange = await connection.exchange(request, timeoutMs, this.#clock);
    this.#release(peer, connection);
    return exchange;
  }

  /** Why connecting to that node failed, if the operator has to fix the cause. */
  refusalOf(address: string): DialError | undefined {
    return this.#peers.get(address)?.backoff.refusal;
  }

  close(): void {
    this.#stopChecks?.();
    for (const peer of this.#peers.values()) {
      for (const connection of peer.idle.splice(0)) {
        connection.close();
      }
    }
  }

  /** Takes the most recently used connection, so that surplus ones age and get closed. */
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
    const { backoff, waiting } = peer;
    if (backoff.fails && !backoff.free) {
      return undefined;
    }
    const turn = peer.mayOpen ? "open one" : await peer.nextTurn(timeoutMs, this.#clock);
    if (turn !== "open one") {
      return turn;
    }
    peer.open += 1;
    const socket = await backoff.dial(timeoutMs, this.#clock);
    if (socket === undefined) {
      peer.open -= 1;
      // The node is unreachable, so fail the queued requests immediately.
      while (waiting.size > 0) peer.takeWaiting()?.(undefined);
      return undefined;
    }
    peer.letNextOpen();
    // An idle connection must not keep the process alive. A pending request's timer does that.
    return new HttpConnection(socket.unref(), peer.address);
  }

  #release(peer: Peer, connection: HttpConnection): void {
    if (!connection.usable) {
      peer.open -= 1;
      peer.letNextOpen();
      return;
    }
    const next = peer.takeWaiting();
    if (next === undefined) {
      peer.idle.push(connection);
    } else {
      next(connection);
    }
  }

  #closeIdle(): void {
    const latestMs = performance.now() - IDLE_MS_MAX;
    for (const peer of this.#peers.values()) {
      // The list is sorted oldest first.
      while ((peer.idle[0]?.idleSinceMs ?? Number.POSITIVE_INFINITY) < latestMs) {
        peer.idle.shift()?.close();
        peer.open -= 1;
      }
    }
  }
}
