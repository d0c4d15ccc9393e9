/**
 * The network interface: links that deliver whole messages in order, or close. src/server/transport
 * implements it over WebSockets and, for tests and the simulator, in memory.
 */

import type { PeerMessage } from "../contracts/protocol/messages.ts";

/** One connection to another node. */
export interface Link {
  /** Sends a message in order. Returns its size in bytes, or 0 if the link is not open. */
  send(message: PeerMessage): number;
  /** How many bytes of messages have arrived on this link. */
  readonly receivedBytes: number;
  /**
   * Closes the link. `closed` is called only once, even after repeated calls. With `resets`, the
   * dialing end discards the data that has not been delivered yet, which TCP would otherwise keep
   * retransmitting.
   */
  close(reason: string, resets?: boolean): void;
}

/**
 * Why a dialed link has closed, where that changes what the dialer does.
 * - `refused`: the peer's machine is up, but nothing listens on the port.
 * - `loading`: the peer is still starting.
 * - `peer`: the peer has closed the link, and the reason is in its words.
 */
export type CloseCause = "refused" | "loading" | "peer";

/** A link's callbacks. None is called after `closed`. */
export interface LinkEvents {
  message(message: PeerMessage): void;
  /**
   * Called when the peer has sent or read another part of a large message. No ping overtakes such a
   * message, so on a slow link this is the only sign that the peer is alive. A dialer also learns
   * the size of a part that the peer has read.
   */
  transferring?(readBytes?: number): void;
  /** Called when the link has closed. `reason` is a message for people, not for code to test. */
  closed(reason: string, cause?: CloseCause): void;
}

export interface ConnectEvents extends LinkEvents {
  /** Called after each of the few steps that precede `opened`, such as the TLS handshake. */
  readonly advanced?: (() => void) | undefined;
  opened(link: Link): void;
  /**
   * Called before `closed` if a server answers, but with a mismatch that an operator must correct.
   */
  refused?(reason: string): void;
}

export type AcceptLink = (link: Link) => LinkEvents;

export interface Network {
  /**
   * Makes one attempt to connect to the node at this URL. `opened` or `closed` is called later,
   * never from within this call.
   */
  connect(address: string, events: ConnectEvents): Link;
  /**
   * Calls `send` immediately and bundles the messages that it sends on each link of this network.
   * All have been sent when this returns. A network that gains nothing from bundling omits it.
   */
  readonly together?: (send: () => void) => void;
}
