/**
 * The port to the network: links that carry whole messages in order, or close. src/transport
 * implements it over WebSockets and, for tests and the simulator, in memory.
 */
import type { PeerMessage } from "../messages.ts";

/** One connection to another node. */
export interface Link {
  /** Sends a message, in order. Returns its size in bytes; 0 if the link is not open. */
  send(message: PeerMessage): number;
  /** How many bytes of messages have arrived on this link. */
  readonly receivedBytes: number;
  /** Closes the link; `closed` is called once, however often this is. */
  close(reason: string): void;
}

/** What a link tells its owner; nothing more after `closed`. */
export interface LinkEvents {
  message(message: PeerMessage): void;
  closed(reason: string): void;
}

/** Takes a link that another node has opened. */
export type AcceptLink = (link: Link) => LinkEvents;

export interface Network {
  /**
   * Tries once to reach the node at this URL. `opened` or `closed` is called later, never from
   * within this call.
   */
  connect(address: string, events: LinkEvents & { opened(link: Link): void }): Link;
  /**
   * Calls `say` at once and sends together what it says on any link of this process; all of it has
   * left when this returns. A network that gains nothing by that goes without.
   */
  together?(send: () => void): void;
}
