/**
 * HTTP requests on a socket that is already open, one at a time.
 *
 * `fetch` is unsafe for requests that must not be sent twice: if a keep-alive connection closes
 * during a request, it silently resends the request, even though the first one may have been
 * executed. `node:http` is given one socket and no agent here, so it has no way to resend, and uses
 * no proxy. The result is a response, `unsent` or `lost`.
 */
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { attempt } from "../attempt.ts";
import type { TimeoutClock } from "../scheduling/long-work.ts";
import { systemClock } from "../scheduling/system-clock.ts";
import { startWatchdog } from "../work/watchdog.ts";

export type Exchange =
  | {
      readonly kind: "answer";
      readonly status: number;
      readonly headers: IncomingHttpHeaders;
      readonly body: string;
    }
  | { readonly kind: "unsent" }
  | { readonly kind: "lost" };

/** Each character of a value is sent as one byte. */
export type HttpHeaders = Readonly<Record<string, string>>;

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly headers?: HttpHeaders;
  /** The request's body, as JSON text. */
  readonly body?: string;
}

const SIGNERS = new WeakMap<Socket, () => HttpHeaders>();

/** Adds the headers that `sign` returns to every later request on this socket. */
export function signRequests(socket: Socket, sign: () => HttpHeaders): void {
  SIGNERS.set(socket, sign);
}

/**
 * Sends a request to the server at the URL `to`. Throws, and sends nothing, if the path or a header
 * has a character that HTTP forbids.
 */
export function sendRequest(socket: Socket, to: string, request: HttpRequest): ClientRequest {
  const { method, path } = request;
  const body = request.body === undefined ? undefined : Buffer.from(request.body);
  const headers = {
    host: new URL(to).host,
    connection: "keep-alive",
    ...SIGNERS.get(socket)?.(),
    ...request.headers,
    ...(body && { "content-type": "application/json", "content-length": body.length }),
  };
  // The module is loaded on first use, because a node without peers has no use for its memory.
  const http = process.getBuiltinModule("node:http");
  return http.request({ method, path, headers, createConnection: () => socket }).end(body);
}

export class HttpConnection {
  readonly #socket: Socket;
  readonly #to: string;
  /** Ends the request that is in flight, if there is one. */
  #finish: ((exchange: Exchange) => void) | undefined;
  /** Data or an end between requests leaves the connection unfit for the next one. */
  readonly #closeIfIdle = () => {
    if (this.#finish === undefined) this.close();
  };
  /** When the last response arrived, in `performance.now()` time. */
  idleSinceMs = performance.now();

  /** Takes ownership of an open socket to the server at the URL `to`. */
  constructor(socket: Socket, to: string) {
    this.#socket = socket.on("data", this.#closeIfIdle).on("end", this.#closeIfIdle);
    this.#to = to;
  }

  /** Detaches from the socket and leaves it open for another owner. */
  release(): void {
    this.#socket.off("data", this.#closeIfIdle).off("end", this.#closeIfIdle);
  }

  get usable(): boolean {
    return this.#socket.writable && this.#finish === undefined;
  }

  /**
   * Sends a request at most once. The timeout starts again with each part of the response's body,
   * which may be large and cross a slow link.
   */
  exchange(
    request: HttpRequest,
    timeoutMs: number,
    clock: TimeoutClock = systemClock.longWork.sharedClock,
  ): Promise<Exchange> {
    const sent = this.usable && attempt(() => sendRequest(this.#socket, this.#to, request));
    if (!sent) {
      this.close();
      return Promise.resolve({ kind: "unsent" });
    }
    const { promise, resolve } = Promise.withResolvers<Exchange>();
    const close = () => this.close();
    const timer = startWatchdog(clock, timeoutMs, close);
    this.#finish = (exchange) => {
      this.#finish = undefined;
      timer.cancel();
      resolve(exchange);
    };
    sent.on("error", close).on("upgrade", close);
    sent.on("response", (response) => {
      if (!hasKnownEnd(response)) return close();
      const parts: Buffer[] = [];
      response.on("error", close).on("data", (part) => {
        timer.restart();
        parts.push(part);
      });
      response.on("end", () => {
        const { statusCode: status = 0, headers } = response;
        this.idleSinceMs = performance.now();
        this.#finish?.({ kind: "answer", status, headers, body: Buffer.concat(parts).toString() });
        // The server may answer before it has read the whole request.
        if (!sent.shouldKeepAlive || !sent.writableFinished) close();
      });
    });
    return promise;
  }

  close(): void {
    this.#finish?.({ kind: "lost" });
    this.#socket.destroy();
  }
}

export function isChunked({ headers }: IncomingMessage): boolean {
  return headers["transfer-encoding"]?.toLowerCase() === "chunked";
}

/** A body that ends only with its connection would look whole even if it was cut off. */
function hasKnownEnd(response: IncomingMessage): boolean {
  const { statusCode, headers } = response;
  const isBodiless = statusCode === 204 || statusCode === 304;
  return isBodiless || headers["content-length"] !== undefined || isChunked(response);
}
