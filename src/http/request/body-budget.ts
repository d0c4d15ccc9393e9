/**
 * Limits the memory held by large bodies that are still being received. Otherwise, many clients
 * that each send most of a large body and then stall could exhaust the node's memory.
 */
import { refusal } from "../../base/errors.ts";

/** Counts the bytes of incomplete bodies. */
export class BodyBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The bytes received so far for all incomplete bodies. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Counts received bytes. Above the limit it throws `overloaded` and counts nothing. A body is
   * always accepted if it is the only one, so that a low limit can't block it forever.
   */
  take(bytes: number, ownBytes: number): void {
    const others = this.#bytes - ownBytes;
    if (others > 0 && this.#bytes + bytes > this.#bytesMax) {
      throw refusal(
        "overloaded",
        "Too many large request bodies are being received; try again soon.",
        { receivingBytes: this.#bytes, pendingBytes: this.#bytesMax },
      );
    }
    this.#bytes += bytes;
  }

  /** Releases the bytes counted for a body, whether or not it completed. */
  release(bytes: number): void {
    this.#bytes -= bytes;
  }
}
