/**
 * Sockets that a thread polls by itself, on Linux. The event loop's timers count in milliseconds,
 * which is several times a request's latency, and spinning would take a core from the servers.
 */
import { dlopen } from "bun:ffi";
import { readSync, writeSync } from "node:fs";
import type { Socket } from "bun";
import type { Target } from "./load-spec.ts";
import type { Answer, Codec } from "./protocol.ts";

const POLLIN = 1;
const PR_SET_TIMERSLACK = 29;

const libc = dlopen("libc.so.6", {
  ppoll: { args: ["ptr", "u64", "ptr", "ptr"], returns: "i32" },
  prctl: { args: ["i32", "u64"], returns: "i32" },
}).symbols;

// By default, the kernel may wake this thread 50 µs late.
libc.prctl(PR_SET_TIMERSLACK, 1);

/** The thread must not return to its event loop while it uses them, or that takes the replies. */
export class PolledSockets implements Disposable {
  readonly #links: { socket: Socket; descriptor: number; codec: Codec }[] = [];
  /** A `struct pollfd` for each: the descriptor, and then the wanted and the reported events. */
  #polled = new Int32Array();
  readonly #timeout = new BigInt64Array(2);
  readonly #buffer = Buffer.alloc(4_096);

  /** Sockets are numbered from 0, in the order of these calls. */
  async open({ hostname, port }: Target, codec: Codec): Promise<void> {
    const socket = await Bun.connect({ hostname, port, socket: { data() {} } });
    socket.setNoDelay(true);
    this.#links.push({ socket, descriptor: Number(Reflect.get(socket, "fd")), codec });
    this.#polled = Int32Array.from(this.#links.flatMap(({ descriptor }) => [descriptor, POLLIN]));
  }

  /** The request must be small, and the only one in flight on its socket. */
  send(index: number, request: Uint8Array): void {
    const link = this.#links[index];
    if (link) writeSync(link.descriptor, link.codec.prepare?.(request) ?? request);
  }

  /** Waits until bytes arrive, for less than a second, and reports the complete replies. */
  poll(timeoutMs: number, onAnswer: (index: number, answer: Answer) => void): void {
    this.#timeout[1] = BigInt(Math.max(0, Math.round(timeoutMs * 1e6)));
    if (libc.ppoll(this.#polled, this.#links.length, this.#timeout, null) <= 0) return;
    for (const [index, { descriptor, codec }] of this.#links.entries()) {
      if (this.#polled[2 * index + 1] === POLLIN) continue;
      const length = readSync(descriptor, this.#buffer);
      if (length === 0) throw new Error("the server has closed a connection");
      // The codec may keep the bytes.
      const answer = codec.feed(Buffer.from(this.#buffer.subarray(0, length)));
      if (answer) onAnswer(index, answer);
    }
  }

  [Symbol.dispose](): void {
    for (const { socket } of this.#links) socket.terminate();
  }
}
