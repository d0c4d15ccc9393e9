/** Adds slow HTTP requests to the slow log. */

import { type SlowLog, timedKeys } from "../../api/slow-log.ts";
import type { Timing } from "../../api/timing.ts";
import { storedKey } from "../../entries/databases.ts";
import { tokenOf } from "../access/caller.ts";
import { keyOfPath } from "../kv/keys.ts";
import { databaseIn } from "../request/database.ts";
import { errorCodeOf } from "../response/answers.ts";
import type { Connections } from "../server/connections.ts";

/** The route classes of requests on keys. The others are streams, pages and administration. */
const LOGGED = new Set([
  ...["/kv", "/batch", "/settle", "/usage", "/transact"],
  ...["/set", "/get", "/write", "/read", "/put"],
]);

const BLOCKING = /[?&](?:wait|atleast)=/;

/** Stored on the request, like its caller. A request that waits for nothing has none. */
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
    request[TIMING] ??= this.log.borrow();
    return request[TIMING];
  }

  /** Called for every response. `route` is the request's route class. */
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
  try {
    return [storedKey(databaseIn(url), keyOfPath(url, `${route}/`))];
  } catch {
    // The request names no key, or an invalid one.
    return [];
  }
}
