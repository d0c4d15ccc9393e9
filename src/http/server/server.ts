/** The node's one port: HTTP for clients, and the links of other nodes. */

import type { BunRequest, Server, WebSocketHandler } from "bun";
import { PEER_PATH } from "../../api/forward-port.ts";
import { Listeners, PortError } from "../../base/listeners.ts";
import type { Access } from "../../security/access.ts";
import type { Certificates, ServerTls } from "../../security/certificates.ts";
import { gatePeer } from "../access/peer-gate.ts";
import { refuseRewrittenUrl, routesBySegments } from "../request/rewritten-url.ts";
import type { Connections } from "./connections.ts";
import { refuseBrowserLink } from "./cross-site.ts";

/** Takes over the requests that become links between nodes. */
export interface PeerSockets<Data> {
  readonly handlers: WebSocketHandler<Data>;
  /** True if the request has become a link. */
  upgrade(request: Request, server: Server<Data>): boolean;
}

export interface ListenOptions<Data> {
  readonly host: string;
  /** 0 takes a free one. */
  readonly port: number;
  /** How long a request may take before its connection counts as idle. */
  readonly requestMsMax: number;
  readonly idleTimeoutMs: number;
  readonly connections: Connections;
  /** Undefined where no links are taken: at a controller. */
  readonly peers?: PeerSockets<Data>;
  readonly certificates?: Certificates;
  /** Undefined where everybody gets in. */
  readonly access?: Access | undefined;
  readonly fetch: (request: Request) => Response | Promise<Response>;
}

/** Bun closes a connection after at most this many seconds without traffic. */
const IDLE_SECONDS_MAX = 255;
/** Beyond the longest request: its answer must not be cut off by the idle time. */
const IDLE_MARGIN_MS = 10_000;
/** The app looks at the length itself and answers 413 in JSON; Bun's own answer has no body. */
const REQUEST_BYTES_MAX = Number.MAX_SAFE_INTEGER;

/** No request becomes a socket; a page that asks for one is told the same as elsewhere. */
const NO_SOCKETS = { handlers: { message() {} }, upgrade: () => false };

/** Starts to listen; throws PortError if it can't. */
export function listen<Data>(options: ListenOptions<Data>): Listeners<Server<Data>> {
  const { host, peers = NO_SOCKETS, connections, certificates, access, fetch } = options;
  const withHost = certificates?.server === undefined ? withAnyHost : withLongHost;

  function answer(received: Request, server: Server<Data>) {
    const request = withHost(received, connections);
    // Before anything else: however many clients there are, nodes must find each other.
    if (isPath(request.url, PEER_PATH)) {
      const wantsLink = request.headers.has("upgrade");
      const answered =
        (wantsLink ? refuseBrowserLink(request) : undefined) ??
        (access && gatePeer(request, access, connections)) ??
        (wantsLink ? connections.refuseLink() : undefined);
      if (answered !== undefined) return answered;
      if (wantsLink && peers.upgrade(received, server)) return undefined;
    }
    const { params } = received as Partial<BunRequest>;
    const answered =
      connections.refuseRequest(request) ?? refuseRewrittenUrl(request, params) ?? fetch(request);
    return server === servers.newest ? answered : withConnectionClose(answered);
  }

  function open(port: number, tls: ServerTls | undefined, reusePort: boolean): Server<Data> {
    try {
      return Bun.serve<Data>({
        ...{ hostname: host, port, reusePort, ...(tls && { tls }) },
        development: false,
        idleTimeout: idleSeconds(options),
        maxRequestBodySize: REQUEST_BYTES_MAX,
        websocket: peers.handlers,
        routes: routesBySegments(answer),
        fetch: answer,
      });
    } catch (error) {
      throw new PortError({ host, port, setting: "PORT" }, error);
    }
  }

  // Not shared: a second node on this port would take half of the connections without a word.
  const servers = new Listeners(open(options.port, certificates?.server, false));
  connections.watch(servers);
  // By then each connection has had its last answer, or was closed for being idle.
  const drainMs = 1000 * (idleSeconds(options) || IDLE_SECONDS_MAX) + IDLE_MARGIN_MS;
  certificates?.onRenewal((tls) => {
    servers.replace((shared) => open(servers.port, tls, shared), drainMs);
  });
  return servers;
}

/** Tells the client to connect anew for its next request, and so to meet the new certificate. */
async function withConnectionClose(answer: Response | Promise<Response>): Promise<Response> {
  const response = await answer;
  response.headers.set("connection", "close");
  return response;
}

/** A request without a usable Host header has a URL without a host, which routers can't read. */
function withAnyHost(request: Request, connections: Connections): Request {
  const { url } = request;
  return url.startsWith("/") ? connections.withUrl(request, `http://localhost${url}`) : request;
}

/**
 * The same with TLS, where Elysia takes a host to have three letters at least. Behind a shorter one
 * it would read another path than the guard has let through.
 */
function withLongHost(request: Request, connections: Connections): Request {
  const { url } = request;
  const start = url.startsWith("/") ? 0 : url.indexOf("/", "https://".length);
  if (start >= "https://abc".length) return request;
  return connections.withUrl(request, `https://localhost${url.slice(start)}`);
}

/** 0, for never, where a request may take longer than the server can count. */
function idleSeconds(options: { requestMsMax: number; idleTimeoutMs: number }): number {
  const { requestMsMax, idleTimeoutMs } = options;
  const seconds = Math.ceil(Math.max(idleTimeoutMs, requestMsMax + IDLE_MARGIN_MS) / 1000);
  return seconds > IDLE_SECONDS_MAX ? 0 : seconds;
}

/** Whether a request's URL is exactly this path; a key may end like it. */
function isPath(url: string, path: string): boolean {
  return (
    url.endsWith(path) && url.indexOf("/", url.indexOf("://") + 3) === url.length - path.length
  );
}
