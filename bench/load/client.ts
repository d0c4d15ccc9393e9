/** A connection with awaitable responses, for light loads. It costs a promise per request. */
import { Connection, type ConnectionOptions } from "./connection.ts";
import { toTarget } from "./load.ts";
import type { RequestResult } from "./protocol.ts";

type ClientOptions = Omit<ConnectionOptions, "hostname" | "port">;

export interface TimedResult extends RequestResult {
  /** When the response arrived, as `performance.now()`. */
  readonly atMs: number;
}

export class Client {
  readonly host: string;
  readonly #connection: Connection;
  #complete: ((text: TimedResult) => void) | undefined;

  constructor(address: string, options: ClientOptions) {
    this.host = new URL(address).host;
    this.#connection = new Connection(0, { ...toTarget(address), ...options }, (_, result) =>
      this.#complete?.({ ...result, atMs: performance.now() }),
    );
  }

  open(): Promise<boolean> {
    return this.#connection.open();
  }

  /** No other request may be in flight. */
  send(request: Uint8Array): Promise<TimedResult> {
    const { promise, resolve } = Promise.withResolvers<TimedResult>();
    this.#complete = resolve;
    this.#connection.send(request, performance.now());
    return promise;
  }

  expire(now: number): void {
    this.#connection.expire(now);
  }

  close(): void {
    this.#connection.close();
  }
}
