/**
 * Sends the messages of a replicated write without doing its work, which shows the cost of the
 * runtime and the kernel alone. Like kvnode's leader, it sends a turn's bytes immediately to a
 * quorum and a little later to the other followers, and responds when the quorum has acknowledged.
 */

import { THRIFT_WINDOW_MS } from "#core/replication/leader/thrift.ts";
import { GATHERING_PASSES_MAX } from "#core/replication/resources/journal.ts";

const RETRY_MS = 20;
const COUNT_BYTES = 8;
const FILLER = new Uint8Array(16 * 2 ** 20);

interface Follower {
  socket: Bun.Socket | undefined;
  sentBytes: number;
  confirmedBytes: number;
}

export class Relay {
  readonly #all: Follower[] = [];
  readonly #quorum: Follower[] = [];
  /** The writes of the current turn; those of earlier turns are in `#turns`. */
  #waiters: (() => void)[] = [];
  readonly #turns: { readonly endBytes: number; readonly waiters: (() => void)[] }[] = [];
  #turnBytes = 0;
  #bytes = 0;
  #windowEndsMs = 0;

  /** Waits until the followers listen. The first of them are the quorum. */
  static async connect(hostname: string, ports: readonly number[], quorum: number): Promise<Relay> {
    const relay = new Relay();
    for (const port of ports) {
      const follower: Follower = { socket: undefined, sentBytes: 0, confirmedBytes: 0 };
      const data = (_: unknown, counts: Buffer) => {
        follower.confirmedBytes = counts.readDoubleLE(counts.length - COUNT_BYTES);
        relay.#answer();
      };
      const drain = () => relay.#sendTo(follower);
      while (follower.socket === undefined) {
        const connecting = Bun.connect({ hostname, port, socket: { data, drain } });
        follower.socket = await connecting.catch(() => Bun.sleep(RETRY_MS).then(() => undefined));
      }
      follower.socket.setNoDelay(true);
      if (relay.#all.push(follower) <= quorum) relay.#quorum.push(follower);
    }
    return relay;
  }

  write(bytes: number, confirmed: () => void): void {
    this.#turnBytes += bytes;
    if (this.#waiters.push(confirmed) === 1) setImmediate(this.#endPass, 1, 0);
  }

  readonly #endPass = (pass: number, before: number): void => {
    const waiters = this.#waiters;
    if (waiters.length > before && pass < GATHERING_PASSES_MAX) {
      setImmediate(this.#endPass, pass + 1, waiters.length);
      return;
    }
    this.#waiters = [];
    this.#bytes += this.#turnBytes;
    this.#turnBytes = 0;
    this.#turns.push({ endBytes: this.#bytes, waiters });
    const nowMs = performance.now();
    const toAll = nowMs >= this.#windowEndsMs;
    if (toAll) this.#windowEndsMs = nowMs + THRIFT_WINDOW_MS;
    for (const follower of toAll ? this.#all : this.#quorum) this.#sendTo(follower);
  };

  #sendTo(follower: Follower): void {
    const missing = FILLER.subarray(0, this.#bytes - follower.sentBytes);
    follower.sentBytes += Math.max(0, follower.socket?.write(missing) ?? 0);
  }

  #answer(): void {
    let held = this.#bytes;
    for (const { confirmedBytes } of this.#quorum) held = Math.min(held, confirmedBytes);
    for (let turn = this.#turns[0]; turn && turn.endBytes <= held; turn = this.#turns[0]) {
      this.#turns.shift();
      for (const confirmed of turn.waiters) confirmed();
    }
  }
}
