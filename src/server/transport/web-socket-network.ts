/**
 * Links over WebSockets. A leader connects to PEER_PATH on the follower's HTTP port, and the
 * follower's server upgrades the connection. Every message is one binary frame.
 */

import type { Server, ServerWebSocket } from "bun";
import { seenFrom } from "#base/endpoints/loopback.ts";
import { DialError, dialDirectly, noteDialedBy, whyClosed } from "#base/net/dial.ts";
import { EXCUSED_MS_MAX } from "#base/scheduling/long-work.ts";
import { REFUSED } from "#core/contracts/protocol/protocol.ts";
import type { AcceptLink, ConnectEvents, Network } from "#core/links/network.ts";
import { FrameEncoder } from "./frames.ts";
import type { LinkFaults } from "./link-faults.ts";
import { FRAME_BYTES_MAX, type Socket } from "./socket.ts";
import { Bundler, type LinkMeter, type LinkParts, SocketLink } from "./socket-link.ts";
import { WebSocketClient } from "./web-socket-client.ts";

const NO_METER: LinkMeter = { sent() {}, received() {} };

interface NetworkParts extends LinkParts {
  readonly faults: LinkFaults | undefined;
}

/** Both ends of a node's links. They share one object, because `together` covers both. */
export interface WebSocketNetwork extends Network {
  /** Creates the server side: `upgrade` for requests to PEER_PATH, and `handlers` for Bun.serve. */
  peerSockets(accept: AcceptLink): ReturnType<typeof createPeerSockets>;
}

/** Creates a network that dials nodes by URL (`http://host:port`). `faults` injects link faults. */
export function createWebSocketNetwork(meter = NO_METER, faults?: LinkFaults): WebSocketNetwork {
  const parts = { encoder: new FrameEncoder(), bundler: new Bundler(), meter, faults };
  return {
    together: parts.bundler.together,
    connect: (address, events) => new DialedSocket(address, events, parts).link,
    peerSockets: (accept) => createPeerSockets(accept, parts),
  };
}

/** The socket of a link that this node dials. Closing it before it connects ends the attempt. */
class DialedSocket implements Socket {
  readonly link: SocketLink;
  readonly #attempt = new AbortController();
  /** Undefined until the TCP connection is open. */
  #connected: Socket | undefined;

  constructor(address: string, events: ConnectEvents, parts: NetworkParts) {
    const { faults } = parts;
    const { signal } = this.#attempt;
    const link = new SocketLink(this, parts, () => events);
    this.link = link;
    // Dial directly, not through the relay that injects faults into HTTP requests. A link applies
    // faults in its own socket.
    const dial = () => dialDirectly(address, signal, events.advanced);
    const dialed = faults?.canDial(address, signal).then(dial) ?? dial();
    const fail = (error: NodeJS.ErrnoException) => {
      if (error instanceof DialError) events.refused?.(error.message);
      if (error.code === "ECONNREFUSED") link.gone(REFUSED, "refused");
      else link.gone(whyNoLink(error));
    };
    dialed.then((connection) => {
      if (signal.aborted) {
        connection.destroy();
        return;
      }
      const client = new WebSocketClient(connection, address, {
        opened: () => events.opened(link),
        refused: events.refused,
        transferring: (readBytes) => link.transferring(readBytes),
        message: (bytes) => link.received(bytes),
        closed(reason, cause) {
          if (reason === undefined) void whyClosed(address, connection).then(fail);
          else link.gone(reason, cause);
        },
      });
      this.#connected = faults?.around(client, address) ?? client;
    }, fail);
  }

  get readyState(): number {
    return this.#connected?.readyState ?? WebSocket.CONNECTING;
  }

  send(frame: Uint8Array<ArrayBuffer>): void {
    this.#connected?.send(frame);
  }

  close(code: number, reason: string): void {
    if (this.#connected === undefined) this.#attempt.abort();
    else this.#connected.close(code, reason);
  }

  terminate(resets?: boolean): void {
    this.#connected?.terminate(resets);
  }
}

/**
 * Explains a failed dial for the log, so that the operator knows whether to start a node or to fix
 * its address.
 */
function whyNoLink(error: NodeJS.ErrnoException): string {
  if (error.code === "ENOTFOUND") return "unknown host name; check the address";
  return error instanceof DialError ? error.message : "no response";
}

/**
 * Creates the link of a connection that another node has opened. That node's first message,
 * `hello`, names its address, which is translated to the address as seen from this machine.
 */
function acceptedLink(
  socket: ServerWebSocket<PeerSocketData>,
  accept: AcceptLink,
  parts: NetworkParts,
): SocketLink {
  const ip = socket.remoteAddress;
  const faulty = parts.faults?.aroundAccepted(socket);
  let hasSpoken = false;
  return new SocketLink(faulty?.socket ?? socket, parts, (link) => {
    const events = accept(link);
    return {
      message(message) {
        const isGreeting = !hasSpoken && message.type === "hello";
        hasSpoken = true;
        if (!isGreeting) return events.message(message);
        faulty?.leadsTo(message.address);
        noteDialedBy(message.address, { ip, instance: message.instance });
        events.message({ ...message, address: seenFrom(ip, message.address) });
      },
      transferring() {
        // Pings alone must not keep a link open whose peer never says who it is.
        if (hasSpoken) events.transferring?.();
      },
      closed: (reason) => events.closed(reason),
    };
  });
}

/** The data that the HTTP server keeps for each upgraded connection. */
export interface PeerSocketData {
  link: SocketLink | undefined;
}

function createPeerSockets(accept: AcceptLink, parts: NetworkParts) {
  const handlers = {
    maxPayloadLength: FRAME_BYTES_MAX,
    // The node detects silence itself, well before this timeout.
    idleTimeout: EXCUSED_MS_MAX / 1_000 + 60,
    // Close the link at this limit. Otherwise frames would be dropped silently, and a dropped
    // acknowledgment is never sent again.
    backpressureLimit: FRAME_BYTES_MAX,
    closeOnBackpressureLimit: true,
    perMessageDeflate: false,
    open(socket: ServerWebSocket<PeerSocketData>) {
      socket.data.link = acceptedLink(socket, accept, parts);
    },
    message(socket: ServerWebSocket<PeerSocketData>, data: string | Buffer) {
      socket.data.link?.received(data);
    },
    // Pings and pongs show that a transfer is in progress. The dialing node sends pings between the
    // fragments of its own messages, and pongs while it receives a message.
    ping: (socket: ServerWebSocket<PeerSocketData>) => socket.data.link?.transferring(),
    pong: (socket: ServerWebSocket<PeerSocketData>) => socket.data.link?.transferring(),
    close(socket: ServerWebSocket<PeerSocketData>, code: number, reason: string) {
      socket.data.link?.gone(reason || `closed with code ${code}`);
    },
  };
  return {
    handlers,
    /** Returns true if the request was upgraded to a link. */
    upgrade(request: Request, server: Server<PeerSocketData>): boolean {
      return server.upgrade(request, { data: { link: undefined } });
    },
  };
}
