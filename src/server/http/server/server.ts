/** The node's main port, which serves both HTTP clients and links from other nodes. */

import type { BunRequest, Server, WebSocketHandler } from "bun";
import { Listeners, PortError } from "#base/net/listeners.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { named } from "#base/text/terms.ts";
import {
  IDENTIFY_HEADER,
  PEER_PATH,
  PROGRESS_HEADER,
} from "#core/contracts/interfaces/forward-port.ts";
import type { Access } from "../../security/access.ts";
import type { Certificates, ServerTls } from "../../security/certificates.ts";
import { refuseBrowserLink } from "../access/cross-site.ts";
import { gatePeer } from "../access/guard.ts";
import type { Screen } from "../access/screen.ts";
import type { Connections } from "../connections.ts";
import { routesBySegments } from "../request/path-shapes.ts";
import { refuseRewrittenUrl } from "../request/rewritten-url.ts";
import { hasLargeBody, UnreadBodies } from "../request/unread-bodies.ts";
import { NO_STORE } from "../response/answers.ts";

/** Handles the requests that are upgraded to links between nodes. */
export interface PeerSockets<Data> {
  readonly handlers: WebSocketHandler<Data>;
  upgrade(request: Request, server: Server<Data>): boolean;
}

export interface ListenOptions<Data> {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** How long a request may take before its connection counts as idle. */
  readonly requestMsMax: number;
  readonly idleTimeoutMs: number;
  readonly connections: Connections;
  /** Undefined on a controller, which accepts no links. */
  readonly peers?: PeerSockets<Data>;
  /**
   * This node's identity. A peer that has dialed a cached IP address requests it, to check which
   * node it has reached.
   */
  readonly identity?: { readonly own: object };
  readonly certificates?: Certificates;
  /** Undefined if access control is off. */
  readonly access?: Access | undefined;
  /** Undefined if every machine and every host name is served. */
  readonly screen?: Screen | undefined;
  /**
   * Whether 127.0.0.1 gets a listener of its own. Its requests need no lookup of the client's
   * address, which would add a tenth to the cost of a read.
   */
  readonly separatesLoopback?: boolean;
  readonly fetch: (request: Request) => Response | Promise<Response>;
}

/** Bun closes a connection after at most this many seconds without traffic. */
const IDLE_SECONDS_MAX = 255;
/** Added to the longest request time, so that the idle timeout never cuts off a response. */
const IDLE_MARGIN_MS = 10_000;
/** Disables Bun's limit, whose 413 has no body. The app checks the size and returns 413 as JSON. */
const REQUEST_BYTES_MAX = Number.MAX_SAFE_INTEGER;
/** The limit of a request's headers, including a URL with two keys of 16 KiB in base64. */
const HEADER_BYTES_MAX = 64 * 1024;
const PEER_NAME_MAX = 256;

/**
 * The socket handlers of a server that accepts no links from other nodes. A browser that asks for a
 * link still gets the usual error.
 */
const NO_SOCKETS = { handlers: { message() {} }, upgrade: () => false };

/** Starts listening. Throws PortError on failure. */
export function listen<Data>(options: ListenOptions<Data>): Listeners<Server<Data>> {
  const { host, peers = NO_SOCKETS, connections, certificates, access, fetch } = options;
  const { screen } = options;
  const withHost = certificates?.server === undefined ? withAnyHost : withLongHost;
  const unread = new UnreadBodies(systemClock, () => connections.hasAmpleRoom);

  function answer(received: Request, server: Server<Data>) {
    const denied = screen?.(received, server === loopback);
    if (denied) return denied;
    const request = withHost(received, connections);
    // Handle peers first: nodes must be able to connect however many clients there are.
    if (isPath(request.url, PEER_PATH)) {
      const wantsLink = request.headers.has("upgrade");
      const answered =
        (wantsLink ? refuseBrowserLink(request) : undefined) ??
        (access && gatePeer(request, access, connections)) ??
        (wantsLink ? connections.refuseLink(request) : takeProgressReport(request));
      if (answered !== undefined) return answered;
      if (options.identity && request.headers.has(IDENTIFY_HEADER)) {
        return Response.json(options.identity.own, { headers: { "cache-control": NO_STORE } });
      }
      if (wantsLink && peers.upgrade(received, server)) return undefined;
    }
    const { params } = received as Partial<BunRequest>;
    const answered =
      connections.refuseRequest(request) ?? refuseRewrittenUrl(request, params) ?? fetch(request);
    const isCurrent = server === servers.newest || server === loopback;
    const response = isCurrent ? answered : withConnectionClose(answered);
    return hasLargeBody(request) ? unread.before(response, request) : response;
  }

  function open(
    port: number,
    tls: ServerTls | undefined,
    reusePort: boolean,
    hostname = host,
  ): Server<Data> {
    // `Bun.serve` has no option for the header limit. The executable sets it with a flag, which
    // saves loading node:http.
    if (!process.execArgv.includes(`--max-http-header-size=${HEADER_BYTES_MAX}`)) {
      Reflect.set(process.getBuiltinModule("node:http"), "maxHeaderSize", HEADER_BYTES_MAX);
    }
    try {
      return Bun.serve<Data>({
        hostname,
        port,
        reusePort,
        // Bun's server can't verify an optional client certificate, so it requests only a required
        // one.
        ...(tls && { tls: { ...tls, requestCert: tls.rejectUnauthorized ?? false } }),
        development: false,
        idleTimeout: idleSeconds(options),
        maxRequestBodySize: REQUEST_BYTES_MAX,
        websocket: peers.handlers,
        routes: routesBySegments(answer),
        fetch: answer,
      });
    } catch (error) {
      const setBy = { host: named("HOST"), port: named("PORT") };
      throw new PortError({ host, port, setBy }, error);
    }
  }

  // No port reuse: a second node on this port would silently take half of the connections.
  const servers = new Listeners(open(options.port, certificates?.server, false));
  // A renewed certificate would have to replace both listeners.
  const loopback =
    options.separatesLoopback && certificates?.server === undefined
      ? servers.addBeside(() => open(servers.port, undefined, true, "127.0.0.1"))
      : undefined;
  connections.watch(servers);
  // After this time, every connection has had its last response or has timed out.
  const drainMs = 1000 * (idleSeconds(options) || IDLE_SECONDS_MAX) + IDLE_MARGIN_MS;
  certificates?.onRenewal((tls) => {
    servers.replace((shared) => open(servers.port, tls, shared), drainMs);
  });
  return servers;
}

/**
 * Handles a peer's report that it is busy with long work, and so is silent but alive. Returns
 * undefined for any other request.
 */
function takeProgressReport({ headers }: Request): Response | undefined {
  const peer = headers.get(PROGRESS_HEADER);
  if (peer === null || peer.length > PEER_NAME_MAX) return undefined;
  systemClock.longWork.reported(peer);
  return new Response(null, { status: 204, headers: { "cache-control": NO_STORE } });
}

/** Makes the client reconnect for its next request, so that it gets the new certificate. */
async function withConnectionClose(answer: Response | Promise<Response>): Promise<Response> {
  const response = await answer;
  response.headers.set("connection", "close");
  return response;
}

/** Without a valid Host header the URL has no host, and routers can't parse it. */
function withAnyHost(request: Request, connections: Connections): Request {
  const { url } = request;
  return url.startsWith("/") ? connections.withUrl(request, `http://localhost${url}`) : request;
}

/**
 * With TLS, Elysia also assumes that the host has at least three characters. With a shorter one it
 * would route a different path than the one the guard checked.
 */
function withLongHost(request: Request, connections: Connections): Request {
  const { url } = request;
  const start = url.startsWith("/") ? 0 : url.indexOf("/", "https://".length);
  if (start >= "https://abc".length) return request;
  return connections.withUrl(request, `https://localhost${url.slice(start)}`);
}

/** Returns 0 (no timeout) if a request may take longer than the server's maximum timeout. */
function idleSeconds(options: { requestMsMax: number; idleTimeoutMs: number }): number {
  const { requestMsMax, idleTimeoutMs } = options;
  const seconds = Math.ceil(Math.max(idleTimeoutMs, requestMsMax + IDLE_MARGIN_MS) / 1000);
  return seconds > IDLE_SECONDS_MAX ? 0 : seconds;
}

/**
 * Whether the URL's path is exactly `path`. A suffix check is not enough: a key can end like it.
 */
function isPath(url: string, path: string): boolean {
  return (
    url.endsWith(path) && url.indexOf("/", url.indexOf("://") + 3) === url.length - path.length
  );
}
