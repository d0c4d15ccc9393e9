/** Reports HTTP requests to the slow log and to `kvnode top`, and lists the open watches. */

import { attempt } from "#base/attempt.ts";
import { FORWARDED_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import { type SlowLog, timedKeys } from "#core/contracts/requests/slow-log.ts";
import type { Timing } from "#core/contracts/requests/timing.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { Excerpt, OpenWatch } from "../contracts/activity.ts";
import { clientOf, type Sampler } from "../contracts/top/sampler.ts";
import { tokenOf } from "./access/caller.ts";
import type { Connections } from "./connections.ts";
import { KEY_ROUTES } from "./metrics/requests.ts";
import { RequestOrigin } from "./request/origin.ts";
import { keyOfPath } from "./request/path.ts";
import { databaseIn } from "./request/query.ts";
import { errorCodeOf, heldBytesOf, STREAMED } from "./response/answers.ts";
import { onChunk, sizeOf } from "./response/sizes.ts";

/**
 * The first path segments of requests on keys. Only these are logged, not streams, pages or
 * administration.
 */
const LOGGED = new Set([...KEY_ROUTES, "/settle", "/usage"]);
const SAMPLED = new Set([...LOGGED, "/dump", "/digest", "/keys"]);

const BLOCKING = /[?&](?:wait|atleast)=/;

/** The property under which a request's timing is stored. A request that never waits has none. */
const TIMING = Symbol("timing");

type Timed = Request & { [TIMING]?: Timing };

export class SlowRequests {
  readonly log: SlowLog;
  readonly #connections: Connections | undefined;
  readonly #sampler: Sampler;

  constructor(log: SlowLog, sampler: Sampler, connections: Connections | undefined) {
    this.log = log;
    this.#sampler = sampler;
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
    if (this.#sampler.isOn && SAMPLED.has(route)) this.#sample(request, route, response, totalMs);
    // Blocking reads are slow on purpose, and so is the response to a wrong token.
    const isSlow = totalMs >= this.log.thresholdMs && response.status !== 401;
    if (isSlow && LOGGED.has(route) && !BLOCKING.test(request.url)) {
      void this.#add(request, route, response, totalMs);
    } else if (timing !== undefined) {
      this.log.giveBack(timing);
    }
  }

  #sample(request: Timed, route: string, response: Response, totalMs: number): void {
    const { headers, method, url } = request;
    // A forwarded request was counted by the node that forwarded it.
    if (headers.has(FORWARDED_HEADER) || response.status === 401 || response.status === 403) return;
    const bytesIn = url.length - url.indexOf("/", "https://".length) + bodyBytesOf(request);
    const bytesOut = sizeOf(response);
    const ms = BLOCKING.test(url) ? 0 : totalMs;
    const weight = this.#sampler.weightOf(bytesIn + bytesOut, ms);
    if (weight === 0) return;
    const named = {
      command: `${method} ${route}`,
      keys: timedKeys(request[TIMING]) ?? keysInPath(url, route),
      client: clientOf({
        protocol: "http",
        address: this.#connections?.addressOf(request) ?? "unknown",
        name: headers.get("user-agent") ?? "",
        user: tokenOf(request)?.name ?? "",
      }),
    };
    this.#sampler.add({ ...named, bytesIn, bytesOut, ms, weight });
    if (heldBytesOf(response) !== STREAMED) return;
    onChunk(response, (bytesOut) => {
      this.#sampler.add({ ...named, bytesIn: 0, bytesOut, ms: 0, weight: 0 });
    });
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

/** A chunked body has no stated length, so its values stand for it. */
function bodyBytesOf(request: Timed): number {
  const stated = Number(request.headers.get("content-length"));
  const operations = stated > 0 ? [] : (request[TIMING]?.transaction?.operations ?? []);
  return operations.reduce(
    (sum, one) => sum + (one.do === "put" ? one.value.length : 0),
    stated || 0,
  );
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
