/** A TCP proxy in front of a local port, with the bandwidth and round trip of a real link. */
import type { Socket } from "node:net";
import { freePort } from "../processes/free-port.ts";
import { TcpProxy } from "./tcp-proxy.ts";

export const MBIT = 125_000;

/** Each connection gets the line for this long at a time. */
const SLICE_MS = 10;
/** A timer that fires this much too late costs no bandwidth. */
const CATCH_UP_MS = 30;

/** One direction, which all connections share. */
interface Lane {
  freeAtMs: number;
  bytes: number;
}

export class SlowLine extends TcpProxy {
  /** It may be changed at any time. */
  bytesPerSecond: number;
  /** How long the first bytes of a connection wait, in place of TCP's own handshake. */
  connectMs = 0;
  readonly #delayMs: number;
  readonly #inward: Lane = { freeAtMs: 0, bytes: 0 };
  readonly #outward: Lane = { freeAtMs: 0, bytes: 0 };

  constructor(bytesPerSecond: number, roundTripMs = 0) {
    super();
    this.bytesPerSecond = bytesPerSecond;
    this.#delayMs = roundTripMs / 2;
  }

  /** How much the clients have sent to the port. */
  get inwardBytes(): number {
    return this.#inward.bytes;
  }

  get outwardBytes(): number {
    return this.#outward.bytes;
  }

  /** Forwards to `port`, and resolves to the proxy's own. */
  listen(port: number, ownPort = freePort()): Promise<number> {
    const join = (client: Socket, server: Socket) => {
      void this.#carry(client, server, this.#inward, this.connectMs);
      void this.#carry(server, client, this.#outward);
    };
    return this.serve({ ownPort, targetPort: () => port, join, passesClose: true });
  }

  /** Reads only what it can send, so the rest waits in the buffers of the OS. */
  async #carry(from: Socket, to: Socket, lane: Lane, waitMs = 0): Promise<void> {
    if (waitMs > 0) await Bun.sleep(waitMs);
    try {
      for await (const bytes of from as AsyncIterable<Buffer>) {
        for (let at = 0; at < bytes.length && !to.destroyed;) {
          const slice = bytes.subarray(at, at + (this.bytesPerSecond * SLICE_MS) / 1_000);
          at += slice.length;
          await this.#take(lane, slice.length);
          this.#afterDelay(() => to.write(slice));
          if (to.writableNeedDrain) await untilDrained(to);
        }
      }
    } catch {
      // A reset ends the connection like a close.
    }
    this.#afterDelay(() => to.destroySoon());
  }

  async #take(lane: Lane, bytes: number): Promise<void> {
    const nowMs = performance.now();
    const startMs = Math.max(lane.freeAtMs, nowMs - CATCH_UP_MS);
    lane.freeAtMs = startMs + (1_000 * bytes) / this.bytesPerSecond;
    if (lane.freeAtMs > nowMs) await Bun.sleep(lane.freeAtMs - nowMs);
    lane.bytes += bytes;
  }

  #afterDelay(run: () => void): void {
    if (this.#delayMs === 0) run();
    else setTimeout(run, this.#delayMs);
  }
}

function untilDrained(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      socket.off("drain", done).off("close", done);
      resolve();
    };
    socket.on("drain", done).on("close", done);
  });
}
