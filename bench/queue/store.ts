/** What the failover experiment needs from a replicated store. */
import type { RedisOptions } from "bullmq";
import { freePorts } from "../cluster/node-process.ts";
import { DelayingProxy } from "../remote/delaying-proxy.ts";

export interface StoreOptions {
  /** An empty directory for configuration files. */
  readonly directory: string;
  readonly logDirectory: string;
  /** How long the leader must be silent to count as failed. */
  readonly timeoutMs: number;
  /** The delay between nodes in each direction. With 0, they connect directly. */
  readonly delayMs: number;
}

export interface Store extends AsyncDisposable {
  readonly description: string;
  /** How ioredis finds a node that serves it. */
  readonly connection: RedisOptions;
  /**
   * Kills the leader, waits for its successor, and restarts the killed node without its data.
   * Resolves when all three nodes replicate again, with the `performance.now()` of the kill.
   */
  failOver(): Promise<number>;
}

/** Starts a proxy in front of `port`, which closes with `stack`, and returns the proxy's port. */
export function delayPort(port: number, delayMs: number, stack: AsyncDisposableStack): number {
  if (delayMs === 0) return port;
  const [proxyPort = 0] = freePorts(1);
  stack.use(new DelayingProxy(proxyPort, port)).delayMs = delayMs;
  return proxyPort;
}
