/**
 * The timeout of a request whose work grows with the data. It limits how long the node is silent:
 * while the request reports nothing, as at earlier releases, a response to `/health` counts too.
 */
import { transport } from "./transport.ts";

/** The time is counted in ticks, so that a stall of this process is not blamed on the node. */
const TICKS = { probe: 2, timeout: 10 };

export class Liveness {
  readonly #connection = new AbortController();
  readonly #timer: NodeJS.Timeout;
  #silentTicks = 0;
  #isProbing = false;

  constructor(url: string, timeoutMs: number) {
    this.#timer = setInterval(() => {
      this.#silentTicks += 1;
      if (this.#silentTicks === TICKS.timeout) {
        this.#connection.abort(new DOMException("The node is silent.", "TimeoutError"));
      } else if (this.#silentTicks >= TICKS.probe && !this.#isProbing) void this.#probe(url);
    }, timeoutMs / TICKS.timeout);
  }

  /** Aborts with a `TimeoutError`, and when this is disposed of. */
  get signal(): AbortSignal {
    return this.#connection.signal;
  }

  heard(): void {
    this.#silentTicks = 0;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#connection.abort();
  }

  async #probe(url: string): Promise<void> {
    this.#isProbing = true;
    const probe = transport().send(`${url}/health`, { signal: this.signal });
    // An error may come from a proxy, and so says nothing about the node.
    if ((await probe.catch(() => undefined))?.ok) this.heard();
    this.#isProbing = false;
  }
}
