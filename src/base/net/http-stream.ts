/**
 * Reads a long-lived streaming response over a dedicated connection. `fetch` allows only
 * 256 concurrent requests per process, so streams would starve urgent requests.
 */

import type { IncomingMessage } from "node:http";
import { unlessAborted } from "../clock.ts";
import { systemClock } from "../scheduling/system-clock.ts";
import { startWatchdog, type Watchdog } from "../work/watchdog.ts";
import { type Advanced, dial } from "./dial.ts";
import { type HttpRequest, isChunked, sendRequest } from "./http-connection.ts";

/**
 * The connection of one streaming response. It is aborted if nothing arrives while its reader
 * waits.
 */
export class StreamConnection extends AbortController {
  #timer: Watchdog | undefined;

  open(to: string, request: HttpRequest): AsyncGenerator<Buffer, void> {
    return streamFrom(to, request, this.signal, () => this.#timer?.restart());
  }

  /**
   * Awaits a read, and aborts the connection if that takes longer than `limitMs`. The limit starts
   * again with each step of the handshake.
   */
  within<T>(limitMs: number, read: Promise<T>): Promise<T> {
    this.#timer = startWatchdog(systemClock.longWork.sharedClock, limitMs, () => this.abort());
    return read.finally(this.#timer.cancel);
  }
}

/**
 * Yields the body as it arrives, with backpressure. Throws if the server is unreachable, does not
 * respond with a stream or cuts it off, or if `signal` aborts.
 */
export async function* streamFrom(
  to: string,
  request: HttpRequest,
  signal: AbortSignal,
  advanced?: Advanced,
): AsyncGenerator<Buffer, void> {
  signal.throwIfAborted();
  const socket = await dial(to, signal, advanced);
  const close = () => socket.destroy();
  signal.addEventListener("abort", close, { once: true });
  try {
    // The signal may have aborted while connecting.
    signal.throwIfAborted();
    const answered = new Promise<IncomingMessage>((resolve, reject) => {
      const sent = sendRequest(socket, to, request);
      sent.on("response", resolve).on("upgrade", resolve).on("error", reject);
    });
    // If the socket had already closed, the request would never report that.
    const response = await unlessAborted(signal, answered);
    if (response.statusCode !== 200 || !isChunked(response)) {
      throw new Error(`got HTTP ${response.statusCode} without chunks`);
    }
    yield* response;
  } catch (cause) {
    throw new Error(`the stream from ${to} failed`, { cause });
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}
