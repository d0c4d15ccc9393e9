/** The messages in flight. They arrive in any order, and those that cross a cut wait. */
import { type Random, randomBelow } from "../../../src/base/random.ts";
import type { Message } from "./messages.ts";

export interface Envelope {
  readonly from: number;
  readonly fromProcess: number;
  readonly to: number;
  readonly toProcess: number;
  readonly message: Message;
}

export class Network {
  #envelopes: Envelope[] = [];
  /** Indexed by `from * size + to`. */
  #cut: boolean[] = [];
  readonly #size: number;

  constructor(size: number) {
    this.#size = size;
  }

  get envelopes(): readonly Envelope[] {
    return this.#envelopes;
  }

  post(envelope: Envelope): void {
    this.#envelopes.push(envelope);
  }

  clear(): void {
    this.#envelopes = [];
  }

  heal(): void {
    this.#cut = [];
  }

  /** Sets, for each ordered pair of members, whether messages between them are blocked. */
  cut(waits: (from: number, to: number) => boolean): void {
    this.#cut = Array.from({ length: this.#size ** 2 }, (_, pair) => {
      return waits(Math.floor(pair / this.#size), pair % this.#size);
    });
  }

  isCut(envelope: Envelope): boolean {
    return this.#cut[envelope.from * this.#size + envelope.to] === true;
  }

  /** Removes and returns a random message, or returns undefined if that one is blocked. */
  draw(random: Random): Envelope | undefined {
    const at = randomBelow(random, Math.max(1, this.#envelopes.length));
    const envelope = this.#envelopes[at];
    return envelope === undefined || this.isCut(envelope) ? undefined : this.#remove(at);
  }

  /** Removes and returns the newest matching message. */
  takeLast(wanted: (envelope: Envelope) => boolean): Envelope | undefined {
    const at = this.#envelopes.findLastIndex(wanted);
    return at < 0 ? undefined : this.#envelopes.splice(at, 1)[0];
  }

  #remove(at: number): Envelope | undefined {
    const envelope = this.#envelopes[at];
    const last = this.#envelopes.pop();
    if (last !== undefined && at < this.#envelopes.length) {
      this.#envelopes[at] = last;
    }
    return envelope;
  }
}
