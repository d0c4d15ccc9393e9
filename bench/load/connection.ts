/**
 * A persistent connection with at most one request in flight. Every request completes exactly once,
 * with a response or a failure. A lost request is never retried, because it may have been applied;
 * only a request that was rejected with `not_leader` is sent again, to the leader.
 */
import type { Socket } from "bun";
import type { Target } from "./load-spec.ts";
import {
  type Answer,
  type Codec,
  type Failure,
  ProtocolError,
  type RequestResult,
} from "./protocol.ts";
import { HttpCodec } from "./protocols/http-codec.ts";

export interface ConnectionOptions extends Target {
  /** From sending to the response, including any time to connect; default 5,000. */
  readonly timeoutMs?: number;
  /** Default: HTTP, where every status counts as a response. */
  readonly codec?: () => Codec;
  /** Keeps response bodies with the default codec; default false. */
  readonly keepBodies?: boolean;
  /** Enables TLS and trusts this CA certificate (PEM). */
  readonly ca?: string | undefined;
  /** Switches to the leader that a `not_leader` response names; default true. */
  readonly followLeader?: boolean;
}

type OnComplete = (connection: Connection, result: RequestResult) => void;

const TIMEOUT_MS = 5_000;
const BACKOFF_MS_FIRST = 5;
const BACKOFF_MS_MAX = 200;
/** How many `not_leader` responses one request may follow. */
const HOPS_MAX = 5;
const NOT_LEADER_STATUS = 403;

const onClosed = (socket: Socket<Connection>) => socket.data.closed(socket);
const handlers = {
  data: (socket: Socket<Connection>, chunk: Buffer) => socket.data.received(socket, chunk),
  drain: (socket: Socket<Connection>) => socket.data.drained(socket),
  end: onClosed,
  close: onClosed,
  error: onClosed,
};

export class Connection {
  readonly id: number;
  readonly #options: ConnectionOptions;
  readonly #completed: OnComplete;
  #socket: Socket<Connection> | undefined;
  #codec: Codec;
  #inFlight = false;
  #deadline = 0;
  #request: Uint8Array | undefined;
  #target: Target;
  #hops = 0;
  /** Bytes that the socket has not accepted yet. */
  #unsent: Uint8Array | undefined;
  #backoffMs = BACKOFF_MS_FIRST;
  #opening: Promise<boolean> | undefined;
  #closedByOwner = false;

  constructor(id: number, options: ConnectionOptions, completed: OnComplete) {
    this.id = id;
    this.#options = options;
    this.#completed = completed;
    this.#target = options;
    this.#codec = this.#newCodec();
  }

  /** Connects ahead of the first request; returns false if no server is listening. */
  open(): Promise<boolean> {
    if (this.#socket !== undefined) return Promise.resolve(true);
    this.#opening ??= this.#connect().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #connect(): Promise<boolean> {
    const { hostname, port } = this.#target;
    try {
      const plain = { hostname, port, data: this, socket: handlers };
      const { ca } = this.#options;
      const socket = await (ca === undefined
        ? Bun.connect<Connection>(plain)
        : connectTls(plain, ca));
      if (this.#closedByOwner) {
        socket.terminate();
        return false;
      }
      socket.setNoDelay(true);
      this.#socket = socket;
      this.#backoffMs = BACKOFF_MS_FIRST;
      if (this.#codec.hello !== undefined) this.#write(socket, this.#codec.hello);
      return true;
    } catch {
      return false;
    }
  }

  /** No other request may be in flight. */
  send(request: Uint8Array, now: number): void {
    this.#inFlight = true;
    this.#hops = 0;
    this.#request = request;
    this.#deadline = now + (this.#options.timeoutMs ?? TIMEOUT_MS);
    const socket = this.#socket;
    if (socket === undefined) void this.#openAndSend(request, this.#deadline);
    else this.#transmit(socket, request);
  }

  /** Fails the request in flight if it has timed out. Called by the sweep. */
  expire(now: number): void {
    if (!this.#inFlight || now < this.#deadline) return;
    this.#drop();
    this.#target = this.#options;
    this.#complete(0, "", "timeout");
  }

  /** Closes the connection. A request in flight fails as `lost`. */
  close(): void {
    this.#closedByOwner = true;
    this.#drop();
    if (this.#inFlight) this.#complete(0, "", "lost");
  }

  /** @internal This method and the next two handle socket events. */
  received(socket: Socket<Connection>, chunk: Buffer): void {
    if (socket !== this.#socket) return;
    let answer: Answer | undefined;
    try {
      answer = this.#codec.feed(chunk);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#drop();
      if (this.#inFlight) this.#complete(0, error.message, "lost");
      return;
    }
    const outgoing = this.#codec.takeOutgoing?.();
    if (outgoing !== undefined) this.#write(socket, outgoing);
    if (answer !== undefined) this.#answered(answer);
  }

  drained(socket: Socket<Connection>): void {
    const unsent = this.#unsent;
    if (socket !== this.#socket || unsent === undefined) return;
    this.#unsent = undefined;
    this.#write(socket, unsent);
  }

  closed(socket: Socket<Connection>): void {
    if (socket !== this.#socket) return;
    this.#drop();
    if (this.#inFlight) this.#complete(0, "", "lost");
  }

  #newCodec(): Codec {
    const { codec, keepBodies = false } = this.#options;
    return codec?.() ?? new HttpCodec({ keepBodies });
  }

  #answered(answer: Answer): void {
    if (answer.last) this.#drop();
    // Ignore unsolicited responses, such as a 408 on an idle connection.
    if (!this.#inFlight) return;
    if (answer.status === NOT_LEADER_STATUS && this.#follow(answer.body)) return;
    this.#inFlight = false;
    this.#completed(this, answer);
  }

  async #openAndSend(request: Uint8Array, deadline: number): Promise<void> {
    const opened = await this.open();
    // The request timed out or was closed in the meantime, and another may be in flight.
    if (!this.#inFlight || this.#deadline !== deadline) return;
    const socket = this.#socket;
    if (opened && socket !== undefined) {
      this.#transmit(socket, request);
      return;
    }
    // The leader is unreachable, but the original target may know the new one.
    this.#target = this.#options;
    // Delay the failure, so that a dead server does not cause a flood of errors.
    setTimeout(() => {
      if (this.#inFlight && this.#deadline === deadline) this.#complete(0, "", "connect");
    }, this.#backoffMs);
    this.#backoffMs = Math.min(this.#backoffMs * 2, BACKOFF_MS_MAX);
  }

  /** Resends a rejected request to the leader that the response names; returns false if none. */
  #follow(body: string): boolean {
    const request = this.#request;
    const target = this.#options.followLeader === false ? undefined : leaderIn(body);
    if (target === undefined || request === undefined || this.#hops === HOPS_MAX) return false;
    this.#hops += 1;
    this.#drop();
    this.#target = target;
    void this.#openAndSend(request, this.#deadline);
    return true;
  }

  #transmit(socket: Socket<Connection>, request: Uint8Array): void {
    const codec = this.#codec;
    this.#write(socket, codec.prepare === undefined ? request : codec.prepare(request));
  }

  #write(socket: Socket<Connection>, bytes: Uint8Array): void {
    if (this.#unsent !== undefined) {
      this.#unsent = Buffer.concat([this.#unsent, bytes]);
      return;
    }
    const written = Math.max(0, socket.write(bytes));
    // Copy the rest, because other clients may modify the same bytes before they are sent.
    if (written < bytes.byteLength) this.#unsent = bytes.slice(written);
  }

  /** Discards the socket; the next request opens a new one. */
  #drop(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.#unsent = undefined;
    this.#codec = this.#newCodec();
    socket?.terminate();
  }

  #complete(status: number, body: string, failure: Failure | undefined): void {
    this.#inFlight = false;
    this.#completed(this, { status, body, failure });
  }
}

/** Resolves after the handshake, so that it is not part of a request's latency. */
function connectTls(plain: Bun.TCPSocketConnectOptions<Connection>, ca: string) {
  return new Promise<Socket<Connection>>((resolve, reject) => {
    const socket = {
      ...handlers,
      handshake(opened: Socket<Connection>) {
        if (opened.authorized) resolve(opened);
        else opened.terminate();
      },
      close(closed: Socket<Connection>) {
        reject(new Error("closed during the TLS handshake"));
        handlers.close(closed);
      },
    };
    Bun.connect({ ...plain, socket, tls: { ca } }).catch(reject);
  });
}

/** Extracts the leader's address from a `not_leader` response. */
function leaderIn(body: string): Target | undefined {
  try {
    const { error, leader } = JSON.parse(body) as { error?: unknown; leader?: unknown };
    if (error !== "not_leader" || typeof leader !== "string") return undefined;
    const { hostname, port } = new URL(leader);
    return { hostname: hostname.replace(/^\[(.*)\]$/, "$1"), port: Number(port || 80) };
  } catch {
    return undefined;
  }
}
