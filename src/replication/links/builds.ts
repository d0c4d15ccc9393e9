/**
 * Tracks which nodes support the features added since kvnode's first release: batches, sealed
 * values and internal keys. The first release accepts only a `hello` with exactly the fields that
 * it knows. Newer builds therefore append a marker to `instance`, which peers only compare.
 */
import type { HelloMessage } from "../messages.ts";

const MARK = "~2";

/** Returns this build's `instance` value for a random ID. */
export function instanceOf(id: string): string {
  return id + MARK;
}

export class Builds {
  /**
   * By address, whether the node that last replied there or advertised it supports the new
   * features.
   */
  readonly #known = new Map<string, boolean>();

  /** Records the `hello` of the node at this address. */
  met(address: string, { instance }: HelloMessage): void {
    this.#known.set(address, instance.endsWith(MARK));
  }

  /** Whether the node is known to support the new features. False if it has never connected. */
  isNew(address: string): boolean {
    return this.#known.get(address) === true;
  }

  /** Whether the node is known not to support them. */
  isOld(address: string): boolean {
    return this.#known.get(address) === false;
  }
}
