/**
 * The simulation's links, for nodes that a test calls directly. Messages arrive in order, each in
 * its own turn, and take no time unless their address has a line.
 *
 * Faults apply to the links to one address. A stall silently holds all traffic without losing it,
 * like a frozen process. A narrow link stalls at its first large message. A cut closes the links
 * and notifies both ends.
 */

import type { Clock } from "#base/clock.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { REFUSED } from "#core/contracts/protocol/protocol.ts";
import type { AcceptLink, ConnectEvents, Link, Network } from "#core/links/network.ts";
import {
  type Carrier,
  LinkEnd,
  type Packet,
  type Wire,
} from "#playground/simulation/faulty-link.ts";
import { ProcessGate } from "#playground/simulation/process-gate.ts";
import { FrameEncoder } from "#server/transport/frames.ts";
import type { VirtualLane, VirtualLine } from "../faults/virtual-line.ts";

const CUT = "cut by the test";

/** Carries the links to one address. */
class Way implements Carrier {
  accept: AcceptLink | undefined;
  isStalled = false;
  /** A larger message stalls the end that receives it. */
  bytesMax = Number.POSITIVE_INFINITY;
  readonly openEnds = new Set<LinkEnd>();
  readonly dialers = new WeakSet<LinkEnd>();
  /** By sender. Without a lane, the bandwidth is unlimited. */
  readonly lanes = new WeakMap<LinkEnd, VirtualLane | undefined>();
  readonly #clock: Clock;
  readonly #stuck = new Set<LinkEnd>();
  /** The deliveries held back at either end, in order. */
  readonly #held: (() => unknown)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  transmit(wire: Wire, message: PeerMessage): number {
    const bytes = wire.from.host.encoder.encode(message);
    this.carry(wire, { kind: "frame", message, bytes, sentAtMs: this.#clock.nowMs() });
    return bytes.length;
  }

  carry({ from, to }: Wire, packet: Packet): void {
    const bytes = packet.kind === "frame" ? packet.bytes.length : 0;
    const arrived = () => {
      if (bytes > this.bytesMax) this.#stuck.add(to);
      this.pass(to, () =>
        packet.kind === "close" ? to.gone(packet.reason, "peer") : to.take(packet),
      );
    };
    const lane = this.lanes.get(from);
    if (lane === undefined) {
      this.#clock.endOfTurn(arrived);
      return;
    }
    lane.carry(from, {
      bytes,
      arrived,
      isOver: () => from.closed,
      read: () => this.#transferring(to),
      confirmed: (readBytes) => this.#transferring(from, readBytes),
    });
  }

  /** Runs `arrive` now or after the stall, unless the end has closed by then. */
  pass(end: LinkEnd, arrive: () => void): void {
    if (this.#isHeld(end)) this.#held.push(() => end.closed || arrive());
    else if (!end.closed) arrive();
  }

  resume(): void {
    this.isStalled = false;
    this.bytesMax = Number.POSITIVE_INFINITY;
    this.#stuck.clear();
    for (const arrive of this.#held.splice(0)) arrive();
  }

  #transferring(end: LinkEnd, readBytes?: number): void {
    if (!end.closed && !this.#isHeld(end)) end.events?.transferring?.(readBytes);
  }

  #isHeld(end: LinkEnd): boolean {
    return this.isStalled || this.#stuck.has(end);
  }
}

export class MemoryNetwork implements Network {
  /** By address, the line that new links to it must cross. */
  readonly lines = new Map<string, VirtualLine>();
  readonly #clock: Clock;
  readonly #ways = new Map<string, Way>();
  /** All nodes share the test's process, which never pauses or dies. */
  readonly #gate: ProcessGate;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#gate = new ProcessGate(clock, {
      stepped() {},
      threw(error) {
        throw error;
      },
    });
  }

  /** Accepts links for this URL until the returned function is called. */
  listen(address: string, accept: AcceptLink): () => void {
    const way = this.#way(address);
    way.accept = accept;
    return () => {
      way.accept = undefined;
    };
  }

  connect(address: string, events: ConnectEvents): Link {
    const [way, line] = [this.#way(address), this.lines.get(address)];
    const near = this.#createEnd(way);
    near.events = events;
    way.dialers.add(near);
    const step = (done: number) => {
      if (near.closed) return;
      if (way.accept === undefined) {
        way.pass(near, () => near.gone(REFUSED, "refused"));
      } else if (line !== undefined && done < line.handshakeSteps) {
        if (done > 0 && !way.isStalled) events.advanced?.();
        this.#clock.after(line.roundTripMs, () => step(done + 1));
      } else {
        const far = this.#createEnd(way);
        near.wire = { from: near, to: far };
        far.wire = { from: far, to: near };
        const { inward, outward } = this.lines.get(address) ?? {};
        way.lanes.set(near, inward).set(far, outward);
        far.events = way.accept(far);
        way.pass(near, () => events.opened(near));
      }
    };
    this.#clock.endOfTurn(() => step(0));
    return near;
  }

  /** Holds all traffic to and from this address. */
  stall(address: string): void {
    this.#way(address).isStalled = true;
  }

  /** Blocks messages above `bytesMax` to and from this address. */
  narrow(address: string, bytesMax: number): void {
    this.#way(address).bytesMax = bytesMax;
  }

  /** Delivers the held traffic in order, and stops stalling. */
  resume(address: string): void {
    this.#clock.endOfTurn(() => this.#way(address).resume());
  }

  /** Ends a stall by closing its links, so that what it has held never arrives. */
  dropHeld(address: string): void {
    for (const end of [...this.#way(address).openEnds]) end.close(CUT);
    this.resume(address);
  }

  /** Closes every link to this address. */
  cut(address: string): void {
    const { openEnds, dialers } = this.#way(address);
    for (const end of openEnds) if (dialers.has(end)) end.close(CUT);
  }

  #createEnd(way: Way): LinkEnd {
    const alive = { gate: this.#gate, machineUp: true, diedAtMs: Number.POSITIVE_INFINITY };
    const end = new LinkEnd({ ...alive, slot: 0, encoder: new FrameEncoder() }, way);
    way.openEnds.add(end);
    return end;
  }

  #way(address: string): Way {
    return this.#ways.getOrInsertComputed(address, () => new Way(this.#clock));
  }
}
