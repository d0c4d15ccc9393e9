/**
 * Links over WebSockets: a leader dials the follower's one port, at PEER_PATH; the follower's
 * server takes the connection over. Every message is one binary frame.
 */

import type { Server, ServerWebSocket } from "bun";
import { DialError, dialDirectly, whyClosed } from "../base/dial.ts";
import { seenFrom } from "../base/loopback.ts";
import type { AcceptLink, Link, LinkEvents, Network } from "../replication/links/network.ts";
import type { PeerMessage } from "../replication/messages.ts";
import { FrameError } from "./codec.ts";
import { bundleFrames, unbundleFrames } from "./frame-bundle.ts";
import { decodeFrame, FrameEncoder } from "./frames.ts";
import type { LinkFaults } from "./link-faults.ts";
import { FRAME_BYTES_MAX, type Socket } from "./socket.ts";
import { WebSocketClient } from "./web-socket-client.ts";

/** The WebSocket's code for "what you sent breaks the protocol". */
const CLOSE_PROTOCOL_ERROR = 1002;
const CLOSE_NORMAL = 1000;
/** A close frame holds so many bytes of reason at most; sockets throw at more. */
const REASON_BYTES_MAX = 123;

/** About how many bytes are sent together at most; larger frames would gain nothing. */
const HELD_BYTES_MAX = 64 * 1024;

/** Links that hold frames back until `together` ends; undefined: none does. */
let holding: SocketLink[] | undefined;

/** See Network. */
function together(send: () => void): void {
  if (holding !== undefined) {
    send();
    return;
  }
  holding = [];
  try {
    send();
  } finally {
    const links = holding;
    holding = undefined;
    for (const link of links) {
      link.flush();
    }
  }
}

/** Takes note of what links carry, in bytes of their messages. */
export interface LinkMeter {
  sent(bytes: number): void;
  received(bytes: number): void;
}

const NO_METER: LinkMeter = { sent() {}, received() {} };

class SocketLink implements Link {
  #socket: Socket;
  readonly #encoder: FrameEncoder;
  readonly #meter: LinkMeter;
  events: LinkEvents | undefined;
  receivedBytes = 0;
  #closed = false;
  #held: Uint8Array<ArrayBuffer>[] | undefined;
  #heldBytes = 0;

  constructor(socket: Socket, encoder: FrameEncoder, meter: LinkMeter) {
    this.#socket = socket;
    this.#encoder = encoder;
    this.#meter = meter;
  }

  /** Its node has been found, and this is the socket to it. */
  found(socket: Socket): void {
    this.#socket = socket;
  }

  /** The node at the other end has said where it is. */
  leadsTo(address: string, faults: LinkFaults): void {
    this.#socket = faults.around(this.#socket, address);
  }

  send(message: PeerMessage): number {
    // A link that is still being opened takes nothing either: its socket would throw.
    if (this.#closed || this.#socket.readyState !== WebSocket.OPEN) {
      return 0;
    }
    const frame = this.#encoder.encode(message);
    if (holding === undefined || frame.length > HELD_BYTES_MAX) {
      this.flush();
      this.#put(frame);
    } else {
      this.#hold(frame, holding);
    }
    return frame.length;
  }

  #hold(frame: Uint8Array<ArrayBuffer>, links: SocketLink[]): void {
    if (this.#held === undefined) {
      this.#held = [frame];
      links.push(this);
    } else {
      this.#held.push(frame);
    }
    this.#heldBytes += frame.length;
    if (this.#heldBytes > HELD_BYTES_MAX) {
      this.flush();
    }
  }

  /** Sends what is held back. */
  flush(): void {
    const frames = this.#held;
    if (frames !== undefined) {
      this.#held = undefined;
      this.#heldBytes = 0;
      this.#put(bundleFrames(frames));
    }
  }

  #put(bytes: Uint8Array<ArrayBuffer>): void {
    this.#meter.sent(bytes.length);
    this.#socket.send(bytes);
  }

  close(reason: string): void {
    this.#end(CLOSE_NORMAL, reason);
  }

  /** Bytes have come; rubbish closes the link. */
  received(data: unknown): void {
    if (this.#closed) {
      return;
    }
    try {
      if (!(data instanceof Uint8Array)) {
        throw new FrameError("a text where bytes were expected");
      }
      this.#meter.received(data.length);
      for (const frame of unbundleFrames(data)) {
        // What one of them brought may have closed it.
        if (!this.#closed) {
          this.receivedBytes += frame.length;
          this.events?.message(decodeFrame(frame));
        }
      }
    } catch (error) {
      if (!(error instanceof FrameError)) {
        throw error;
      }
      this.#end(CLOSE_PROTOCOL_ERROR, error.message);
    }
  }

  /** The other end, or the network, has closed it. */
  gone(reason: string): void {
    if (!this.#closed) {
      this.#closed = true;
      this.#held = undefined;
      this.events?.closed(reason);
    }
  }

  #end(code: number, reason: string): void {
    if (this.#closed) {
      return;
    }
    this.flush();
    this.#closed = true;
    this.#socket.close(code, cutToFit(reason));
    // A peer that is stopped never answers a close frame: don't keep what is queued for it.
    if (code === CLOSE_NORMAL) {
      this.#socket.terminate();
    }
    this.events?.closed(reason);
  }
}

/** Its first whole characters that fit into a close frame; a part of it may come from a peer. */
function cutToFit(reason: string): string {
  const { read } = new TextEncoder().encodeInto(reason, new Uint8Array(REASON_BYTES_MAX));
  return reason.slice(0, read);
}

/** Dials nodes by their URL (`http://host:port`); `faults` are for trying them out. */
export function createWebSocketNetwork(meter: LinkMeter = NO_METER, faults?: LinkFaults): Network {
  const encoder = new FrameEncoder();

  return {
    together,
    connect(address, events) {
      const search = new AbortController();
      const link = new SocketLink(searching(search), encoder, meter);
      link.events = events;
      // Links have their faults in their own sockets.
      const dial = () => dialDirectly(address, search.signal);
      const dialled = faults?.canDial(address, search.signal).then(dial) ?? dial();
      const fail = (error: Error) => link.gone(whyNoLink(error));
      dialled.then((connection) => {
        if (search.signal.aborted) {
          connection.destroy();
          return;
        }
        const socket = new WebSocketClient(connection, address, {
          opened: () => events.opened(link),
          message: (bytes) => link.received(bytes),
          closed(reason) {
            if (reason === undefined) void whyClosed(address, connection).then(fail);
            else link.gone(reason);
          },
        });
        link.found(faults?.around(socket, address) ?? socket);
      }, fail);
      return link;
    },
  };
}

/** Stands in for the socket while its node is being looked up. */
function searching(search: AbortController): Socket {
  return {
    readyState: WebSocket.CONNECTING,
    send() {},
    close: () => search.abort(),
    terminate() {},
  };
}

/** A person who reads the log must know whether to start a node or to mend FOLLOWERS. */
function whyNoLink(error: NodeJS.ErrnoException): string {
  if (error.code === "ENOTFOUND") return "no host of that name; check FOLLOWERS";
  return error instanceof DialError ? error.message : "nobody answers";
}

/**
 * The first message says who is there and where, in the sender's words; `events` gets it in this
 * machine's. The others are not looked at on their way.
 */
function greetedFrom(
  ip: string,
  events: LinkEvents,
  link: SocketLink,
  faults: LinkFaults | undefined,
): LinkEvents {
  return {
    message(message) {
      link.events = events;
      const { type } = message;
      if (type === "hello" && faults !== undefined) link.leadsTo(message.address, faults);
      events.message(
        type === "hello" ? { ...message, address: seenFrom(ip, message.address) } : message,
      );
    },
    closed: (reason) => events.closed(reason),
  };
}

/** What the HTTP server keeps for each link that it took over. */
export interface PeerSocketData {
  link: SocketLink | undefined;
}

/** The HTTP server's part: `upgrade` for requests to PEER_PATH, `handlers` for Bun.serve. */
export function createPeerSockets(
  accept: AcceptLink,
  meter: LinkMeter = NO_METER,
  faults?: LinkFaults,
) {
  const encoder = new FrameEncoder();
  const handlers = {
    maxPayloadLength: FRAME_BYTES_MAX,
    // The node itself notices silence, in less time than this.
    idleTimeout: 60,
    // Beyond it frames would be dropped without a word, and acknowledgements are said only once.
    backpressureLimit: FRAME_BYTES_MAX,
    closeOnBackpressureLimit: true,
    perMessageDeflate: false,
    open(socket: ServerWebSocket<PeerSocketData>) {
      const link = new SocketLink(socket, encoder, meter);
      socket.data.link = link;
      link.events = greetedFrom(socket.remoteAddress, accept(link), link, faults);
    },
    message(socket: ServerWebSocket<PeerSocketData>, data: string | Buffer) {
      socket.data.link?.received(data);
    },
    close(socket: ServerWebSocket<PeerSocketData>, code: number, reason: string) {
      socket.data.link?.gone(reason || `closed with code ${code}`);
    },
  };
  return {
    handlers,
    /** True if the request has become a link. */
    upgrade(request: Request, server: Server<PeerSocketData>): boolean {
      return server.upgrade(request, { data: { link: undefined } });
    },
  };
}
