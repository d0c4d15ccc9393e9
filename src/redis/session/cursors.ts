/**
 * SCAN cursors. A listing resumes after a key, but clients store a cursor as a number of at most 53
 * bits, which can't hold a key. The node therefore maps cursors to keys. The map is shared by all
 * connections, because a connection pool may continue a scan on any of them. Each token prefix has
 * its own, so that one application's scans can't evict the cursors of another.
 */
import { randomInt } from "node:crypto";
import { TEXT_KEY_BYTES_MAX } from "../../base/binary-keys.ts";
import { ReplyError } from "../resp/reply.ts";

const CURSORS_MAX = 16_384;
/** Cursors after long keys are dropped sooner, so that they take no more memory. */
const LONG_CURSORS_MAX = 1_024;

export class Cursors {
  /** By prefix, and then ordered from oldest to newest. */
  readonly #keys = new Map<string, Map<number, string>>();
  /** Those after long keys, in the same order. */
  readonly #long = new Map<string, number[]>();

  /**
   * Creates a cursor. It is random, so that cursors of other nodes or earlier runs are rejected.
   */
  after(key: string, prefix = ""): number {
    const cursor = randomInt(1, 2 ** 48);
    const keys = this.#keys.get(prefix) ?? new Map<number, string>();
    this.#keys.set(prefix, keys.set(cursor, key));
    const [oldest = 0] = keys.keys();
    if (keys.size > CURSORS_MAX) keys.delete(oldest);
    if (key.length > TEXT_KEY_BYTES_MAX) {
      const long = this.#long.get(prefix) ?? [];
      this.#long.set(prefix, long);
      if (long.push(cursor) > LONG_CURSORS_MAX) keys.delete(long.shift() as number);
    }
    return cursor;
  }

  /** Returns null for cursor 0, the start of a scan. */
  keyOf(cursor: number, prefix = ""): string | null {
    const key = cursor === 0 ? null : this.#keys.get(prefix)?.get(cursor);
    if (key !== undefined) return key;
    throw new ReplyError(
      "ERR invalid cursor: it has expired or is from another node; start again at 0",
    );
  }
}
