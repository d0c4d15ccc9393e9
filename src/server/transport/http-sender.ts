/** Sends HTTP requests to other nodes, with a header that marks them as forwarded. */

import { errorIn } from "#base/errors.ts";
import type { HttpHeaders, HttpRequest } from "#base/net/http-connection.ts";
import { HttpPool } from "#base/net/http-pool.ts";
import { forwardedBy, type Sent } from "#core/contracts/interfaces/forward-port.ts";

/** Connections stay open until `close` is called. */
export class HttpSender {
  /** How long the other node may take to respond. */
  readonly timeoutMs: number;
  readonly #pool = new HttpPool();
  readonly #nodeId: string;
  readonly #storeId: (() => string | undefined) | undefined;

  constructor(nodeId: string, timeoutMs: number, storeId?: () => string | undefined) {
    this.#nodeId = nodeId;
    this.timeoutMs = timeoutMs;
    this.#storeId = storeId;
  }

  /** The headers that mark a request as forwarded. */
  get headers(): HttpHeaders {
    return forwardedBy(this.#nodeId, this.#storeId?.());
  }

  /** `read` converts the body of a successful response. Never rejects. */
  async send<T>(
    to: string,
    request: Omit<HttpRequest, "headers">,
    read: (body: string) => T,
  ): Promise<Sent<T>> {
    const forwarded = { ...request, headers: this.headers };
    const exchange = await this.#pool.exchange(to, forwarded, this.timeoutMs);
    if (exchange.kind !== "answer") {
      return exchange;
    }
    try {
      if (exchange.status === 200) return { kind: "answer", answer: read(exchange.body) };
      const error = errorIn(JSON.parse(exchange.body), exchange.status);
      return error === undefined ? { kind: "lost" } : { kind: "error", error };
    } catch {
      // No kvnode node responds like this, so the request's outcome is unknown.
      return { kind: "lost" };
    }
  }

  close(): void {
    this.#pool.close();
  }
}
