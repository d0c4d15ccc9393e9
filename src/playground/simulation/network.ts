/**
 * The in-memory network of a run. A subclass decides when each packet arrives.
 *
 * When a process dies, its links are reset. When a machine dies, its peers are not notified.
 */

import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { REFUSED } from "#core/contracts/protocol/protocol.ts";
import type { AcceptLink, Network } from "#core/links/network.ts";
import { Cuts } from "./cuts.ts";
import { type Carrier, type Host, LinkEnd, type Packet, type Wire } from "./faulty-link.ts";
import type { VirtualClock } from "./virtual-clock.ts";

export interface Listener {
  readonly host: Host;
  readonly accept: AcceptLink;
}

export type DialEvents = Parameters<Network["connect"]>[1];

export abstract class SimulatedNetwork implements Carrier {
  readonly cuts: Cuts;
  readonly openEnds = new Set<LinkEnd>();
  protected readonly clock: VirtualClock;
  protected readonly listeners = new Map<string, Listener>();
  readonly #blockedDials: (() => void)[] = [];

  constructor(nodes: number, clock: VirtualClock) {
    this.clock = clock;
    this.cuts = new Cuts(nodes, () => this.flush());
  }

  /** The delay of the next message on this route. */
  abstract delayMs(from: number, to: number): number;

  /** Calls `deliver` when the packet arrives, which it must not do while its route is cut. */
  abstract carry(wire: Wire, packet: Packet): void;

  /** The network interface for one process. */
  endpoint(host: Host): Network {
    return { connect: (address, events) => this.connect(host, address, events) };
  }

  /** Directs new links for this address to this process. */
  listen(address: string, host: Host, accept: AcceptLink): void {
    this.listeners.set(address, { host, accept });
  }

  /** Closes the links of a dead process. Its peers are notified if its machine is still up. */
  died(host: Host): void {
    const sentAtMs = this.clock.nowMs();
    for (const end of [...this.openEnds].filter((other) => other.host === host)) {
      end.closed = true;
      this.openEnds.delete(end);
      if (host.machineUp && end.wire !== undefined) {
        this.carry(end.wire, { kind: "close", reason: "connection reset", sentAtMs });
      }
    }
  }

  /** Breaks links. One end notices at once, and the other `lateMs` later. */
  resetLinks(picks: (one: number, other: number) => boolean, lateMs = () => 0): void {
    for (const end of [...this.openEnds]) {
      const other = end.wire?.to as LinkEnd;
      if (end.closed || !picks(end.host.slot, other.host.slot)) {
        continue;
      }
      end.reset();
      this.clock.after(lateMs(), () => other.reset());
    }
  }

  transmit(wire: Wire, message: PeerMessage): number {
    const { encoder, gate } = wire.from.host;
    const bytes = encoder.encode(message);
    this.carry(wire, { kind: "frame", message, bytes, sentAtMs: gate.nowMs });
    return bytes.length;
  }

  protected connect(host: Host, address: string, events: DialEvents): LinkEnd {
    const near = new LinkEnd(host, this);
    near.events = events;
    const target = this.listeners.get(address)?.host.slot;
    const dial = () => {
      if (target === undefined) {
        host.gate.run(() => near.gone("no such address"));
      } else if (this.cuts.isCut(host.slot, target) || this.cuts.isCut(target, host.slot)) {
        this.#blockedDials.push(dial);
      } else {
        this.dialed(near, this.listeners.get(address) as Listener, () => events.opened(near));
      }
    };
    this.clock.after(this.delayMs(host.slot, target ?? host.slot), dial);
    return near;
  }

  protected dialed(near: LinkEnd, { host, accept }: Listener, opened: () => void): void {
    if (near.closed || !near.host.gate.alive || !(host.gate.alive || host.machineUp)) {
      return;
    }
    const far = new LinkEnd(host, this);
    if (!host.gate.alive) {
      // The machine refuses the connection.
      this.clock.after(this.delayMs(host.slot, near.host.slot), () => {
        near.host.gate.run(() => near.gone(REFUSED, "refused"));
      });
      return;
    }
    host.gate.run(() => {
      near.wire = { from: near, to: far };
      far.wire = { from: far, to: near };
      this.openEnds.add(near).add(far);
      this.carry(far.wire, { kind: "run", run: opened, sentAtMs: host.gate.nowMs });
      far.events = accept(far);
    });
  }

  protected deliver({ from, to }: Wire, packet: Packet): void {
    // Drop a message whose send time is after its sender's death.
    if (packet.sentAtMs > from.host.diedAtMs) {
      return;
    }
    if (to.host.gate.alive) {
      to.host.gate.run(() => to.take(packet));
    } else if (to.host.machineUp && !from.closed) {
      from.reset();
    }
  }

  /** Retries what has waited at a cut. */
  protected flush(): void {
    for (const dial of this.#blockedDials.splice(0)) {
      this.clock.endOfTurn(dial);
    }
  }
}
