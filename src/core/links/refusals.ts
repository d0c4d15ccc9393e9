/**
 * Records why running nodes refuse links from this node, such as a different secret or CLUSTER.
 * Without the reason, `/status` could not tell such a node from one that is down.
 */
import type { Clock } from "#base/clock.ts";

/**
 * How long a refusal stays listed. This is longer than the time between two attempts to connect, so
 * that a persistent cause never drops off the list.
 */
const KEPT_MS = 6_000;

export class LinkRefusals {
  readonly #clock: Clock;
  readonly #latest = new Map<string, { readonly reason: string; readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(address: string, reason: string): void {
    this.#latest.set(address, { reason, atMs: this.#clock.nowMs() });
  }

  forget(address: string): void {
    this.#latest.delete(address);
  }

  /** The recent reasons, by address. */
  get recent(): Record<string, string> {
    const sinceMs = this.#clock.nowMs() - KEPT_MS;
    const recent = [...this.#latest].filter(([, { atMs }]) => atMs > sinceMs);
    return Object.fromEntries(recent.map(([address, { reason }]) => [address, reason]));
  }
}
