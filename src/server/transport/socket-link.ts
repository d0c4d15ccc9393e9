/** One link over one WebSocket: it turns messages into frames and back, and closes only once. */

import { FrameError } from "#base/encoding/codec.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { CloseCause, Link, LinkEvents } from "#core/links/network.ts";
import { bundleFrames, unbundleFrames } from "./frame-bundle.ts";
import { decodeFrame, type FrameEncoder } from "./frames.ts";
import type { Socket } from "./socket.ts";

const CLOSE_PROTOCOL_ERROR = 1002;
const CLOSE_NORMAL = 1000;
/** The maximum length of a close frame's reason. Sockets throw if it is longer. */
const REASON_BYTES_MAX = 123;

/** Approximate size limit of a bundle. Larger ones would gain nothing. */
const HELD_BYTES_MAX = 64 * 1024;

/** Counts the message bytes that links send and receive. */
export interface LinkMeter {
  sent(bytes: number): void;
  received(bytes: number): void;
}

/** Lets links hold their frames during `together`, so that each sends them as one bundle. */
export class Bundler {
  /** The links that are holding frames until `together` returns; undefined outside `together`. */
  #holding: SocketLink[] | undefined;

  get isBundling(): boolean {
    return this.#holding !== undefined;
  }

  flushAfterward(link: SocketLink): void {
    this.#holding?.push(link);
  }

  readonly together = (send: () => void): void => {
    if (this.isBundling) {
      send();
      return;
    }
    const links: SocketLink[] = [];
    this.#holding = links;
    try {
      send();
    } finally {
      this.#holding = undefined;
      for (const link of links) {
        link.flush();
      }
    }
  };
}

/** What all links of one network share. */
export interface LinkParts {
  readonly encoder: FrameEncoder;
  readonly bundler: Bundler;
  readonly meter: LinkMeter;
}

export class SocketLink implements Link {
  readonly #socket: Socket;
  readonly #encoder: FrameEncoder;
  readonly #bundler: Bundler;
  readonly #meter: LinkMeter;
  /** Undefined only while `eventsOf` runs, which may already use the link. */
  readonly #events: LinkEvents | undefined;
  receivedBytes = 0;
  #closed = false;
  #held: Uint8Array<ArrayBuffer>[] | undefined;
  #heldBytes = 0;

  constructor(socket: Socket, parts: LinkParts, eventsOf: (link: Link) => LinkEvents) {
    this.#socket = socket;
    this.#encoder = parts.encoder;
    this.#bundler = parts.bundler;
    this.#meter = parts.meter;
    this.#events = eventsOf(this);
  }

  send(message: PeerMessage): number {
    // Also drop messages while the link is still opening, because its socket would throw.
    if (this.#closed || this.#socket.readyState !== WebSocket.OPEN) {
      return 0;
    }
    const frame = this.#encoder.encode(message, HELD_BYTES_MAX);
    if (this.#bundler.isBundling && frame.length <= HELD_BYTES_MAX) {
      this.#hold(frame);
    } else {
      this.flush();
      this.#put(frame);
    }
    return frame.length;
  }

  #hold(frame: Uint8Array<ArrayBuffer>): void {
    if (this.#held === undefined) {
      this.#held = [frame];
      this.#bundler.flushAfterward(this);
    } else {
      this.#held.push(frame);
    }
    this.#heldBytes += frame.length;
    if (this.#heldBytes > HELD_BYTES_MAX) {
      this.flush();
    }
  }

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

  close(reason: string, resets = false): void {
    this.#end(CLOSE_NORMAL, reason, resets);
  }

  /** Handles received data. Malformed data closes the link. */
  received(data: unknown): void {
    if (this.#closed) {
      return;
    }
    try {
      if (!(data instanceof Uint8Array)) {
        throw new FrameError("expected binary data, but received text");
      }
      this.#meter.received(data.length);
      for (const frame of unbundleFrames(data)) {
        // Handling an earlier frame may have closed the link.
        if (!this.#closed) {
          this.receivedBytes += frame.length;
          this.#events?.message(decodeFrame(frame));
        }
      }
    } catch (error) {
      if (!(error instanceof FrameError)) {
        throw error;
      }
      this.#end(CLOSE_PROTOCOL_ERROR, error.message);
    }
  }

  transferring(readBytes?: number): void {
    if (!this.#closed) this.#events?.transferring?.(readBytes);
  }

  /** Handles a close by the peer or the network. */
  gone(reason: string, cause?: CloseCause): void {
    if (!this.#closed) {
      this.#closed = true;
      this.#held = undefined;
      this.#events?.closed(reason, cause);
    }
  }

  #end(code: number, reason: string, resets = false): void {
    if (this.#closed) {
      return;
    }
    this.flush();
    this.#closed = true;
    this.#socket.close(code, cutToFit(reason));
    // A frozen peer never answers a close frame, so discard what is queued for it.
    if (code === CLOSE_NORMAL) {
      this.#socket.terminate(resets);
    }
    this.#events?.closed(reason);
  }
}

/**
 * Truncates a reason at a character boundary to fit a close frame. Part of it may come from a peer.
 */
function cutToFit(reason: string): string {
  const { read } = new TextEncoder().encodeInto(reason, new Uint8Array(REASON_BYTES_MAX));
  return reason.slice(0, read);
}
