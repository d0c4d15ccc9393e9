/** Records slow HTTP requests in the slow log, and keeps the list of open watches. */

import { attempt } from "#base/attempt.ts";
import { type SlowLog, timedKeys } from "#core/contracts/requests/slow-log.ts";
import type { Timing } from "#core/contracts/requests/timing.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { Excerpt, OpenWatch } from "../contracts/activity.ts";
import { tokenOf } from "./access/caller.ts";
import type { Connections } from "./connections.ts";
import { KEY_ROUTES } from "./metrics/requests.ts";
import { RequestOrigin } from "./request/origin.ts";
import { keyOfPath } from "./request/path.ts";
import { databaseIn } from "./request/query.ts";
import { errorCodeOf } from "./response/answers.ts";

/**
 * The first path segments of requests on keys. Only these are logged, not streams, pages or
 * administration.
 */
const LOGGED = new Set([...KEY_ROUTES, "/settle", "/usage"]);

const BLOCKING = /[?&](?:wait|atleast)=/;

/** The property under which a request's timing is stored. A request that never waits has none. */
const TIMING = Symbol("timing");

type Timed = Request & { [TIMING]?: Timing };

export class SlowRequests {
  readonly log: SlowLog;
  readonly #connections: Connections | undefined;

  constructor(log: SlowLog, connections: Connections | undefined) {
    this.log = log;
    this.#connections = connections;
  }

  /** The timing to pass to the service. It must not be used after the response. */
  timingOf(request: Timed): Timing {
    const timing = request[TIMING] ?? this.log.borrow();
    timing.origin ??= new RequestOrigin(request);
    request[TIMING] = timing;
    return timing;
  }

  /**
   * Called for every response. `route` is the first segment of the request's path, such as `/kv`.
   */
  answered(request: Timed, route: string, response: Response, totalMs: number): void {
    const timing = request[TIMING];
    // Blocking reads are slow on purpose, and so is the response to a wrong token.
    const isSlow = totalMs >= this.log.thresholdMs && response.status !== 401;
    if (isSlow && LOGGED.has(route) && !BLOCKING.test(request.url)) {
      void this.#add(request, route, response, totalMs);
    } else if (timing !== undefined) {
      this.log.giveBack(timing);
    }
  }

  async #add(request: Timed, route: string, response: Response, totalMs: number): Promise<void> {
    const timing = request[TIMING];
    this.log.add(
      {
        protocol: "http",
        operation: `${request.method} ${route}`,
        keys: timedKeys(timing) ?? keysInPath(request.url, route),
        client: this.#connections?.endpointOf(request) ?? "unknown",
        clientName: tokenOf(request)?.name ?? "",
        outcome: response.status < 400 ? "ok" : await errorCodeOf(response),
      },
      totalMs,
      timing,
    );
    if (timing !== undefined) this.log.giveBack(timing);
  }
}

function keysInPath(url: string, route: string): string[] {
  // The request may name no key, or an invalid one.
  return attempt(() => [storedKey(databaseIn(url), keyOfPath(url, `${route}/`))]) ?? [];
}

/** The watches and blocking reads that clients have open, for `GET /clients`. */
export class OpenWatches {
  readonly #open = new Set<Omit<OpenWatch, "ageMs"> & { readonly openedAtMs: number }>();
  readonly #connections: Connections | undefined;

  constructor(connections: Connections | undefined) {
    this.#connections = connections;
  }

  /** Lists the watch until the returned function is called. */
  add(request: Request, kind: OpenWatch["kind"], prefix: string): () => void {
    const address = this.#connections?.endpointOf(request) ?? "unknown";
    const tokenName = tokenOf(request)?.name ?? "";
    const watch = { address, tokenName, kind, prefix, openedAtMs: performance.now() };
    this.#open.add(watch);
    return () => this.#open.delete(watch);
  }

  list(limit: number): Excerpt<OpenWatch> {
    const nowMs = performance.now();
    const items = [...this.#open.values().take(limit)].map(({ openedAtMs, ...watch }) => {
      return { ...watch, ageMs: Math.round(nowMs - openedAtMs) };
    });
    return { count: this.#open.size, items };
  }
}
