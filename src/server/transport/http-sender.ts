/** Sends HTTP requests to other nodes, with a header that marks them as forwarded. */

import { errorIn, refusal } from "#base/errors.ts";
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

type Request = Omit<HttpRequest, "headers"> & { readonly headers?: readonly string[] };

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
  async send<T>(to: string, request: Request, read: Reader<T>): Promise<Sent<T>> {
    const headers = [this.mark, ...(request.headers ?? [])];
    const written = requestTo(to, { ...request, headers });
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

  /** Like `send`, for an endpoint that earlier releases lack: they respond with `not_found`. */
  async sendIfSupported<T>(to: string, request: Request, read: Reader<T>): Promise<Sent<T>> {
    const sent = await this.send(to, request, read);
    if (sent.kind !== "error" || sent.error.code !== "not_found" || "key" in sent.error.details) {
      return sent;
    }
    return tooOld(to);
  }

  close(): void {
    this.#pool.close();
  }
}

/** The result of a request that the other node's release does not know. */
export function tooOld(to: string): Sent<never> {
  const message = `The leader ${to} is too old to support this request; upgrade it.`;
  return { kind: "error", error: refusal("upgrade_first", message, { nodes: [to] }) };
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
