/** Sends HTTP requests to other nodes, with a header that marks them as forwarded. */

import { errorIn } from "#base/errors.ts";
import { type HttpRequest, requestTo } from "#base/net/http-connection.ts";
import { HttpPool } from "#base/net/http-pool.ts";
import { forwardedBy, type Sent } from "#core/contracts/forward-port.ts";

export interface HttpSenderOptions {
  readonly nodeId: string;
  /** How long the other node may take to respond. */
  readonly timeoutMs: number;
}

/** Converts a JSON response body to the request's result. */
type Reader<T> = (body: string) => T;

/** Connections stay open until `close` is called. */
export class HttpSender {
  /** The header line that marks a request as forwarded. */
  readonly mark: string;
  readonly timeoutMs: number;
  readonly #pool = new HttpPool();

  constructor({ nodeId, timeoutMs }: HttpSenderOptions) {
    this.mark = forwardedBy(nodeId);
    this.timeoutMs = timeoutMs;
  }

  /** Never rejects. */
  async send<T>(
    to: string,
    request: Omit<HttpRequest, "headers">,
    read: Reader<T>,
  ): Promise<Sent<T>> {
    const written = requestTo(to, { ...request, headers: [this.mark] });
    const exchange = await this.#pool.exchange(to, written, this.timeoutMs);
    if (exchange.kind !== "answer") {
      return exchange;
    }
    try {
      return readResponse(exchange, read);
    } catch {
      // No kvnode node responds like this, so the request's outcome is unknown.
      return { kind: "lost" };
    }
  }

  close(): void {
    this.#pool.close();
  }
}

/** Converts a response to the request's result, or to the error that the other node returned. */
function readResponse<T>(
  { status, body }: { readonly status: number; readonly body: string },
  read: Reader<T>,
): Sent<T> {
  if (status === 200) {
    return { kind: "answer", answer: read(body) };
  }
  const error = errorIn(JSON.parse(body));
  return error === undefined ? { kind: "lost" } : { kind: "error", error };
}
