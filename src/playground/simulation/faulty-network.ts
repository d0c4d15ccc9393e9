/**
 * The in-memory network of a run.
 *
 * - Each direction between two nodes has its own delay.
 * - As with TCP, a message that meets a cut waits until the cut heals or the link is closed.
 * - A route can block large messages, which also blocks the messages queued after them.
 * - When a link breaks, one end may notice much later than the other.
 * - When a process dies, its links are reset. When a machine dies, its peers are not notified.
 *
 * A link preserves message order like a real one, except in runs with *noise*. There, messages are
 * lost, duplicated and reordered within a link, which never happens on a real link. Noise may stall
 * nodes until the link is closed, but must never make them violate an invariant.
 */

import type { Random } from "#base/random.ts";
import type { PeerMessage } from "#core/contracts/messages.ts";
import { REFUSED } from "#core/contracts/protocol.ts";
import type { AcceptLink, Link, LinkEvents, Network } from "#core/links/network.ts";
import { Cuts, type Route } from "./cuts.ts";
import { chance, logUniform } from "./draw.ts";
import { type Carrier, type Host, LinkEnd, type Packet, type Wire } from "./faulty-link.ts";
import { Names } from "./names.ts";
import type { VirtualClock } from "./virtual-clock.ts";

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

interface Listener {
  readonly host: Host;
  readonly accept: AcceptLink;
}

/** Routes that deliver only messages up to `bytesMax`. */
interface Narrowing {
  readonly routes: readonly Route[];
  readonly bytesMax: number;
}

export class FaultyNetwork implements Carrier {
  readonly cuts: Cuts;
  readonly names = new Names();
  readonly #options: FaultyNetworkOptions;
  readonly #listeners = new Map<string, Listener>();
  readonly #slots = new Map<string, number>();
  readonly #open = new Set<LinkEnd>();
  readonly #blockedWires = new Set<Wire>();
  readonly #narrowings = new Set<Narrowing>();
  /** The slot that each unfinished dial of a misrouted name goes to. */
  readonly #wrongDials = new Map<LinkEnd, number | undefined>();
  #blockedDials: (() => void)[] = [];
  /** The delay multiplier for each direction. */
  readonly #slowness: number[];
  /** Whether noise is enabled. True from the start of the faults until they heal. */
  noisy = false;

  constructor(options: FaultyNetworkOptions) {
    this.#options = options;
    this.cuts = new Cuts(options.nodes, () => this.#flush());
    this.#slowness = Array.from({ length: options.nodes ** 2 }, () =>
      logUniform(options.random, 0.5, 2),
    );
  }

  /** The network interface for one process. */
  endpoint(host: Host): Network {
    return { connect: (address, events) => this.#connect(host, address, events) };
  }

  /** Directs new links for this address to this process. */
  listen(address: string, host: Host, accept: AcceptLink): void {
    this.#slots.set(address, host.slot);
    this.#listeners.set(address, { host, accept });
  }

  /** Whether a dial for another node may still reach this one, as after waiting at a cut. */
  isDialedByMistake(slot: number): boolean {
    return this.#wrongDials.entries().some(([near, to]) => to === slot && !near.closed);
  }

  /** Closes the links of a dead process. Its peers are notified if its machine is still up. */
  died(host: Host): void {
    for (const end of this.#endsOf((other) => other.host === host)) {
      end.closed = true;
      this.#open.delete(end);
      if (host.machineUp && end.wire !== undefined) {
        this.#carry(end.wire, { kind: "close", reason: "connection reset", sentAtMs: this.#nowMs });
      }
    }
  }

  /** Breaks links. One end notices at once, and the other up to `lateMs` later. */
  breakLinks(picks: (one: number, other: number) => boolean, lateMs: number): void {
    const { clock, random } = this.#options;
    for (const end of this.#endsOf((each) => each.wire !== undefined)) {
      const other = end.wire?.to as LinkEnd;
      if (end.closed || !picks(end.host.slot, other.host.slot)) {
        continue;
      }
      const late = () => clock.after(random.next() * lateMs, () => this.#reset(other));
      this.#reset(end);
      late();
    }
  }

  /**
   * Resets the call links of this route at its sender only, as a proxy may. What the sender has in
   * flight arrives when the returned function is called, so a new link can overtake it.
   */
  breakCalls({ from, to }: Route): () => void {
    const ends = this.#endsOf((end) => end.hasSentCalls && end.host.slot === from);
    const wires = ends.flatMap(({ wire }) => (wire?.to.host.slot === to ? wire : []));
    for (const wire of wires) {
      wire.stalled = true;
      this.#options.clock.endOfTurn(() =>
        wire.from.host.gate.run(() => wire.from.close("connection reset")),
      );
    }
    return () => {
      for (const wire of wires) wire.stalled = false;
      this.#flush();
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
      this.#flush();
    };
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

  transmit(end: LinkEnd, message: PeerMessage): number {
    const { wire, host } = end;
    if (wire === undefined) {
      return 0;
    }
    const { sent, tamper, random, parameters } = this.#options;
    const { slot } = wire.to.host;
    const said = tamper === undefined ? message : tamper(message, host.slot, slot);
    if (said === undefined) {
      return 0;
    }
    end.hasSentCalls ||= said.type === "calls";
    sent(said, host.slot, slot);
    const bytes = host.encoder.encode(said);
    const packet: Packet = { kind: "frame", bytes, sentAtMs: host.gate.nowMs };
    if (!this.noisy || !chance(random, parameters.loss)) {
      this.#carry(wire, packet);
    }
    if (this.noisy && chance(random, parameters.duplication)) {
      this.#carry(wire, packet);
    }
    return bytes.length;
  }

  transmitClose(end: LinkEnd, reason: string): void {
    if (end.wire !== undefined) {
      this.#carry(end.wire, { kind: "close", reason, sentAtMs: end.host.gate.nowMs });
    }
  }

  ended(end: LinkEnd): void {
    this.#open.delete(end);
  }

  get #nowMs(): number {
    return this.#options.clock.nowMs();
  }

  /** Returns a copy, because callers modify the set. */
  #endsOf(picks: (end: LinkEnd) => boolean): LinkEnd[] {
    return [...this.#open].filter(picks);
  }

  #connect(host: Host, name: string, events: LinkEvents & { opened(link: Link): void }): LinkEnd {
    const near = new LinkEnd(host, this);
    near.events = events;
    const address = this.names.resolve(name);
    const target = this.#slots.get(address);
    if (address !== name) this.#wrongDials.set(near, target);
    const dial = () => {
      if (target === undefined) {
        host.gate.run(() => near.gone("no such address"));
      } else if (this.cuts.isCut(host.slot, target) || this.cuts.isCut(target, host.slot)) {
        this.#blockedDials.push(dial);
      } else {
        this.#wrongDials.delete(near);
        this.#dialled(near, this.#listeners.get(address) as Listener, () => events.opened(near));
      }
    };
    this.#options.clock.after(this.delayMs(host.slot, target ?? host.slot), dial);
    return near;
  }

  #dialled(near: LinkEnd, { host, accept }: Listener, opened: () => void): void {
    if (near.closed || !near.host.gate.alive || !(host.gate.alive || host.machineUp)) {
      return;
    }
    const far = new LinkEnd(host, this);
    const there: Wire = { from: near, to: far, packets: [], blocked: 0, lastArrivalMs: 0 };
    const back: Wire = { from: far, to: near, packets: [], blocked: 0, lastArrivalMs: 0 };
    if (!host.gate.alive) {
      // The machine refuses the connection.
      this.#options.clock.after(this.delayMs(host.slot, near.host.slot), () => {
        near.host.gate.run(() => near.gone(REFUSED));
      });
      return;
    }
    host.gate.run(() => {
      near.wire = there;
      far.wire = back;
      this.#open.add(near).add(far);
      this.#carry(back, { kind: "run", run: opened, sentAtMs: host.gate.nowMs });
      far.events = accept(far);
    });
  }

  #carry(wire: Wire, packet: Packet): void {
    wire.packets.push(packet);
    this.travel(wire, packet);
  }

  /** Decides when `arrive` is called for a packet that was just put on this wire. */
  protected travel(wire: Wire, packet: Packet): void {
    this.#arriveLater(wire, packet.sentAtMs);
  }

  #arriveLater(wire: Wire, fromMs: number): void {
    const { clock, parameters } = this.#options;
    const { gridMs } = parameters;
    const dueMs = fromMs + this.delayMs(wire.from.host.slot, wire.to.host.slot);
    const atMs = gridMs > 0 ? Math.ceil(dueMs / gridMs) * gridMs : dueMs;
    wire.lastArrivalMs = Math.max(wire.lastArrivalMs, atMs);
    clock.at(wire.lastArrivalMs, () => this.arrive(wire));
  }

  protected arrive(wire: Wire): void {
    const { from, to } = wire;
    if (this.#isBlocked(wire)) {
      wire.blocked += 1;
      this.#blockedWires.add(wire);
      return;
    }
    const packet = this.#takePacket(wire);
    // Drop a message whose send time is after its sender's death.
    if (packet === undefined || packet.sentAtMs > from.host.diedAtMs) {
      return;
    }
    if (to.host.gate.alive) {
      to.host.gate.run(() => to.take(packet));
    } else if (to.host.machineUp && !from.closed) {
      this.#reset(from);
    }
  }

  /** Whether the wire is stalled or cut, or the next message is too large for it. */
  #isBlocked({ from, to, packets, stalled }: Wire): boolean {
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

  #takePacket(wire: Wire): Packet | undefined {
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

  #reset(end: LinkEnd): void {
    end.host.gate.run(() => end.gone("connection reset"));
  }

  #flush(): void {
    const dials = this.#blockedDials;
    this.#blockedDials = [];
    for (const dial of dials) {
      this.#options.clock.endOfTurn(dial);
    }
    for (const wire of this.#blockedWires) {
      if (!this.#isBlocked(wire)) {
        this.#blockedWires.delete(wire);
        for (; wire.blocked > 0; wire.blocked--) {
          this.#arriveLater(wire, this.#nowMs);
        }
      }
    }
  }

  /** Draws a new delay for this route. */
  delayMs(from: number, to: number): number {
    const { random, parameters, nodes } = this.#options;
    const slowness = this.#slowness[from * nodes + to] ?? 1;
    return parameters.delayMs * slowness * (0.5 + random.next() ** 4 * parameters.spread);
  }
}
