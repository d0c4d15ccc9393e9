/**
 * One link of the simulated network: an end in each of two processes, and a wire for each
 * direction. Messages go through the real encoder and decoder.
 */

import type { PeerMessage } from "#core/contracts/messages.ts";
import type { Link, LinkEvents } from "#core/links/network.ts";
import { decodeFrame, type FrameEncoder } from "#server/transport/frames.ts";
import type { ProcessGate } from "./process-gate.ts";

/** A process as the network sees it. */
export interface Host {
  readonly slot: number;
  readonly gate: ProcessGate;
  readonly encoder: FrameEncoder;
  /** Whether its machine is up, and so resets connections to the process if that is dead. */
  machineUp: boolean;
  /** When the process died, on the shared clock. */
  diedAtMs: number;
  /** Called right before the process handles a message. */
  received?(message: PeerMessage): void;
}

/** What travels on a wire. */
export type Packet =
  | { readonly kind: "frame"; readonly bytes: Uint8Array; readonly sentAtMs: number }
  | { readonly kind: "close"; readonly reason: string; readonly sentAtMs: number }
  | { readonly kind: "run"; readonly run: () => void; readonly sentAtMs: number };

/** One direction of a link. */
export interface Wire {
  readonly from: LinkEnd;
  readonly to: LinkEnd;
  /** In the order they were sent. */
  readonly packets: Packet[];
  /** The number of arrivals blocked by a cut. They are rescheduled when it heals. */
  blocked: number;
  lastArrivalMs: number;
  /** Set while it delivers nothing, although other links on its route do. */
  stalled?: boolean;
}

/** The network operations that a link end needs. */
export interface Carrier {
  transmit(end: LinkEnd, message: PeerMessage): number;
  transmitClose(end: LinkEnd, reason: string): void;
  ended(end: LinkEnd): void;
}

export class LinkEnd implements Link {
  readonly host: Host;
  readonly #carrier: Carrier;
  events: LinkEvents | undefined;
  /** The wire to the other end. Undefined until that end has accepted the link. */
  wire: Wire | undefined;
  closed = false;
  receivedBytes = 0;
  hasSentCalls = false;

  constructor(host: Host, carrier: Carrier) {
    this.host = host;
    this.#carrier = carrier;
  }

  send(message: PeerMessage): number {
    return this.closed || !this.host.gate.alive ? 0 : this.#carrier.transmit(this, message);
  }

  close(reason: string): void {
    if (!this.closed && this.host.gate.alive) {
      this.#carrier.transmitClose(this, reason);
      this.gone(reason);
    }
  }

  /** Marks this end as closed, without notifying the other end. */
  gone(reason: string): void {
    if (!this.closed) {
      this.closed = true;
      this.#carrier.ended(this);
      this.events?.closed(reason);
    }
  }

  /** Handles an arriving packet. Must be called within a step of this end's process. */
  take(packet: Packet): void {
    if (this.closed) {
      return;
    }
    switch (packet.kind) {
      case "frame": {
        const message = decodeFrame(packet.bytes);
        this.receivedBytes += packet.bytes.length;
        this.host.received?.(message);
        this.events?.message(message);
        return;
      }
      case "close":
        this.gone(packet.reason);
        return;
      case "run":
        packet.run();
    }
  }
}
