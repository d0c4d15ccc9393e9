/**
 * How the driver talks to a server. A Protocol encodes each request once for all clients, and a
 * Codec holds the state of one connection. A client has at most one request in flight.
 */

export type Operation =
  | {
      readonly kind: "put";
      readonly key: string;
      readonly value: string;
      /** The value is a JSON document, which HTTP clients send as an object. */
      readonly json?: boolean | undefined;
      readonly ttlSeconds?: number | undefined;
    }
  | { readonly kind: "get"; readonly key: string }
  | { readonly kind: "increment"; readonly key: string };

/**
 * Why a request failed: no server was listening; the connection closed or broke the protocol; the
 * request timed out; too few replicas acknowledged; or the response was an error or a missing key.
 */
export type Failure = "connect" | "lost" | "timeout" | "short" | "wrong";

export const NO_FAILURES: Readonly<Record<Failure, number>> = {
  connect: 0,
  lost: 0,
  timeout: 0,
  short: 0,
  wrong: 0,
};

export interface Answer {
  /** The HTTP status. Other protocols use 200 for success and 0 otherwise. */
  readonly status: number;
  /** The server's message for an error; otherwise empty, unless bodies are kept. */
  readonly body: string;
  /** The server closes the connection after this response. */
  readonly last: boolean;
  readonly failure: Failure | undefined;
}

/** A status with its body, or status 0 with a failure. */
export type RequestResult = Pick<Answer, "status" | "body" | "failure">;

/** Shared by all plain successes, to avoid an allocation per response. */
export const SERVED: Answer = { status: 200, body: "", last: false, failure: undefined };

export interface Codec {
  /** Bytes to send before the first request. */
  readonly hello?: Uint8Array;
  /** Returns the bytes to write for a request. They are written before the next call. */
  prepare?(request: Uint8Array): Uint8Array;
  /** Consumes received bytes and returns the response once it is complete. Throws ProtocolError. */
  feed(chunk: Buffer): Answer | undefined;
  /** Returns control messages that must be sent now. Called after each `feed`. */
  takeOutgoing?(): Uint8Array | undefined;
}

export interface Protocol {
  /** Encodes one request for any connection. Only kvnode and Redis support `pipelined`. */
  encode(operation: Operation, ...pipelined: Operation[]): Uint8Array;
  codec(): Codec;
}

export class ProtocolError extends Error {}
