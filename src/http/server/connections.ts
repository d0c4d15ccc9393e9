/**
 * Bounds on connections. What there is to know of the runtime's server, which has no hook for a
 * connection that opens:
 *
 * - One connection has one request under way at most: it is cut off when it sends the next one
 *   before the answer to the last has come (unless that is there at once). So the requests under
 *   way, which are counted exactly, are the connections that are in use.
 * - A connection that has not sent a whole head is closed after about 12 seconds, whether it goes
 *   on sending or not. Until then nothing can be done about it.
 * - Idle connections can be closed, all of them at once.
 *
 * So: a request above the bound is refused; with more connections open than that, idle ones are
 * closed; and links of other nodes are neither counted nor refused for it, and have a bound of
 * their own.
 */

import type { Server } from "bun";
import { type KvError, refusal } from "../../base/errors.ts";
import type { Listeners } from "../../base/listeners.ts";
import type { Logger } from "../../base/log.ts";
import { errorAnswer } from "../response/answers.ts";
import { countOpenFiles, openFilesMax } from "./open-files.ts";

/** What bounds connections, and what came of it so far; for the metrics. */
export interface ConnectionCounts {
  /** About how many clients are connected; undefined where the system does not say. */
  readonly open: number | undefined;
  readonly openMax: number;
  /** Requests that are being received or answered. */
  readonly underWay: number;
  /** Other nodes that are connected to this one. */
  readonly links: number;
  /** Connections that were closed because they were idle and there were too many. */
  readonly closed: number;
  /** Requests that were refused because too many were under way. */
  readonly refused: number;
}

/** The servers of the port: more than one for a while after a certificate was replaced. */
type Watched = Pick<Listeners<Server<unknown>>, "all" | "newest">;

/** More nodes than a group can have, each of them connected twice. */
export const LINKS_MAX = 64;

const POLL_INTERVAL_MS = 250;
const WARN_EVERY_MS = 10_000;
/** Files that clients may not take: links to and from other nodes, the storage's, the log. */
const OTHER_FILES = 256;

/** Calls of monitoring, which are always answered: they cost next to nothing. */
const ALWAYS_ANSWERED = /^\w+:\/\/[^/]+\/(?:health|ready|metrics)(?:\?|$)/;

/** One node's bounds on connections. */
export class Connections {
  readonly #openMax: number;
  readonly #logger: Logger;
  #servers: Watched | undefined;
  /** The runtime knows the connection only of requests that it has made itself. */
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

  /** Begins to look after a server, until `stop`. */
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

  /** Whether other requests are under way than that of the one who asks. */
  get busy(): boolean {
    return this.#underWay() > 1;
  }

  /** This request may be silent for as long as it likes. */
  disableTimeout(request: Request): void {
    this.#servers?.newest.timeout(this.#originals.get(request) ?? request, 0);
  }

  /** The same request with another URL, still known by its connection. */
  withUrl(request: Request, url: string): Request {
    const copy = new Request(url, request);
    this.#originals.set(copy, request);
    return copy;
  }

  /** The IP address that a request comes from. */
  addressOf(request: Request): string {
    return this.#farEndOf(request)?.address.replace(/^::ffff:(?=\d+\.)/, "") ?? "unknown";
  }

  /** Tells the request's connection from all others that are open. */
  nameOf(request: Request): string {
    const end = this.#farEndOf(request);
    return `${end?.address} ${end?.port}`;
  }

  /** The refusal of a client's request, or undefined where it may go on. */
  refuseRequest(request: Request): Response | undefined {
    const underWay = this.#underWay();
    if (underWay <= this.#openMax || ALWAYS_ANSWERED.test(request.url)) return undefined;
    this.#refused += 1;
    return closing(
      refusal(
        "overloaded",
        "Too many requests are under way; try again soon, or set MAX_CONNECTIONS higher.",
        { maxConnections: this.#openMax },
      ),
    );
  }

  /** The refusal of another node's link, or undefined where there is room for it. */
  refuseLink(): Response | undefined {
    if (this.#links() < LINKS_MAX) return undefined;
    this.#refused += 1;
    return closing(
      refusal(
        "overloaded",
        `More than ${LINKS_MAX} nodes are connected; check who takes this one for theirs.`,
      ),
    );
  }

  counts(): ConnectionCounts {
    return {
      open: this.#open,
      openMax: this.#openMax,
      underWay: this.#underWay(),
      links: this.#links(),
      closed: this.#closed,
      refused: this.#refused,
    };
  }

  #farEndOf(request: Request) {
    return this.#servers?.newest.requestIP(this.#originals.get(request) ?? request);
  }

  #underWay(): number {
    const servers = this.#servers;
    if (servers?.all.size === 1) return servers.newest.pendingRequests;
    return this.#sum((server) => server.pendingRequests);
  }

  #links(): number {
    return this.#sum((server) => server.pendingWebSockets);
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

/** Closes the connection as well, since there are too many. */
function closing(error: KvError): Response {
  const answer = errorAnswer(error);
  answer.headers.set("connection", "close");
  return answer;
}
