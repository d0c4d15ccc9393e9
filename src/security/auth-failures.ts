/**
 * Wrong tokens and proofs: counted, logged with the address that they came from, and answered later
 * and later. Only refusals wait, so that nobody can lock out those behind the same address.
 */
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";

/** The longest is below what a node waits for a handshake, so that it hears why it is refused. */
const DELAY_MS = { first: 25, most: 750 };
/** After so long without a wrong try an address begins anew. */
const RESET_AFTER_MS = 60_000;
const ADDRESSES_MAX = 10_000;
/** Lines a second, of all addresses together; the others are at the level `debug`. */
const WARNINGS_MAX = 10;

export interface AuthFailuresOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Refusals that wait hold a connection; beyond so many they leave at once. */
  readonly waitingMax: number;
}

export class AuthFailures {
  readonly #options: AuthFailuresOptions;
  /** By address, the one that has been silent the longest first. */
  readonly #seen = new Map<string, { readonly tries: number; readonly atMs: number }>();
  #waiting = 0;
  #warned = { second: 0, lines: 0 };

  constructor(options: AuthFailuresOptions) {
    this.#options = options;
  }

  /** Resolves when the refusal may leave. */
  async refuse(from: string, reason: string): Promise<void> {
    const { clock, logger, waitingMax } = this.#options;
    const tries = this.#count(from, clock.nowMs());
    const second = Math.floor(clock.nowMs() / 1_000);
    if (second !== this.#warned.second) this.#warned = { second, lines: 0 };
    this.#warned.lines += 1;
    const level = this.#warned.lines <= WARNINGS_MAX ? "warn" : "debug";
    logger[level]("access.denied", { from, tries, reason });
    if (this.#waiting >= waitingMax) return;
    this.#waiting += 1;
    const delayMs = Math.min(DELAY_MS.most, DELAY_MS.first * 2 ** (tries - 1));
    await new Promise<void>((resolve) => clock.after(delayMs, resolve));
    this.#waiting -= 1;
  }

  #count(from: string, atMs: number): number {
    const before = this.#seen.get(from);
    const tries =
      before !== undefined && atMs - before.atMs < RESET_AFTER_MS ? before.tries + 1 : 1;
    this.#seen.delete(from);
    this.#seen.set(from, { tries, atMs });
    const [oldest = ""] = this.#seen.keys();
    if (this.#seen.size > ADDRESSES_MAX) this.#seen.delete(oldest);
    return tries;
  }
}
