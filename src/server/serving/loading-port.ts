/**
 * Answers on the Redis port during a long load, so that a liveness probe does not kill the process.
 * A node exists only once its data is in memory, so an empty node stands in for it, and runs the
 * commands that need no data. The real node then takes over the listener with its connections.
 */

import { type Logger, silentLogger } from "#base/logging/log.ts";
import { systemRandom } from "#base/random.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { SlowLog } from "#core/contracts/requests/slow-log.ts";
import { createEngine } from "#core/engine/engine.ts";
import { Node } from "#core/replication/node/node.ts";
import { createForwardingService } from "#core/routing/group/service.ts";
import { groupDirectory } from "#core/routing/peers/directory.ts";
import { Mesh } from "#core/routing/peers/mesh.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { version } from "../../../package.json";
import type { GroupNodeSettings } from "../config/settings.ts";
import { RedisListener, type RedisListenerOptions } from "../redis/connection/listener.ts";
import { createWebSocketNetwork } from "../transport/web-socket-network.ts";
import { type ClientState, createClientState, createCommands } from "./commands.ts";
import { createForward } from "./forward.ts";
import { type ClientSecurity, openClientSecurity } from "./security.ts";
import { startupStep } from "./start-failure.ts";

/**
 * The port opens during a load only if the load is at least this large or this slow. Redis also
 * starts answering only after loading 2 MiB, so users' scripts assume that a server with little
 * data is ready as soon as its port is open.
 */
const LONG = { bytes: 2 * 1024 * 1024, ms: 500 };
const ALONE = {
  role: "leader",
  followers: [],
  members: undefined,
  writeQuorum: 0,
  failoverMs: undefined,
} as const;

export interface LoadProgress {
  readonly loadedBytes: number;
  readonly totalBytes: number;
}

export interface LoadingPortOptions {
  readonly settings: GroupNodeSettings;
  readonly logger: Logger;
  readonly isMember: boolean;
  /** What the INFO of a single node reports as `aof_enabled`. */
  readonly appendOnly: boolean;
}

/**
 * The Redis port during a load. Dispose of it only after the node has stopped, because the
 * connections from that time keep using its clock and security state.
 */
export class LoadingPort implements Disposable {
  readonly security: ClientSecurity;
  readonly clientState: ClientState;
  readonly #options: LoadingPortOptions;
  readonly #clock = new Owner(systemClock);
  readonly #startedAtMs = Date.now();
  /** When a load first reported that it had read something. */
  #readsSinceMs: number | undefined;
  #progress: LoadProgress = { loadedBytes: 0, totalBytes: 0 };
  #open: { readonly listener: RedisListener; readonly standIn: Node } | undefined;

  /** The path of the Unix socket must be free. Throws CommandError. */
  constructor(options: LoadingPortOptions) {
    const { settings, logger } = options;
    this.#options = options;
    this.security = startupStep(() => openClientSecurity(settings, logger));
    this.clientState = createClientState(settings, logger, this.#clock);
  }

  /** Opens the port if the load is long. Throws CommandError if the port is unusable. */
  readonly report = (progress: LoadProgress): void => {
    const nowMs = this.#clock.nowMs();
    this.#progress = progress;
    if (progress.loadedBytes > 0) this.#readsSinceMs ??= nowMs;
    const isSlow = nowMs - (this.#readsSinceMs ?? nowMs) >= LONG.ms;
    if (isSlow || progress.totalBytes >= LONG.bytes) this.open();
  };

  /** Throws CommandError if the port is unusable. */
  open(): void {
    if (this.#open !== undefined) return;
    const { settings, logger, isMember } = this.#options;
    const { standIn, server } = this.#createStandIn();
    const options: RedisListenerOptions = {
      ...settings,
      ...server,
      logger,
      certificates: this.security.certificates,
      access: this.security,
      slowLog: new SlowLog(settings.slowlogThresholdMs, systemClock),
      meter: { writeAcknowledged() {}, writeFailed() {} },
      madeGarbage() {},
      loading: { isMember, info: () => this.#info() },
    };
    this.#open = { listener: startupStep(() => new RedisListener(options)), standIn };
  }

  /** Gives the listener to the node that has loaded. Undefined if the port is still closed. */
  handOver(parts: RedisListenerOptions): RedisListener | undefined {
    const open = this.#open;
    this.#open = undefined;
    open?.listener.finishLoading(parts);
    // Stop the stand-in but not the clock, which owns the timers of the connections made during the
    // load.
    open?.standIn.stop();
    return open?.listener;
  }

  [Symbol.dispose](): void {
    this.#open?.listener.close();
    this.#open?.standIn.stop();
    this.#clock.end();
    this.security[Symbol.dispose]();
  }

  #createStandIn() {
    const settings = { ...this.#options.settings, ...ALONE };
    const network = createWebSocketNetwork();
    const parts = { settings, network, clock: this.#clock, logger: silentLogger };
    const node: Node = new Node({
      ...parts,
      random: systemRandom,
      storage: createMemoryStorage(),
      createEngine: (leader) => createEngine(leader, interpreter),
    });
    const { server, interpreter } = createCommands({
      ...parts,
      node,
      version,
      service: createForwardingService(node, { ...parts, forward: createForward(node, network) }),
      peers: new Mesh({ ...parts, node, directory: groupDirectory(node) }),
      durable: settings.dataDirectory !== undefined,
      stalls: () => ({ count: 0, totalMs: 0, longestMs: 0 }),
      clientState: this.clientState,
    });
    // Start only the role. `Node.start` would also install this temporary node's hook in the
    // scheduler, replacing the real node's hook.
    node.group.roles.start();
    return { standIn: node, server };
  }

  #info() {
    const { totalBytes } = this.#progress;
    const loadedBytes = Math.min(totalBytes, Math.round(this.#progress.loadedBytes));
    return {
      loading: 1,
      ...(!this.#options.isMember && { aof_enabled: Number(this.#options.appendOnly) }),
      loading_start_time: Math.floor(this.#startedAtMs / 1_000),
      loading_total_bytes: totalBytes,
      loading_loaded_bytes: loadedBytes,
      loading_loaded_perc: ((100 * loadedBytes) / (totalBytes || 1)).toFixed(2),
      loading_eta_seconds: this.#secondsFor((totalBytes - loadedBytes) / (loadedBytes || 1)),
    };
  }

  /**
   * Estimates the remaining load time in seconds. It is never 0, because ioredis waits this long
   * before it asks again.
   */
  #secondsFor(shareOfElapsed: number): number {
    const nowMs = this.#clock.nowMs();
    const seconds = Math.floor((nowMs - (this.#readsSinceMs ?? nowMs)) / 1_000);
    return Math.max(1, Math.round(seconds * shareOfElapsed));
  }
}
