/** The HTTP server of a node that runs in the test's own process. */

import { type LogFields, type Logger, silentLogger } from "#base/logging/log.ts";
import type { AcceptLink } from "#core/links/network.ts";
import { Connections } from "#server/http/connections.ts";
import { listen } from "#server/http/server/server.ts";
import { endServer } from "#server/serving/process.ts";
import { createWebSocketNetwork } from "#server/transport/web-socket-network.ts";

/** What `createApp` and `createControllerApp` return. */
interface App {
  fetch(request: Request): Response | Promise<Response>;
}

/** A node, worker or controller with such a server. */
export interface HttpMember {
  readonly url: string;
  /** The lines that it logged at error level. */
  readonly errors: string[];
  /** The app's routes. */
  readonly routes: readonly { readonly method: string; readonly path: string }[];
  /** Stops at once, like a killed process. */
  stop(): Promise<void>;
}

/** A server on a free port. Its node is attached afterwards. */
export class HttpServer {
  /** The lines that its node logged at error level. */
  readonly errors: string[] = [];
  readonly logger: Logger = {
    ...silentLogger,
    error: (event: string, fields?: LogFields) => {
      this.errors.push(`${event} ${JSON.stringify(fields ?? {})}`);
    },
  };
  readonly connections = new Connections({ connectionsMax: 4_096, logger: this.logger });
  readonly port: number;
  readonly url: string;
  readonly #server: ReturnType<typeof listen>;
  app: App | undefined;

  /** `accept` receives links from other nodes; a controller has none. */
  constructor(requestMsMax: number, accept?: AcceptLink) {
    const peers = accept && createWebSocketNetwork().peerSockets(accept);
    this.#server = listen({
      host: "127.0.0.1",
      port: 0,
      requestMsMax,
      idleTimeoutMs: 30_000,
      connections: this.connections,
      ...(peers && { peers }),
      fetch: (request) => (this.app as App).fetch(request),
    });
    this.port = this.#server.port;
    this.url = `http://127.0.0.1:${this.port}`;
  }

  /** Stops at once, like a killed process. */
  async kill(): Promise<void> {
    this.connections.stop();
    await this.#server.stop(true);
  }

  /** Stops gracefully, like a process that gets SIGTERM. */
  async end(): Promise<void> {
    await endServer(this.#server, this.connections);
  }
}
