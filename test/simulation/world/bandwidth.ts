/**
 * The bandwidth of the simulator's routes. Really large values would slow down every checker, so a
 * message instead has a *weight*: the size that it stands for. As in the real transport, both ends
 * learn of each fragment, and nothing advances while the process at either end does not run.
 */
import type { LinkEnd, Packet, Wire } from "#playground/simulation/faulty-link.ts";
import type { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { FRAGMENT_BYTES } from "#server/transport/web-socket-frames.ts";

/** 1 Mbit/s, the slowest link that is supported. */
export const BYTES_PER_MS = 125;

export type Frame = Extract<Packet, { kind: "frame" }>;

interface Crossing {
  /** Whether a fault holds up the wire, or the confirmations that come back. */
  isBlocked(): boolean;
  /** `isWhole` is false if the link has ended before the last fragment. */
  ended(isWhole: boolean): void;
}

export class Bandwidth {
  /** Undefined while the bandwidth is unlimited. Less than a fragment takes no time. */
  weigh: ((frame: Frame, toSlot: number) => number) | undefined;
  readonly #clock: VirtualClock;
  /** By route, when it is free for the next fragment of any of its links. */
  readonly #freeAtMs = new Map<string, number>();
  readonly #fragments = new WeakMap<LinkEnd, number>();

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  /** How many fragments this end has received, or its peer has confirmed. */
  fragmentsSeenBy(end: LinkEnd): number {
    return this.#fragments.get(end) ?? 0;
  }

  /** Returns false, and calls nothing, if the frame crosses at once. */
  cross({ from, to }: Wire, frame: Frame, crossing: Crossing): boolean {
    const fragments = Math.floor((this.weigh?.(frame, to.host.slot) ?? 0) / FRAGMENT_BYTES);
    const route = `${from.host.slot} ${to.host.slot}`;
    let left = fragments;
    const send = () => {
      const startMs = Math.max(this.#clock.nowMs(), this.#freeAtMs.get(route) ?? 0);
      const endMs = startMs + FRAGMENT_BYTES / BYTES_PER_MS;
      this.#freeAtMs.set(route, endMs);
      this.#clock.at(endMs, arrive);
    };
    const arrive = () => {
      if (from.closed || to.closed) return crossing.ended(false);
      if (from.host.gate.running && to.host.gate.running && !crossing.isBlocked()) {
        left -= 1;
        for (const end of [from, to]) this.#fragments.set(end, this.fragmentsSeenBy(end) + 1);
        to.host.gate.run(() => to.events?.transferring?.());
        const readBytes = frame.bytes.length / fragments;
        from.host.gate.run(() => from.closed || from.events?.transferring?.(readBytes));
      }
      return left === 0 || this.weigh === undefined ? crossing.ended(true) : send();
    };
    if (fragments > 0) send();
    return fragments > 0;
  }
}
