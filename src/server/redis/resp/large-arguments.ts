/**
 * The large values of one command that the parser has not decoded, because the command only stores
 * them. The command is a reader of their buffers until it has succeeded and has been reported. One
 * that fails or never runs leaves them to the garbage collector, because a part of the node may
 * still hold its transaction.
 */

import type { ReceivedBytes } from "#base/encoding/received-bytes.ts";

export class LargeArguments {
  /** The total length of the values. */
  bytes = 0;
  readonly #values = new Map<number, ReceivedBytes>();
  readonly #succeeded: LargeArguments[];

  /** `succeeded` has the connection's commands that must be released after their reply. */
  constructor(succeeded: LargeArguments[]) {
    this.#succeeded = succeeded;
  }

  add(position: number, value: ReceivedBytes): void {
    this.#values.set(position, value);
    this.bytes += value.length;
  }

  at(position: number): ReceivedBytes | undefined {
    return this.#values.get(position);
  }

  succeeded(): void {
    this.#succeeded.push(this);
  }

  release(): void {
    for (const value of this.#values.values()) value.release();
  }
}
