/**
 * The simulator's network, with its random delays and faults.
 *
 * - Each direction between two nodes has its own delay.
 * - As with TCP, a message that meets a cut waits until the cut heals or the link is closed.
 *   With `backsOff`, it waits for the first retransmission that meets no cut.
 * - A route can block large messages, which also blocks the messages queued after them.
 * - A route can have a bandwidth (bandwidth.ts), and can fail new dials while its links work.
 * - When a link breaks, one end may notice much later than the other.
 *
 * A link preserves message order like a real one, except in runs with *noise*. There, messages are
 * lost, duplicated and reordered within a link, which never happens on a real link. Noise may stall
 * nodes until the link is closed, but must never make them violate an invariant.
 */

import type { Random } from "#base/random.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { CloseCause } from "#core/links/network.ts";
import type { Route } from "#playground/simulation/cuts.ts";
import type { Host, LinkEnd, Packet, Wire } from "#playground/simulation/faulty-link.ts";
import {
  type DialEvents,
  type Listener,
  SimulatedNetwork,
} from "#playground/simulation/network.ts";
import type { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { chance, logUniform } from "../draw.ts";
import { Bandwidth } from "./bandwidth.ts";
import { Names } from "./names.ts";

/** TCP's first retransmission timeout, which doubles with each attempt. */
export const RETRANSMIT_MS = 200;

export interface NetworkParameters {
  /** The typical delay of a message. */
  readonly delayMs: number;
  /** The approximate ratio of the longest delay to the typical one. */
  readonly spread: number;
  /** Arrival times are rounded up to multiples of this, so that messages share turns. 0: off. */
  readonly gridMs: number;
  /** Per-message probabilities of noise. */
  readonly loss: number;
  readonly duplication: number;
  readonly reordering: number;
}

/** With longer delays, links time out and elections happen without any fault. */
export function hasShortDelays({ delayMs, spread }: NetworkParameters): boolean {
  return 2 * delayMs * (0.5 + spread) <= 150;
}

/** Intercepts each message as it is sent. It can change it, or return undefined to drop it. */
export type Tamper = (message: PeerMessage, from: number, to: number) => PeerMessage | undefined;

export interface FaultyNetworkOptions {
  readonly nodes: number;
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly parameters: NetworkParameters;
  /** Called for each message that is sent. */
  readonly sent: (message: PeerMessage, from: number, to: number) => void;
  readonly tamper?: Tamper | undefined;
}

/** What is in flight on one wire. */
interface Queue extends Wire {
  /** In the order they were sent. */
  readonly packets: Packet[];
  /** The number of arrivals blocked by a cut. They are rescheduled when it heals. */
  blocked: number;
  lastArrivalMs: number;
  /** Set while it delivers nothing, although other links on its route do. */
  stalled?: boolean;
  hasSentCalls?: boolean;
  /** Set while its first packet takes its time on a slow route, and once that time is over. */
  crossing?: "begun" | "ended" | undefined;
  /** Set if a message was cut short, so that no later one can arrive. */
  isTruncated?: boolean;
}

/** Routes that deliver only messages up to `bytesMax`. */
interface Narrowing {
  readonly routes: readonly Route[];
  readonly bytesMax: number;
}

/** Routes on which a dial fails with this reason, or without one is never answered. */
interface DialFault {
  readonly routes: readonly Route[];
  readonly reason: string | undefined;
  readonly cause: CloseCause | undefined;
}

export class FaultyNetwork extends SimulatedNetwork {
  readonly names = new Names();
  readonly bandwidth: Bandwidth;
  readonly #options: FaultyNetworkOptions;
  readonly #dialFaults = new Set<DialFault>();
  readonly #queues = new WeakMap<Wire, Queue>();
  readonly #blockedWires = new Set<Queue>();
  readonly #narrowings = new Set<Narrowing>();
  /** The slot that each unfinished dial of a misrouted name goes to. */
  readonly #wrongDials = new Map<LinkEnd, number | undefined>();
  /** The delay multiplier for each direction. */
  readonly #slowness: number[];
  /** Whether noise is enabled. True from the start of the faults until they heal. */
  noisy = false;
  backsOff = false;

  constructor(options: FaultyNetworkOptions) {
    super(options.nodes, options.clock);
    this.#options = options;
    this.bandwidth = new Bandwidth(options.clock);
    this.#slowness = Array.from({ length: options.nodes ** 2 }, () =>
      logUniform(options.random, 0.5, 2),
    );
  }

  /** Whether a dial for another node may still reach this one, as after waiting at a cut. */
  isDialedByMistake(slot: number): boolean {
    return this.#wrongDials.entries().some(([near, to]) => to === slot && !near.closed);
  }

  /** Breaks links. One end notices at once, and the other up to `lateMs` later. */
  breakLinks(picks: (one: number, other: number) => boolean, lateMs: number): void {
    this.resetLinks(picks, () => this.#options.random.next() * lateMs);
  }

  /**
   * Resets the call links of this route at its sender only, as a proxy may. What the sender has in
   * flight arrives when the returned function is called, so a new link can overtake it.
   */
  breakCalls({ from, to }: Route): () => void {
    const ends = [...this.openEnds].filter((end) => end.host.slot === from);
    const wires = ends
      .flatMap(({ wire }) => (wire?.to.host.slot === to ? this.#queueOf(wire) : []))
      .filter(({ hasSentCalls }) => hasSentCalls);
    for (const wire of wires) {
      wire.stalled = true;
      this.#options.clock.endOfTurn(() =>
        wire.from.host.gate.run(() => wire.from.close("connection reset")),
      );
    }
    return () => {
      for (const wire of wires) wire.stalled = false;
      this.flush();
    };
  }

  /**
   * Blocks larger messages on these routes, like a router that silently drops large packets. The
   * returned function heals the fault.
   */
  narrow(routes: readonly Route[], bytesMax: number): () => void {
    const narrowing = { routes, bytesMax };
    this.#narrowings.add(narrowing);
    return () => {
      this.#narrowings.delete(narrowing);
      this.flush();
    };
  }

  /** Open links keep working. The returned function heals the fault. */
  failDials(fault: DialFault): () => void {
    this.#dialFaults.add(fault);
    return () => this.#dialFaults.delete(fault);
  }

  /** Multiplies the delays to and from this slot by `factor`. The returned function undoes it. */
  slowDown(slot: number, factor: number): () => void {
    const { nodes } = this.#options;
    const change = (by: number) => {
      for (let index = 0; index < this.#slowness.length; index++) {
        if (Math.floor(index / nodes) === slot || index % nodes === slot) {
          this.#slowness[index] = (this.#slowness[index] ?? 1) * by;
        }
      }
    };
    change(factor);
    return () => change(1 / factor);
  }

  override transmit(wire: Wire, message: PeerMessage): number {
    const { sent, tamper } = this.#options;
    const [from, to] = [wire.from.host.slot, wire.to.host.slot];
    const said = tamper === undefined ? message : tamper(message, from, to);
    if (said === undefined) {
      return 0;
    }
    if (said.type === "calls") this.#queueOf(wire).hasSentCalls = true;
    sent(said, from, to);
    return super.transmit(wire, said);
  }

  carry(wire: Wire, packet: Packet): void {
    const { random, parameters } = this.#options;
    const isNoisy = this.noisy && packet.kind === "frame";
    if (!isNoisy || !chance(random, parameters.loss)) {
      this.#enqueue(wire, packet);
    }
    if (isNoisy && chance(random, parameters.duplication)) {
      this.#enqueue(wire, packet);
    }
  }

  protected override connect(host: Host, name: string, events: DialEvents): LinkEnd {
    const address = this.names.resolve(name);
    const near = super.connect(host, address, events);
    if (address !== name) this.#wrongDials.set(near, this.listeners.get(address)?.host.slot);
    return near;
  }

  protected override dialed(near: LinkEnd, listener: Listener, opened: () => void): void {
    this.#wrongDials.delete(near);
    const isOwn = ({ from, to }: Route) => from === near.host.slot && to === listener.host.slot;
    const fault = this.#dialFaults.values().find(({ routes }) => routes.some(isOwn));
    const reason = fault?.reason;
    if (fault === undefined) super.dialed(near, listener, opened);
    else if (reason !== undefined) near.host.gate.run(() => near.gone(reason, fault.cause));
  }

  #queueOf(wire: Wire): Queue {
    return this.#queues.getOrInsertComputed(wire, emptyQueue);
  }

  #enqueue(wire: Wire, packet: Packet): void {
    const queue = this.#queueOf(wire);
    queue.packets.push(packet);
    this.#arriveLater(queue, packet.sentAtMs);
  }

  #arriveLater(wire: Queue, fromMs: number): void {
    const { clock, parameters } = this.#options;
    const { gridMs } = parameters;
    const dueMs = fromMs + this.delayMs(wire.from.host.slot, wire.to.host.slot);
    const atMs = gridMs > 0 ? Math.ceil(dueMs / gridMs) * gridMs : dueMs;
    wire.lastArrivalMs = Math.max(wire.lastArrivalMs, atMs);
    clock.at(wire.lastArrivalMs, () => this.#arrive(wire));
  }

  /** Stalls the wire while it is cut, and tries it again after `pauseMs`. */
  #retransmit(wire: Queue, pauseMs: number): void {
    wire.stalled = this.cuts.isCut(wire.from.host.slot, wire.to.host.slot);
    if (!wire.stalled) return;
    this.clock.after(pauseMs, () => {
      this.#retransmit(wire, 2 * pauseMs);
      this.#unblock(wire);
    });
  }

  #arrive(wire: Queue): void {
    if (this.backsOff && !wire.stalled) this.#retransmit(wire, RETRANSMIT_MS);
    if (wire.crossing === "begun" || this.#isBlocked(wire) || this.#beginsCrossing(wire)) {
      wire.blocked += 1;
      this.#blockedWires.add(wire);
      return;
    }
    wire.crossing = undefined;
    const packet = this.#takePacket(wire);
    if (packet === undefined || (wire.isTruncated && packet.kind === "frame")) return;
    this.deliver(wire, packet);
  }

  #beginsCrossing(wire: Queue): boolean {
    const [next] = wire.packets;
    if (next?.kind !== "frame" || wire.crossing === "ended" || wire.isTruncated) return false;
    const begins = this.bandwidth.cross(wire, next, {
      isBlocked: () =>
        this.#isBlocked(wire) || this.cuts.isCut(wire.to.host.slot, wire.from.host.slot),
      ended: (isWhole) => {
        wire.crossing = "ended";
        wire.isTruncated = !isWhole;
        this.#unblock(wire);
      },
    });
    if (begins) wire.crossing = "begun";
    return begins;
  }

  /** Whether the wire is stalled or cut, or the next message is too large for it. */
  #isBlocked({ from, to, packets, stalled }: Queue): boolean {
    const [one, other] = [from.host.slot, to.host.slot];
    const [next] = packets;
    const bytes = next?.kind === "frame" ? next.bytes.length : 0;
    return (
      stalled ||
      this.cuts.isCut(one, other) ||
      [...this.#narrowings].some(({ routes, bytesMax }) => {
        return bytes > bytesMax && routes.some((route) => route.from === one && route.to === other);
      })
    );
  }

  #takePacket(wire: Queue): Packet | undefined {
    const { random, parameters } = this.#options;
    const { packets } = wire;
    if (this.noisy && packets.length > 1 && chance(random, parameters.reordering)) {
      const at = Math.floor(random.next() * packets.length);
      if (packets.every(({ kind }) => kind === "frame")) {
        return packets.splice(at, 1)[0];
      }
    }
    return packets.shift();
  }

  protected override flush(): void {
    super.flush();
    for (const wire of this.#blockedWires) this.#unblock(wire);
  }

  #unblock(wire: Queue): void {
    if (wire.crossing === "begun" || this.#isBlocked(wire)) return;
    this.#blockedWires.delete(wire);
    for (; wire.blocked > 0; wire.blocked--) {
      this.#arriveLater(wire, this.clock.nowMs());
    }
  }

  /** Draws a new delay for this route. */
  delayMs(from: number, to: number): number {
    const { random, parameters, nodes } = this.#options;
    const slowness = this.#slowness[from * nodes + to] ?? 1;
    return parameters.delayMs * slowness * (0.5 + random.next() ** 4 * parameters.spread);
  }
}

function emptyQueue({ from, to }: Wire): Queue {
  return { from, to, packets: [], blocked: 0, lastArrivalMs: 0 };
}
