/**
 * Limits connections. The runtime's server has no hook for new connections, so the design relies on
 * these properties:
 *
 * - A connection has at most one request in progress. It is closed if it sends another before the
 *   response is ready, unless that response is immediate. The exact count of pending requests is
 *   therefore the number of active connections.
 * - A connection that has not sent complete headers is closed after about 12 seconds, even if it
 *   keeps sending. It can't be closed earlier.
 * - Idle connections can be closed, but only all at once.
 *
 * Requests above the limit are rejected, and idle connections are closed when too many are open.
 * Replication links are exempt and have their own limit.
 */

import { readFileSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import type { Server } from "bun";
import { type KvError, refusal } from "../base/errors.ts";
import type { Listeners } from "../base/listeners.ts";
import type { Logger } from "../base/log.ts";
import { hostAndPort, withoutMapping } from "../base/loopback.ts";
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

/** The port's servers. There are several for a while after a certificate is replaced. */
type Watched = Pick<Listeners<Server<unknown>>, "all" | "newest">;

/** Enough for two connections from every member of the largest group. */
const LINKS_MAX = 64;

/** The runtime checks timeouts every 4 seconds, so this means 8 to 12. */
const UNREAD_SECONDS_MAX = 10;
const POLL_INTERVAL_MS = 250;
const WARN_EVERY_MS = 10_000;
/** File descriptors reserved for links between nodes, storage and the log. */
const OTHER_FILES = 256;

/** Monitoring endpoints are cheap, so they are always served. */
const ALWAYS_ANSWERED = /^\w+:\/\/[^/]+\/(?:health|ready|metrics)(?:\?|$)/;

export class Connections {
  /** Counts the call links. They are open connections, and must not crowd out replication links. */
  callLinks: () => number = () => 0;
  readonly #openMax: number;
  readonly #logger: Logger;
  #servers: Watched | undefined;
  /** The runtime can find the connection only for the Request objects that it created. */
  readonly #originals = new WeakMap<Request, Request>();
  #filesAtStart = 0;
  #open: number | undefined;
  #closed = 0;
  #refused = 0;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: { connectionsMax: number; logger: Logger }) {
    const files = openFilesMax() ?? Number.POSITIVE_INFINITY;
    const left = Math.max(files - OTHER_FILES, Math.ceil(files / 2));
    this.#openMax = Math.min(options.connectionsMax, left);
    this.#logger = options.logger;
  }

  /** Monitors the servers until `stop` is called. */
  watch(servers: Watched): void {
    this.#servers = servers;
    void countOpenFiles().then((files) => {
      this.#filesAtStart = files ?? 0;
    });
    this.#timer = setInterval(() => void this.#poll(), POLL_INTERVAL_MS);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Whether any request is in progress besides the caller's and this many that only wait. */
  isBusy(waiting: number): boolean {
    return this.underWay() > 1 + waiting;
  }

  /** False once the response has been handed to the OS in full, or the client has disconnected. */
  isUnderWay(request: Request): boolean {
    return Boolean(this.#farEndOf(request));
  }

  /** Disables the idle timeout for this request. */
  disableTimeout(request: Request): void {
    this.#servers?.newest.timeout(this.#originals.get(request) ?? request, 0);
  }

  /** Closes the request's connection once nothing could be sent on it for a short time. */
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
    const underWay = this.underWay();
    if (underWay <= this.#openMax || ALWAYS_ANSWERED.test(request.url)) return undefined;
    this.#refused += 1;
    return closing(
      refusal(
        "overloaded",
        "Too many requests are in progress; try again soon, or raise MAX_CONNECTIONS.",
        { maxConnections: this.#openMax },
      ),
    );
  }

  /** Returns an error response if too many links are open, or else undefined. */
  refuseLink(): Response | undefined {
    if (this.#links() < LINKS_MAX) return undefined;
    this.#refused += 1;
    return closing(
      refusal(
        "overloaded",
        `More than ${LINKS_MAX} nodes are connected; check which nodes are configured with ` +
          "this node's address.",
      ),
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

  #farEndOf(request: Request) {
    return this.#servers?.newest.requestIP(this.#originals.get(request) ?? request);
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
    this.#open = Math.max(0, files - this.#filesAtStart - this.#links());
    if (this.#open <= this.#openMax) return;
    const closed = this.#sum((server) => server.closeIdleConnections());
    this.#closed += closed;
    this.#warn(this.#open, closed);
  }

  #warn(open: number, closed: number): void {
    const nowMs = performance.now();
    if (nowMs - this.#warnedAtMs < WARN_EVERY_MS) return;
    this.#warnedAtMs = nowMs;
    this.#logger.warn("connections.crowded", { open, maxConnections: this.#openMax, closed });
  }
}

/** Responds with the error and closes the connection to free a slot. */
function closing(error: KvError): Response {
  const answer = errorAnswer(error);
  answer.headers.set("connection", "close");
  return answer;
}

/** The runtime's server does not count its connections. Undefined if the OS does not either. */
async function countOpenFiles(): Promise<number | undefined> {
  try {
    // Since Linux 6.2, the directory's size is its number of entries, which avoids listing it.
    const { size } = await stat("/proc/self/fd");
    if (size > 0) return size;
  } catch {
    // Not Linux.
  }
  try {
    return (await readdir("/dev/fd")).length;
  } catch (error) {
    // Listing a directory needs a file descriptor, and none is left.
    return (error as { code?: string }).code === "EMFILE" ? Number.POSITIVE_INFINITY : undefined;
  }
}

/** Returns the limit on open files. Undefined if the OS does not report it. */
function openFilesMax(): number | undefined {
  try {
    const limits = readFileSync("/proc/self/limits", "utf8");
    const max = Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1]);
    return Number.isSafeInteger(max) ? max : undefined;
  } catch {
    return undefined;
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
