/** What every serving process shares: its port, its signals, and the order in which it ends. */

import type { Server } from "bun";
import { version } from "../../package.json";
import type { KvService } from "../api/service.ts";
import type { Listeners } from "../base/listeners.ts";
import type { CountingLogger } from "../base/log.ts";
import { stopSignals } from "../base/stop-signals.ts";
import type { ReadSettings } from "../config/read-settings.ts";
import type { CommonSettings } from "../config/settings.ts";
import { Connections } from "../http/server/connections.ts";
import { listen, type PeerSockets } from "../http/server/server.ts";
import { type Security, startSecurity } from "./security.ts";
import { orRefuse } from "./start-failure.ts";

/** Time for the last answers; connections that clients keep open are closed after it. */
const LAST_ANSWERS_MS = 100;

/** What a node of one role is started with. */
export interface Asked<S> {
  readonly asked: S;
  readonly described: ReadSettings["described"];
  readonly logger: CountingLogger;
  /** Set where the node is one of several in this process, and no signal ends it. */
  readonly owner?: Owner | undefined;
}

/** The ways into a node. */
export interface Doors {
  readonly port: number;
  readonly redisPort: number | undefined;
  readonly service: KvService;
}

/** Who has started a node within this process. */
export interface Owner {
  started(doors: Doors): void;
  /** Resolves when the node is to stop. */
  readonly stops: Promise<void>;
}

/** What answers at the port. */
export interface Answering {
  fetch(request: Request): Response | Promise<Response>;
  /** The process was told to stop: finishes what is under way. */
  end(): void | Promise<void>;
}

export interface ServeOptions<Link> extends Asked<CommonSettings> {
  /** The longest that a request may take. */
  readonly requestMsMax: number;
  /** Undefined where no links are taken. */
  readonly peers?: PeerSockets<Link>;
  /** Called once the port is taken. */
  start(parts: {
    readonly port: number;
    readonly connections: Connections;
    readonly security: Security;
    /** Takes what is to be closed when the server has ended, however that comes. */
    closeLast(store: { close(): void }): void;
  }): Answering;
}

/** Serves until the process is told to stop. Throws CommandError where the port can't be used. */
export async function serveProcess<Link>(options: ServeOptions<Link>): Promise<void> {
  const { asked, described, logger, owner, start, ...others } = options;
  const { host, port, idleTimeoutMs, maxConnections } = asked;
  const connections = new Connections({ connectionsMax: maxConnections, logger });
  let answering: Answering;
  const fetch = (request: Request) => answering.fetch(request);
  using security = orRefuse(() => startSecurity(asked, logger, (): number => server.port));
  const { certificates, access } = security;
  const server = orRefuse(() =>
    listen({ ...others, host, port, idleTimeoutMs, connections, certificates, access, fetch }),
  );
  const stores: { close(): void }[] = [];
  try {
    answering = start({
      port: server.port,
      security,
      connections,
      closeLast: (store) => stores.push(store),
    });
    logger.info("node.started", { version, url: server.newest.url.href, ...described });
    security.warn();
    const signal = await (owner?.stops ?? nextStopSignal());
    logger.info("node.stopping", { signal });
    await answering.end();
  } finally {
    await endServer(server, connections);
    for (const store of stores) store.close();
  }
  logger.info("node.stopped");
}

function nextStopSignal(): Promise<NodeJS.Signals> {
  return new Promise((resolve) => {
    for (const signal of stopSignals()) process.once(signal, resolve);
  });
}

/** Lets the last answers out, and closes what is still open then. */
export async function endServer<D>(
  server: Listeners<Server<D>>,
  connections: Connections,
): Promise<void> {
  connections.stop();
  await Promise.race([server.stop(), Bun.sleep(LAST_ANSWERS_MS)]);
  await server.stop(true);
}
