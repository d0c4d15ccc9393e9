/**
 * Where scans stand. A list goes on behind a key, and clients keep a cursor as a number of 53 bits
 * at most, which can't hold one. So the node remembers, for all its connections: a pool goes on at
 * any of them.
 */
import { randomInt } from "node:crypto";
import { ReplyError } from "./reply.ts";

const CURSORS_MAX = 16_384;

export class Cursors {
  /** The oldest first. */
  readonly #keys = new Map<number, string>();

  /** Random, so that one of another node or an earlier process is not taken for one of these. */
  after(key: string): number {
    const cursor = randomInt(1, 2 ** 48);
    this.#keys.set(cursor, key);
    const [oldest = 0] = this.#keys.keys();
    if (this.#keys.size > CURSORS_MAX) this.#keys.delete(oldest);
    return cursor;
  }

  /** Null for 0, the beginning. */
  keyOf(cursor: number): string | null {
    const key = cursor === 0 ? null : this.#keys.get(cursor);
    if (key !== undefined) return key;
    throw new ReplyError("ERR invalid cursor: it is too old or another node's; begin again at 0");
  }
}
