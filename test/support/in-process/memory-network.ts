/**
 * An in-memory version of the WebSocket network for nodes in one process. It encodes and decodes
 * the same frames. Messages arrive in order, each in its own turn.
 */

import type { Clock } from "#base/clock.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { REFUSED } from "#core/contracts/protocol/protocol.ts";
import type { AcceptLink, CloseCause, Link, LinkEvents, Network } from "#core/links/network.ts";
import { decodeFrame, FrameEncoder } from "#server/transport/frames.ts";
import type { VirtualLane, VirtualLine } from "../faults/virtual-line.ts";

export interface MemoryNetwork extends Network {
  /** Accepts links for this URL until the returned function is called. */
  listen(address: string, accept: AcceptLink): () => void;
}

class MemoryLink implements Link {
  readonly #clock: Clock;
  readonly #encoder = new FrameEncoder();
  events: LinkEvents | undefined;
  other: MemoryLink | undefined;
  /** Without one, the bandwidth is unlimited. */
  lane: VirtualLane | undefined;
  receivedBytes = 0;
  #closed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get closed(): boolean {
    return this.#closed;
  }

  send(message: PeerMessage): number {
    const { other } = this;
    if (this.#closed || other === undefined) {
      return 0;
    }
    const frame = this.#encoder.encode(message);
    this.#carry(frame.length, () => other.#received(frame));
    return frame.length;
  }

  close(reason: string): void {
    if (this.#closed) {
      return;
    }
    const { other } = this;
    this.gone(reason);
    this.#carry(0, () => other?.gone(reason, "peer"));
  }

  #carry(bytes: number, arrived: () => void): void {
    if (this.lane === undefined) {
      this.#clock.endOfTurn(arrived);
      return;
    }
    this.lane.carry(this, {
      bytes,
      arrived,
      isOver: () => this.#closed,
      read: () => this.other?.closed || this.other?.events?.transferring?.(),
      confirmed: (readBytes) => this.#closed || this.events?.transferring?.(readBytes),
    });
  }

  gone(reason: string, cause?: CloseCause): void {
    if (!this.#closed) {
      this.#closed = true;
      this.events?.closed(reason, cause);
    }
  }

  #received(frame: Uint8Array): void {
    if (!this.#closed) {
      this.receivedBytes += frame.length;
      this.events?.message(decodeFrame(frame));
    }
  }
}

/** Nodes are addressed by the URL that they listen on. A new link gets the line of its address. */
export function createMemoryNetwork(
  clock: Clock,
  lines?: ReadonlyMap<string, VirtualLine>,
): MemoryNetwork {
  const listeners = new Map<string, AcceptLink>();
  return {
    listen(address, accept) {
      listeners.set(address, accept);
      return () => listeners.delete(address);
    },
    connect(address, events) {
      const near = new MemoryLink(clock);
      near.events = events;
      const line = lines?.get(address);
      const step = (done: number) => {
        if (near.closed) {
          return;
        }
        if (line !== undefined && done < line.handshakeSteps && listeners.has(address)) {
          if (done > 0) events.advanced?.();
          clock.after(line.roundTripMs, () => step(done + 1));
          return;
        }
        const accept = listeners.get(address);
        if (accept === undefined) {
          near.gone(REFUSED, "refused");
          return;
        }
        const far = new MemoryLink(clock);
        near.lane = lines?.get(address)?.inward;
        far.lane = lines?.get(address)?.outward;
        near.other = far;
        far.other = near;
        far.events = accept(far);
        events.opened(near);
      };
      clock.endOfTurn(() => step(0));
      return near;
    },
  };
}
