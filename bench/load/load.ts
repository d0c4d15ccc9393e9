/** Helpers for all loads: their options, opening connections, and the sweep for timeouts. */
import type { Connection, ConnectionOptions } from "./connection.ts";
import type { Target } from "./load-spec.ts";

export interface LoadOptions extends ConnectionOptions {
  readonly requests: number;
  /** Returns the request with this index for this client; both count from 0. */
  readonly request: (index: number, client: number) => Uint8Array;
  /** Called several times per second with the number of completed requests. */
  readonly onProgress?: (completed: number) => void;
  /** Stops new requests; those in flight still complete. */
  readonly signal?: AbortSignal;
}

/** One periodic sweep detects all timeouts, which is cheaper than a timer per request. */
const SWEEP_MS = 20;
/** Connections are opened in batches, because a server's accept queue is short. */
const OPEN_AT_ONCE = 100;

export function toTarget(url: string): Target {
  const { hostname, port } = new URL(url);
  return { hostname, port: Number(port) };
}

/** If a connection cannot be opened, its first request tries again. */
export async function openAll(connections: readonly Pick<Connection, "open">[]): Promise<void> {
  for (let from = 0; from < connections.length; from += OPEN_AT_ONCE) {
    const some = connections.slice(from, from + OPEN_AT_ONCE);
    await Promise.all(some.map((connection) => connection.open()));
  }
}

/** Expires timed-out requests and calls `onSweep` until it is stopped. */
export function startSweep(
  connections: readonly Pick<Connection, "expire">[],
  onSweep: () => void,
): { stop(): void } {
  const timer = setInterval(() => {
    const now = performance.now();
    for (const connection of connections) connection.expire(now);
    onSweep();
  }, SWEEP_MS);
  return { stop: () => clearInterval(timer) };
}
