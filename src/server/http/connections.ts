/**
 * Limits connections. The runtime's server has no hook for new connections, so the design relies on
 * these properties:
 *
 * - A connection has at most one request in progress, and pipelined ones wait in the runtime. The
 *   exact count of pending requests is therefore the number of active connections.
 * - A connection that has not sent complete headers is closed after the idle timeout, even if it
 *   keeps sending. Only reserved-files.ts can close it earlier.
 * - Idle connections can be closed, but only all at once.
 *
 * Requests above the limit are rejected, and idle connections are closed when too many are open.
 * Replication links are exempt and have their own limit.
 */

import type { Server } from "bun";
import { delay } from "#base/clock.ts";
import { hostAndPort, withoutMapping } from "#base/endpoints/loopback.ts";
import { refusal } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import type { Listeners } from "#base/net/listeners.ts";
import {
  CLIENT_FILES,
  countOpenFiles,
  FILES_MAX,
  FIRST_RESERVED,
  holdSpareFiles,
} from "#base/net/open-files.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { named } from "#base/text/terms.ts";
import { ReservedFiles } from "./reserved-files.ts";
import { errorAnswer } from "./response/answers.ts";

export interface ConnectionCounts {
  /** The approximate number of client connections. Undefined if the OS does not report it. */
  readonly open: number | undefined;
  readonly openMax: number;
  /** Requests that are being received or answered. */
  readonly underWay: number;
  /** Other nodes that are connected to this one. */
  readonly links: number;
  /** Idle connections that were closed because the limit was exceeded. */
  readonly closed: number;
  /** Requests that were rejected because too many were in progress. */
  readonly refused: number;
}

/** The port's servers. There are several in protected mode, and after a certificate's renewal. */
type Watched = Pick<Listeners<Server<unknown>>, "all" | "newest" | "port">;

/** Enough for two connections from every member of the largest group. */
const LINKS_MAX = 64;

/**
 * The idle timeout for a client that does not read. The runtime checks timeouts every 4 seconds, so
 * the real timeout is 8 to 12 seconds.
 */
const UNREAD_SECONDS_MAX = 10;
const POLL_INTERVAL_MS = 250;
/**
 * How often silent connections are closed while file descriptors are scarce. A new connection has
 * this long to send its request.
 */
const SWEEP_INTERVAL_MS = 100;
/** Above this number of open files, more than half of the reserved file descriptors are in use. */
const SHORT_ABOVE = (FIRST_RESERVED + FILES_MAX) / 2;

/** Monitoring endpoints are cheap, so they are always served. */
const ALWAYS_ANSWERED = /^\w+:\/\/[^/]+\/(?:(?:health|ready|metrics)(?:\?|$)|status\?data=false$)/;

export class Connections {
  /**
   * Returns the number of links that carry forwarded requests. These links count as ordinary open
   * connections, so that they do not use up the limit for replication links.
   */
  callLinks: () => number = () => 0;
  /** Counts the Redis connections, which use the same file descriptors. */
  redisClients: () => number = () => 0;
  connectionsMax: number;
  readonly #logger: Logger;
  readonly #reserved = new ReservedFiles();
  readonly #clock = new Owner(systemClock);
  #isSweeping = false;
  #files = 0;
  #servers: Watched | undefined;
  /**
   * Maps a copied request to its original. The runtime can find the connection only for the Request
   * objects that it created.
   */
  readonly #originals = new WeakMap<Request, Request>();
  #filesAtStart = 0;
  #open: number | undefined;
  #closed = 0;
  #refused = 0;

  constructor(options: { connectionsMax: number; logger: Logger }) {
    this.connectionsMax = options.connectionsMax;
    this.#logger = options.logger;
  }

  get #openMax(): number {
    return Math.min(this.connectionsMax, CLIENT_FILES - this.redisClients());
  }

  /** Whether at most half of the allowed requests are in progress. */
  get hasAmpleRoom(): boolean {
    return 2 * this.underWay() <= this.#openMax;
  }

  /** Monitors the servers until `stop` is called. */
  watch(servers: Watched): void {
    this.#servers = servers;
    holdSpareFiles();
    void countOpenFiles().then((files) => {
      this.#filesAtStart = files ?? 0;
    });
    this.#clock.scheduler.checks.every(this.#clock, POLL_INTERVAL_MS, () => void this.#poll());
  }

  stop(): void {
    this.#clock.end();
  }

  /** False once the response has been handed to the OS in full, or the client has disconnected. */
  isUnderWay(request: Request): boolean {
    return Boolean(this.#farEndOf(request));
  }

  /** Disables the idle timeout for this request. */
  disableTimeout(request: Request): void {
    this.#spare(request);
    this.#servers?.newest.timeout(this.#originals.get(request) ?? request, 0);
  }

  /** Shortens the idle timeout, so that the connection closes soon if the client stops reading. */
  shortenTimeout(request: Request): void {
    this.#servers?.newest.timeout(this.#originals.get(request) ?? request, UNREAD_SECONDS_MAX);
  }

  /** Copies the request with another URL, keeping its association with the connection. */
  withUrl(request: Request, url: string): Request {
    const copy = new Request(url, request);
    this.#originals.set(copy, request);
    return copy;
  }

  addressOf(request: Request): string {
    return withoutMapping(this.#farEndOf(request)?.address ?? "unknown");
  }

  /** Returns the client's IP address and port. */
  endpointOf(request: Request): string {
    const end = this.#farEndOf(request);
    return end ? hostAndPort(end.address, end.port) : "unknown";
  }

  /** Returns an ID for the request's connection that is unique among open connections. */
  nameOf(request: Request): string {
    const end = this.#farEndOf(request);
    return `${end?.address} ${end?.port}`;
  }

  /** Returns an error response if too many requests are in progress, or else undefined. */
  refuseRequest(request: Request): Response | undefined {
    if (this.#files > CLIENT_FILES) this.#spare(request);
    const underWay = this.underWay();
    if (underWay <= this.#openMax || ALWAYS_ANSWERED.test(request.url)) return undefined;
    return this.#refuse(
      `Too many requests are in progress; try again soon, or raise ${named("MAX_CONNECTIONS")}.`,
      { maxConnections: this.#openMax },
    );
  }

  /** Returns an error response if too many links are open, or else undefined. */
  refuseLink(request: Request): Response | undefined {
    this.#spare(request);
    if (this.#links() < LINKS_MAX) return undefined;
    return this.#refuse(
      `More than ${LINKS_MAX} nodes are connected; check which nodes are configured with ` +
        "this node's address.",
    );
  }

  counts(): ConnectionCounts {
    return {
      open: this.#open,
      openMax: this.#openMax,
      underWay: this.underWay(),
      links: this.#links(),
      closed: this.#closed,
      refused: this.#refused,
    };
  }

  /** Returns an `overloaded` response that also closes the connection, to make room for another. */
  #refuse(message: string, details?: Record<string, unknown>): Response {
    this.#refused += 1;
    const answer = errorAnswer(refusal("overloaded", message, details));
    answer.headers.set("connection", "close");
    return answer;
  }

  #farEndOf(request: Request) {
    return this.#servers?.newest.requestIP(this.#originals.get(request) ?? request);
  }

  #spare(request: Request): void {
    this.#reserved.spare(this.#farEndOf(request)?.port ?? 0);
  }

  underWay(): number {
    const servers = this.#servers;
    if (servers?.all.size === 1) return servers.newest.pendingRequests;
    return this.#sum((server) => server.pendingRequests);
  }

  #links(): number {
    return Math.max(0, this.#sum((server) => server.pendingWebSockets) - this.callLinks());
  }

  #sum(count: (server: Server<unknown>) => number): number {
    let sum = 0;
    for (const server of this.#servers?.all ?? []) sum += count(server);
    return sum;
  }

  async #poll(): Promise<void> {
    const files = await countOpenFiles();
    if (files === undefined) return;
    holdSpareFiles();
    this.#files = files;
    this.#open = Math.max(0, files - this.#filesAtStart - this.#links());
    const open = this.#open - this.redisClients();
    if (files > SHORT_ABOVE && !this.#isSweeping) void this.#freeReserve();
    if (open <= this.#openMax) return;
    const closed = this.#sum((server) => server.closeIdleConnections());
    this.#closed += closed;
    this.#logger.warn("connections.crowded", { open, maxConnections: this.#openMax, closed });
  }

  async #freeReserve(): Promise<void> {
    this.#isSweeping = true;
    while (((await countOpenFiles()) ?? 0) > SHORT_ABOVE) {
      this.#closed += this.#reserved.sweep(this.#servers?.port ?? 0);
      await delay(this.#clock, SWEEP_INTERVAL_MS);
    }
    this.#isSweeping = false;
  }
}

/** Like `request.signal`, but its reason is a KvError, so that it is not logged as a bug. */
export function clientGone({ signal }: Request): AbortSignal {
  const gone = new AbortController();
  const abort = () => gone.abort(refusal("stopping", "The client has disconnected."));
  if (signal.aborted) abort();
  else signal.addEventListener("abort", abort);
  return gone.signal;
}
