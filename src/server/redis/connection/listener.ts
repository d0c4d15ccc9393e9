/** The listeners on the node's Redis port and Unix socket. */

import type { Socket, SocketHandler, TCPSocketListener, UnixSocketListener } from "bun";
import { poll } from "#base/clock.ts";
import type { ProtectedMode } from "#base/endpoints/loopback.ts";
import { Listeners, PortError } from "#base/net/listeners.ts";
import { FIRST_RESERVED } from "#base/net/open-files.ts";
import { freezeReceiveBuffer } from "#base/net/shared-port.ts";
import { listenWithMode } from "#base/net/unix-socket.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { named } from "#base/text/terms.ts";
import type { RedisCounts } from "#core/contracts/interfaces/service.ts";
import type { RedisPlace } from "../../config/settings.ts";
import type { Excerpt, RedisClient } from "../../contracts/activity.ts";
import type { Certificates, ServerTls } from "../../security/certificates.ts";
import { isServed, logDenial, refusalIn } from "../../security/protected-mode.ts";
import type { Server } from "../session/client.ts";
import { serveClientList } from "../session/client-list.ts";
import type { RedisParts } from "../session/parts.ts";
import { Connection, type Turn } from "./connection.ts";

/** How long the listener with the old certificate stays open for handshakes in progress. */
const DRAIN_MS = 10_000;
const IDLE_CHECK_EVERY_MS = 500;
/**
 * The read-ahead budget that a connection needs for full reads. The runtime reads up to half of
 * this at once, before the connection can be paused. Connections beyond the budget keep a small
 * receive buffer in the OS, which limits each read.
 */
const FULL_READ_BYTES = 1024 * 1024;

const TLS = { tls: true } as const;

type Data = Connection | undefined;

export interface RedisListenerOptions extends RedisParts {
  readonly clients: Server["clients"];
  readonly host: string;
  readonly redisPort: number | undefined;
  readonly redisPlaces: readonly RedisPlace[] | undefined;
  readonly protectedMode: ProtectedMode | undefined;
  readonly redisSocket: string | undefined;
  readonly redisSocketMode: number;
  readonly redisKeepAliveSeconds: number;
  readonly certificates: Certificates;
  /** How long a connection may stay open without a required TLS handshake or token. */
  readonly idleTimeoutMs: number;
  /** Replaces `Bun.listen` in the simulator, which has its own sockets. */
  readonly listen?: typeof Bun.listen;
}

export class RedisListener {
  readonly #options: RedisListenerOptions;
  readonly #server: Server;
  readonly #listeners: Listeners<TCPSocketListener<Data>>[] = [];
  readonly #unix: UnixSocketListener<Data> | undefined;
  readonly #connections = new Set<Connection>();
  readonly #turn: Turn = { readers: [], writers: [] };
  readonly #checking: Owner;
  #idleCheckedAtMs = Number.NEGATIVE_INFINITY;

  /** Starts listening. Throws PortError or SocketFileError on failure. */
  constructor(options: RedisListenerOptions) {
    const { redisPort, redisSocket, redisPlaces } = options;
    this.#options = options;
    this.#server = { ...options, monitors: new Set() };
    serveClientList(this.#server);
    const { clock } = options;
    this.#checking = new Owner(clock);
    clock.scheduler.checks.every(this.#checking, IDLE_CHECK_EVERY_MS, () => this.#closeIdle());
    if (redisSocket !== undefined) this.#unix = this.#listenAt(redisSocket);
    if (redisPort === undefined) return;
    try {
      for (const place of redisPlaces ?? [defaultPlace(options)]) this.#open(place);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  get port(): number | undefined {
    return this.#listeners[0]?.port;
  }

  /**
   * Serves all connections with these parts from now on. The parts must have the same ClientState
   * as the earlier ones.
   */
  finishLoading(parts: RedisListenerOptions): void {
    Object.assign(this.#server, parts, { loading: undefined });
    serveClientList(this.#server);
    for (const { client } of this.#connections) client.nodeChanged();
  }

  counts(): RedisCounts {
    const { counts, channels } = this.#server;
    const droppedSubscribers = channels.deliveries.dropped;
    return { ...counts, open: this.#connections.size, droppedSubscribers };
  }

  /** The `limit` most recently active clients. */
  clients(limit: number): Excerpt<RedisClient> {
    const { clients } = this.#server;
    const nowMs = performance.now();
    const active = [...clients.values()].sort((one, other) => other.activeAtMs - one.activeAtMs);
    const items = active.slice(0, limit).map((client) => {
      const { id, address, labels, token, command } = client;
      return {
        id,
        address,
        name: labels.name,
        library: `${labels["lib-name"]} ${labels["lib-ver"]}`.trim(),
        tokenName: token?.name ?? "",
        lastCommand: command?.typed ?? "",
        subscriptions: client.subscriber?.count ?? 0,
        ageMs: Math.round(nowMs - client.connectedAtMs),
        idleMs: Math.round(nowMs - client.activeAtMs),
      };
    });
    return { count: clients.size, items };
  }

  /** Stops accepting commands, and resolves when those in progress have been answered. */
  async drain(): Promise<void> {
    this.#unix?.stop();
    await Promise.all(this.#listeners.map((each) => each.stop()));
    for (const connection of this.#connections) connection.quit();
    await poll(this.#server.clock, () => !this.#connections.values().some(({ busy }) => busy), {});
  }

  close(): void {
    this.#checking.end();
    this.#unix?.stop(true);
    for (const each of this.#listeners) void each.stop(true);
  }

  #closeIdle(): void {
    const { clock, clientLimits } = this.#server;
    if (clientLimits.idleSeconds === 0) return;
    const nowMs = clock.nowMs();
    // Measure idle time only up to the previous check. If the node has just stalled, clients may
    // have sent input since then that is still unread.
    const cutoffMs = this.#idleCheckedAtMs - clientLimits.idleSeconds * 1_000;
    this.#idleCheckedAtMs = nowMs;
    for (const connection of this.#connections) {
      if (connection.idleSinceMs(nowMs) <= cutoffMs) connection.kill();
    }
  }

  #handlers(tls: ServerTls | undefined, path?: string): SocketHandler<Data> {
    const server = this.#server;
    const denialOf = (socket: Socket<Data>) => this.#denialOf(socket, path);
    return {
      open: (opened) => this.#accept(opened, tls === undefined, path),
      handshake(opened, succeeded, error) {
        // The runtime reports an error even for an optional client certificate that is missing.
        const isChecked = tls?.rejectUnauthorized || opened.getPeerX509Certificate() !== undefined;
        if (!succeeded || (isChecked && error)) opened.terminate();
        else if (opened.data === undefined) opened.end(denialOf(opened) ?? FULL);
        else if (opened.data.client.admitted) opened.timeout(0);
      },
      data({ data: connection }, bytes) {
        server.madeGarbage(bytes.length);
        server.counts.receivedBytes += bytes.length;
        connection?.received(bytes);
      },
      timeout(silent) {
        if (silent.data?.client.token === undefined) silent.terminate();
      },
      drain: ({ data }) => data?.drained(),
      end: ({ data }) => data?.ended(),
      close: ({ data }) => data?.closed(),
    };
  }

  #listenAt(path: string): UnixSocketListener<Data> {
    const options = { unix: path, socket: this.#handlers(undefined, path), allowHalfOpen: true };
    return listenWithMode(path, this.#options.redisSocketMode, () => Bun.listen(options));
  }

  #open(place: RedisPlace): void {
    const { certificates } = this.#options;
    try {
      const listeners = new Listeners(this.#listen(place, place.tls && certificates.server, false));
      this.#listeners.push(listeners);
      if (place.tls === undefined) return;
      certificates.onRenewal((tls) => {
        listeners.replace((shared) => this.#listen(place, tls, shared), DRAIN_MS);
      });
    } catch (error) {
      const { code } = (error as PortError).cause as NodeJS.ErrnoException;
      if (!place.isOptional || code === "EADDRINUSE" || code === "EACCES") throw error;
    }
  }

  #listen(place: RedisPlace, tls: ServerTls | undefined, reusePort: boolean) {
    const { listen = Bun.listen } = this.#options;
    const { host: hostname, port, ipv6Only } = place;
    const socket = this.#handlers(tls);
    const options = { allowHalfOpen: true, reusePort, exclusive: !reusePort, ipv6Only };
    try {
      return listen<Data>({ hostname, port, socket, ...options, ...(tls && { tls }) });
    } catch (error) {
      throw new PortError(place, error);
    }
  }

  /** The error for a client that protected mode refuses. */
  #denialOf(socket: Socket<Data>, socketPath: string | undefined): string | undefined {
    const { protectedMode: mode } = this.#options;
    if (mode === undefined || socketPath !== undefined) return undefined;
    return isServed(mode, socket.remoteAddress ?? "")
      ? undefined
      : `-DENIED ${refusalIn(mode)}\r\n`;
  }

  #accept(socket: Socket<Data>, isPlain: boolean, socketPath: string | undefined): void {
    const { clients, counts, clientLimits, budgets } = this.#server;
    // A client that never reads must not keep a stopped node's process alive.
    socket.unref();
    socket.timeout(Math.ceil(this.#options.idleTimeoutMs / 1_000));
    const handle = "fd" in socket ? Number(socket.fd) : -1;
    const isReserved = handle >= FIRST_RESERVED;
    const denial = this.#denialOf(socket, socketPath);
    if (clients.size >= clientLimits.connectionsMax || isReserved || denial !== undefined) {
      counts.refused += 1;
      if (denial !== undefined) logDenial(this.#options.logger, socket.remoteAddress ?? "");
      // With TLS, the error can be sent only after the handshake, which a client could delay for a
      // long time. So a TLS connection that uses a reserved file descriptor is closed at once.
      if (isPlain) socket.end(denial ?? FULL);
      else if (isReserved) socket.terminate();
      return;
    }
    if (handle >= 0 && clients.size >= budgets.readAhead.bytesMax / FULL_READ_BYTES) {
      freezeReceiveBuffer(handle);
    }
    socket.setNoDelay(true);
    const { redisKeepAliveSeconds } = this.#options;
    if (redisKeepAliveSeconds > 0) socket.setKeepAlive(true, redisKeepAliveSeconds * 1_000);
    const done = (): void => {
      this.#connections.delete(connection);
      clients.delete(connection.client.id);
      this.#server.monitors.delete(connection.client);
    };
    const from = { turn: this.#turn, socketPath, usesTls: !isPlain, done };
    const connection = new Connection(socket, this.#server, from);
    socket.data = connection;
    this.#connections.add(connection);
    clients.set(connection.client.id, connection.client);
    if (isPlain && connection.client.admitted) socket.timeout(0);
  }
}

function defaultPlace({ host, port, certificates }: RedisListenerOptions): RedisPlace {
  const setBy = { host: named("HOST"), port: named("REDIS_PORT") };
  return { host, port, setBy, isOptional: false, ipv6Only: false, ...(certificates.server && TLS) };
}

const FULL = "-ERR max number of clients reached\r\n";
