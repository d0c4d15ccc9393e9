/**
 * One connection to another node's HTTP port, for one request at a time.
 *
 * The runtime's own client can't be used for a request that must not be sent twice: when a kept
 * connection closes under a request, it sends the request again by itself, and nobody can tell
 * whether the first one was carried out. Here a request is sent at most once: it is `unsent`, or it
 * gets an answer, or it is `lost`.
 */

import type { Socket } from "node:net";
import { Chunks } from "./http-chunks.ts";

/** What became of one request. */
export type Exchange =
  | {
      readonly kind: "answer";
      readonly status: number;
      /** The lines before the body, as they came. */
      readonly head: string;
      readonly body: string;
    }
  | { readonly kind: "unsent" }
  | { readonly kind: "lost" };

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  /** Whole lines, such as `accept: text/plain`. */
  readonly headers: readonly string[];
  /** JSON text. */
  readonly body?: string;
}

const encoder = new TextEncoder();

/** A whole request to the node at this URL. */
export function requestTo(to: string, { method, path, headers, body }: HttpRequest): Uint8Array {
  const lines = [`${method} ${path} HTTP/1.1`, `host: ${new URL(to).host}`, ...headers];
  if (body !== undefined) {
    lines.push("content-type: application/json", `content-length: ${Buffer.byteLength(body)}`);
  }
  return encoder.encode(`${lines.join("\r\n")}\r\n\r\n${body ?? ""}`);
}

const SIGNERS = new WeakMap<Socket, () => string>();

/** From here on each request on this socket has the header line that `sign` gives. */
export function signRequests(socket: Socket, sign: () => string): void {
  SIGNERS.set(socket, sign);
}

/** Sends a whole request, signed where the socket's are. */
export function writeRequest(socket: Socket, request: Uint8Array): void {
  const sign = SIGNERS.get(socket);
  if (sign === undefined) {
    socket.write(request);
    return;
  }
  const second = request.indexOf(LINE_FEED) + 1;
  const line = Buffer.from(`${sign()}\r\n`);
  socket.write(Buffer.concat([request.subarray(0, second), line, request.subarray(second)]));
}

/** The value of a header in the lines before an answer's body. */
export function headerIn(head: string, name: string): string | undefined {
  return new RegExp(`\r\n${name}: *(.*?) *\r\n`, "i").exec(head)?.[1];
}

const LINE_FEED = 0x0a;
const CHUNKED = /\r\ntransfer-encoding: *chunked/i;
const HEAD_END = Buffer.from("\r\n\r\n");
const STATUS_LINE = /^HTTP\/1\.1 (\d{3})/;
const CONTENT_LENGTH = /\r\ncontent-length: *(\d+)/i;
const CLOSES = /\r\nconnection: *close/i;
/** These never have a body. */
const BODILESS = new Set([204, 304]);

interface Head {
  readonly status: number;
  readonly text: string;
  readonly bodyStart: number;
  readonly bodyBytes: number;
  readonly last: boolean;
  /** Of a body whose length was not said, what has come so far. */
  readonly chunked: { readonly chunks: Chunks; readonly body: Buffer[] } | undefined;
}

interface UnderWay {
  readonly settle: (exchange: Exchange) => void;
  readonly timer: ReturnType<typeof setTimeout>;
}

export class HttpConnection {
  readonly #socket: Socket;
  #underWay: UnderWay | undefined;
  #received: Buffer[] = [];
  #receivedBytes = 0;
  #head: Head | undefined;
  #closed = false;
  readonly #listeners = {
    data: (bytes: Buffer) => this.#take(bytes),
    end: () => this.close(),
    close: () => this.#end(),
  };
  /** When its last answer had come, by `performance.now()`. */
  idleSinceMs = performance.now();

  /** Takes over an open socket. */
  constructor(socket: Socket) {
    this.#socket = socket;
    for (const [event, listener] of Object.entries(this.#listeners)) socket.on(event, listener);
  }

  /** Leaves the open socket to its next owner. */
  release(): void {
    this.#closed = true;
    for (const [event, listener] of Object.entries(this.#listeners))
      this.#socket.off(event, listener);
  }

  get usable(): boolean {
    return !this.#closed && this.#underWay === undefined;
  }

  /** Sends a whole request; the connection must be usable. */
  exchange(request: Uint8Array, timeoutMs: number): Promise<Exchange> {
    if (!this.#socket.writable) {
      this.close();
      return Promise.resolve({ kind: "unsent" });
    }
    const { promise, resolve: settle } = Promise.withResolvers<Exchange>();
    const timer = setTimeout(() => this.close(), timeoutMs);
    this.#underWay = { settle, timer };
    writeRequest(this.#socket, request);
    return promise;
  }

  close(): void {
    this.#end();
    this.#socket.destroy();
  }

  #take(bytes: Buffer): void {
    if (this.#underWay === undefined) {
      // Nothing was asked, so these bytes would stand before the next answer.
      this.close();
      return;
    }
    if (this.#head?.chunked !== undefined) {
      this.#takeChunks(this.#head, this.#head.chunked, bytes);
      return;
    }
    this.#received.push(bytes);
    this.#receivedBytes += bytes.length;
    this.#head ??= this.#readHead();
    const head = this.#head;
    if (head === undefined || this.#receivedBytes < head.bodyStart + head.bodyBytes) {
      return;
    }
    const whole = this.#whole();
    if (head.chunked !== undefined) {
      this.#takeChunks(head, head.chunked, whole.subarray(head.bodyStart));
      return;
    }
    const { status, text, bodyStart, bodyBytes, last } = head;
    const body = whole.toString("utf8", bodyStart, bodyStart + bodyBytes);
    const isExact = this.#receivedBytes === bodyStart + bodyBytes;
    this.#received = [];
    this.#receivedBytes = 0;
    this.#head = undefined;
    this.idleSinceMs = performance.now();
    this.#settle({ kind: "answer", status, head: text, body });
    if (last || !isExact) {
      this.close();
    }
  }

  /** Such an answer is the connection's last: trailers might follow it. */
  #takeChunks(head: Head, { chunks, body }: NonNullable<Head["chunked"]>, bytes: Buffer): void {
    try {
      body.push(chunks.take(bytes));
      if (!chunks.ended) return;
      const { status, text } = head;
      this.#settle({ kind: "answer", status, head: text, body: Buffer.concat(body).toString() });
    } catch {
      // No node answers like that, so the request is lost.
    }
    this.close();
  }

  #readHead(): Head | undefined {
    const whole = this.#whole();
    const end = whole.indexOf(HEAD_END);
    if (end < 0) {
      return undefined;
    }
    const text = whole.toString("latin1", 0, end + 2);
    const status = Number(STATUS_LINE.exec(text)?.[1] ?? 0);
    const length = CONTENT_LENGTH.exec(text)?.[1];
    const isOpenEnded = length === undefined && !BODILESS.has(status);
    if (status < 200 || (isOpenEnded && !CHUNKED.test(text))) {
      // No node answers like that.
      this.close();
      return undefined;
    }
    const bodyStart = end + HEAD_END.length;
    const bodyBytes = Number(length ?? 0);
    const chunked = isOpenEnded ? { chunks: new Chunks(), body: [] } : undefined;
    return { status, text, bodyStart, bodyBytes, chunked, last: CLOSES.test(text) };
  }

  #whole(): Buffer {
    const [first] = this.#received;
    if (first !== undefined && this.#received.length === 1) {
      return first;
    }
    const whole = Buffer.concat(this.#received, this.#receivedBytes);
    this.#received = [whole];
    return whole;
  }

  #end(): void {
    this.#closed = true;
    this.#settle({ kind: "lost" });
  }

  #settle(exchange: Exchange): void {
    const underWay = this.#underWay;
    if (underWay !== undefined) {
      this.#underWay = undefined;
      clearTimeout(underWay.timer);
      underWay.settle(exchange);
    }
  }
}
