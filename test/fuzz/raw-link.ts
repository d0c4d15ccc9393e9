/**
 * One end of a link at the byte level, for a client of a node's /peer and for a server that a
 * leader connects to. `drain` waits until the node has processed what was sent.
 */
import { connect, type Socket } from "node:net";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { unbundleFrames } from "#server/transport/frame-bundle.ts";
import { decodeFrame } from "#server/transport/frames.ts";
import {
  frameBytes,
  OPCODE,
  openingRequest,
  type WireFrame,
  WireParser,
} from "./web-socket-bytes.ts";

/** Longer than any normal response takes, but short enough not to stall a run. */
const TIMEOUT_MS = 5_000;
/** How many of the node's messages are kept. */
const RECEIVED_MAX = 100;

export class RawLink {
  readonly #socket: Socket;
  readonly #masked: boolean;
  /** The node's latest messages. All that it sends must be decodable. */
  readonly received: PeerMessage[] = [];
  /** Why one of its messages could not be decoded. */
  unreadable: string | undefined;
  #open = false;
  #closed = false;
  #pings = 0;
  #pongs = 0;
  #changed: () => void = () => {};

  constructor(socket: Socket, options: { readonly client: boolean }) {
    this.#socket = socket;
    this.#masked = options.client;
    this.#open = !options.client;
    socket.on("error", () => {});
    socket.on("close", () => {
      this.#closed = true;
      this.#changed();
    });
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** On a server, called when the client's request head is complete. */
  onHead: (head: string) => void = () => {};

  /** Receives the incoming bytes. */
  readonly parser = new WireParser({
    head: (head) => {
      if (!this.#masked) {
        this.onHead(head);
        return;
      }
      this.#open = head.startsWith("HTTP/1.1 101");
      if (!this.#open) this.#socket.destroy();
      this.#changed();
    },
    frame: (opcode, payload) => this.#heardFrame(opcode, payload),
  });

  /** Sends one frame; false if the link is closed already. */
  send(frame: WireFrame): boolean {
    if (this.#closed) return false;
    this.#socket.write(frameBytes(frame, this.#masked));
    return true;
  }

  /** Resolves when the handshake has succeeded (true) or failed. */
  async opened(): Promise<boolean> {
    await this.#until(() => this.#open || this.#closed, TIMEOUT_MS);
    return this.#open && !this.#closed;
  }

  /**
   * Resolves when the node has processed everything sent so far: it answers a following ping, or
   * closes the link. Throws on a timeout.
   */
  async drain(): Promise<void> {
    if (this.#closed) return;
    this.#pings += 1;
    const wanted = this.#pings;
    this.#socket.write(
      frameBytes({ opcode: OPCODE.ping, payload: Buffer.from("?") }, this.#masked),
    );
    const settled = await this.#until(() => this.#closed || this.#pongs >= wanted, TIMEOUT_MS);
    if (!settled) throw new Error(`the node sent nothing on a link for ${TIMEOUT_MS} ms`);
  }

  /** For an unfinished frame: resolves when the node closes the link, or after the timeout. */
  async drainHalfFrame(timeoutMs: number): Promise<void> {
    await this.#until(() => this.#closed, timeoutMs);
  }

  /** Disconnects without a close frame. */
  drop(): void {
    this.#closed = true;
    this.#socket.resetAndDestroy();
    this.#changed();
  }

  #heardFrame(opcode: number, payload: Buffer): void {
    if (opcode === OPCODE.pong) this.#pongs += 1;
    if (opcode === OPCODE.ping) this.send({ opcode: OPCODE.pong, payload });
    if (opcode === OPCODE.close) this.#socket.destroy();
    if (opcode === OPCODE.binary) this.#heardMessage(payload);
    this.#changed();
  }

  #heardMessage(payload: Buffer): void {
    try {
      for (const frame of unbundleFrames(payload)) {
        this.received.push(decodeFrame(frame));
        if (this.received.length > RECEIVED_MAX) this.received.shift();
      }
    } catch (error) {
      this.unreadable ??= String(error);
    }
  }

  /** Resolves to whether the condition became true in time. */
  #until(holds: () => boolean, timeoutMs: number): Promise<boolean> {
    if (holds()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (held: boolean) => {
        clearTimeout(timer);
        this.#changed = () => {};
        resolve(held);
      };
      const timer = setTimeout(() => end(false), timeoutMs);
      this.#changed = () => {
        if (holds()) end(true);
      };
    });
  }
}

/** Connects to a node's /peer. Returns undefined if the node refuses. */
export async function dialNode(port: number): Promise<RawLink | undefined> {
  const socket = connect(port, "127.0.0.1");
  const link = new RawLink(socket, { client: true });
  socket.on("data", (data: Buffer) => link.parser.push(data));
  socket.on("connect", () => socket.write(openingRequest()));
  return (await link.opened()) ? link : undefined;
}
