/** What all server processes share: the port, the signal handling and the shutdown sequence. */

import type { Server } from "bun";
import { atMost } from "#base/clock.ts";
import type { CountingLogger } from "#base/logging/log.ts";
import type { Listeners } from "#base/net/listeners.ts";
import { catchStopSignals } from "#base/process/stop-signals.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { checkMemory } from "#base/work/progress.ts";
import type { ReadStalls } from "#core/contracts/api/status.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { version } from "../../../package.json";
import { type ReadSettings, redisUrlOf } from "../config/read-settings.ts";
import type { CommonSettings } from "../config/settings.ts";
import type { OnLinkRules } from "../contracts/link-rules.ts";
import { createScreen } from "../http/access/screen.ts";
import { Connections } from "../http/connections.ts";
import { listen, type PeerSockets } from "../http/server/server.ts";
import type { LoadingPort } from "./loading-port.ts";
import { ProgressReports, type ProgressReportsParts } from "./progress/progress-reports.ts";
import { openClientSecurity, type Security, startSecurity } from "./security.ts";
import { StallMonitor, TICK_EVERY_MS } from "./stall-monitor.ts";
import { startupStep } from "./start-failure.ts";

/** How long the last responses get before the remaining client connections are closed. */
const LAST_ANSWERS_MS = 100;
/** How often the list of peers is checked for new names. */
const WATCH_EVERY_MS = 250;

/** The inputs for starting a node of one role. */
export interface ServeInput<S> {
  readonly configured: S;
  readonly described: ReadSettings["described"];
  readonly logger: CountingLogger;
  /** Set if the node is one of several in this process. It then ignores signals. */
  readonly embedder?: Embedder | undefined;
  /** Supplies link faults, if fault injection is enabled. */
  readonly onLinkRules?: OnLinkRules | undefined;
  /** Set if the Redis port answers during a long load. */
  readonly loadingPort?: LoadingPort | undefined;
  /** Called once the process serves clients. */
  readonly onStarted?: (() => void) | undefined;
}

/** The ports and the service through which a node can be reached. */
export interface Endpoints {
  readonly port: number;
  readonly redisPort: number | undefined;
  readonly service: KvService;
}

/** The code that runs a node inside its own process. */
export interface Embedder {
  started(endpoints: Endpoints): void;
  /** Resolves when the node should stop. */
  readonly stops: Promise<void>;
}

/** The application that handles requests on the port. */
export interface Application {
  fetch(request: Request): Response | Promise<Response>;
  /** Shuts down gracefully, finishing the requests in progress. The result is awaited. */
  end(): unknown;
  /** The last step of a stop, once all stores are closed. It may throw CommandError. */
  finish?(): Promise<void> | undefined;
  /** The URLs of all servers that the application may have to connect to. */
  peers(): readonly string[];
  /**
   * The peers that get progress reports during a long command. Undefined if the process never runs
   * such commands.
   */
  readonly recipients?: ProgressReportsParts["recipients"];
}

/** What the process provides to its application. */
export interface ProcessParts {
  readonly port: number;
  readonly connections: Connections;
  readonly security: Security;
  readonly stalls: ReadStalls;
  /** Aborts when the process is asked to stop. `start` may then reject with its reason. */
  readonly stopping: AbortSignal;
  /** Registers something to close after the server stops, even on an error. Newest first. */
  closeLast(store: { close(): void }): void;
  /** Shuts the running process down, as a signal would. `cause` is logged. */
  stop(cause: string): void;
}

export interface ServeOptions<Link> extends ServeInput<CommonSettings> {
  /** The longest time that a request may take. */
  readonly requestMsMax: number;
  /** Undefined if the process accepts no links. */
  readonly peers?: PeerSockets<Link>;
  /**
   * Answers requests until `start` has resolved. If it returns undefined, the request waits for
   * `start`.
   */
  readonly whileStarting?: (request: Request) => Response | undefined;
  /** Called once the port is bound. */
  start(parts: ProcessParts): Application | Promise<Application>;
}

/** Serves until the process is asked to stop. Throws CommandError if the port is unusable. */
export async function serveProcess<Link>(options: ServeOptions<Link>): Promise<void> {
  const { configured, described, logger, embedder, start, whileStarting, ...others } = options;
  const { host, port, idleTimeoutMs, maxConnections, opensHttp } = configured;
  // Catch signals before the port opens, so that whoever has seen the node can stop it gracefully.
  const stopSignal = embedder?.stops ?? catchStopSignals();
  const connections = new Connections({ connectionsMax: maxConnections, logger });
  const started = Promise.withResolvers<void>();
  let answer: Application["fetch"] = (request) =>
    whileStarting?.(request) ?? started.promise.then(() => answer(request));
  const fetch = (request: Request) => answer(request);
  const boundPort = (): number => server?.port ?? port;
  using security = secure(options, boundPort);
  const { certificates, access, identity } = security;
  const http = { ...others, host, port, idleTimeoutMs, connections, certificates, access, fetch };
  let peers: Application["peers"] | undefined;
  const screen = createScreen(configured, {
    access,
    connections,
    logger,
    members: () => peers?.(),
  });
  const separatesLoopback = configured.protectedMode === "kvnode";
  const open = () => listen({ ...http, identity, screen, separatesLoopback });
  const server = opensHttp ? startupStep(open) : undefined;
  const stalls = new StallMonitor({ clock: systemClock, logger });
  using checking = new Owner(systemClock);
  const stores: { close(): void }[] = [];
  const stopping = new AbortController();
  const stopRequest = Promise.withResolvers<string>();
  let finish: Application["finish"];
  void stopSignal.then(() => stopping.abort());
  try {
    const application = await start({
      port: boundPort(),
      security,
      connections,
      stalls: stalls.read,
      stopping: stopping.signal,
      closeLast: (store) => stores.push(store),
      stop: stopRequest.resolve,
    });
    answer = (request) => application.fetch(request);
    ({ peers, finish } = application);
    started.resolve();
    const recipients = embedder ? undefined : application.recipients;
    const reports = recipients && new ProgressReports({ ...security, recipients, logger });
    if (reports !== undefined) stores.push(reports);
    const { checks } = systemClock.scheduler;
    const watchNames = () => security.names.watch(application.peers());
    watchNames();
    checks.every(checking, WATCH_EVERY_MS, watchNames);
    checks.every(checking, TICK_EVERY_MS, (gapMs) => {
      stalls.tick(gapMs);
      reports?.tick();
      checkMemory();
    });
    const urls = { url: server?.newest.url.href, redis: redisUrlOf(configured) };
    logger.info("node.started", { version, ...urls, ...described });
    security.warn();
    options.onStarted?.();
    const cause = await Promise.race([stopSignal, stopRequest.promise]);
    logger.info("node.stopping", { signal: cause });
    await application.end();
  } catch (error) {
    if (!stopping.signal.aborted || error !== stopping.signal.reason) throw error;
    logger.info("node.stopping", { signal: await stopSignal });
  } finally {
    if (server !== undefined) await endServer(server, connections);
    try {
      for (const store of stores.toReversed()) store.close();
    } finally {
      // The data in memory must be saved even if its storage has failed to close.
      await finish?.();
    }
  }
  logger.flush();
  logger.info("node.stopped");
}

function secure(
  { configured, logger, loadingPort }: ServeInput<CommonSettings>,
  port: () => number,
) {
  const own = new DisposableStack();
  const clients =
    loadingPort?.security ?? own.use(startupStep(() => openClientSecurity(configured, logger)));
  const security = startSecurity(configured, { logger, clients, port });
  return { ...security, [Symbol.dispose]: () => own.dispose() };
}

/** Waits briefly for the last responses, and then closes all remaining connections. */
export async function endServer<D>(
  server: Listeners<Server<D>>,
  connections: Connections,
): Promise<void> {
  connections.stop();
  await atMost(systemClock, LAST_ANSWERS_MS, server.stop());
  // The connections close at once, but the runtime also waits until their handlers have returned.
  await atMost(systemClock, LAST_ANSWERS_MS, server.stop(true));
}
