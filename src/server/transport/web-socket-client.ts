/**
 * A WebSocket client (RFC 6455) on a connection that is already open. The runtime's client opens
 * its own connection, which would leave no way to authenticate with the peer secret first.
 */

import { hash, randomBytes } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { Socket as TcpSocket } from "node:net";
import { readDirectly } from "#base/net/direct-socket.ts";
import { sendRequest } from "#base/net/http-connection.ts";
import { whyDenied } from "#base/net/protection.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { named } from "#base/text/terms.ts";
import { PEER_PATH } from "#core/contracts/interfaces/forward-port.ts";
import type { CloseCause } from "#core/links/network.ts";
import { SendWindow } from "./send-window.ts";
import { FRAME_BYTES_MAX, type Socket } from "./socket.ts";
import { FINAL, FRAGMENT_BYTES, framed, keepFrames, MASKED, OPCODE } from "./web-socket-frames.ts";

const ACCEPT_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const COPIED_BYTES_MAX = 128;
/**
 * While a large message arrives, the client sends a pong this often, because the server can't see
 * the progress otherwise.
 */
const RECEIPT_EVERY_MS = 100;
const NO_BYTES = new Uint8Array(0);
/** How long the peer has to receive a close frame. */
const CLOSE_MS = 1_000;

export interface WebSocketEvents {
  opened(): void;
  /** Precedes `closed` if the server will never accept the upgrade. */
  readonly refused?: ((reason: string) => void) | undefined;
  /**
   * Called when the peer has sent or read another part of a large message, which shows that it is
   * alive. `readBytes` is how much it has read.
   */
  transferring?(readBytes?: number): void;
  message(bytes: Buffer): void;
  /**
   * May be called more than once. The reason is undefined if the connection closed before any
   * response.
   */
  closed(reason: string | undefined, cause?: CloseCause): void;
}

export class WebSocketClient implements Socket {
  readyState: number = WebSocket.CONNECTING;
  readonly #socket: TcpSocket;
  readonly #events: WebSocketEvents;
  readonly #window: SendWindow;
  readonly #key = randomBytes(16).toString("base64");
  /** The received parts of the next frame, and how many bytes are needed before parsing again. */
  #pieces: Buffer[] = [];
  #piecesBytes = 0;
  #wantedBytes = 0;
  /** The frames of a message that a proxy has fragmented. */
  #fragments: Buffer[] = [];
  #fragmentsBytes = 0;
  /** How many sent bytes the pongs in the input being parsed have confirmed. */
  #confirmedBytes = 0;
  #receiptAtMs = Number.NEGATIVE_INFINITY;

  /** Sends the upgrade request to the node at `address`. */
  constructor(socket: TcpSocket, address: string, events: WebSocketEvents) {
    this.#socket = socket;
    this.#events = events;
    this.#window = new SendWindow(socket, systemClock);
    socket.on("end", () => socket.destroy());
    socket.on("close", () => {
      const wasAnswered = this.readyState !== WebSocket.CONNECTING;
      this.#end(wasAnswered ? "the connection was closed" : undefined);
    });
    const headers = {
      connection: "Upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": this.#key,
    };
    sendRequest(socket, address, { method: "GET", path: PEER_PATH, headers })
      .on("upgrade", (response, _, firstBytes) => this.#open(response, firstBytes))
      .on("response", (response) => this.#refuse(response))
      .on("error", () => socket.destroy());
  }

  send(bytes: Uint8Array): void {
    if (this.readyState !== WebSocket.OPEN) return;
    // Reuse the shared buffer only if nothing is queued. Otherwise each frame in a long queue could
    // keep a far larger buffer alive.
    const frames = framed(OPCODE.binary, bytes, !this.#window.holdsFrames);
    this.#window.write(frames);
    if (this.#window.holdsFrames) keepFrames(frames);
  }

  close(code: number, reason: string): void {
    const payload = Buffer.from(`\0\0${reason}`);
    payload.writeUInt16BE(code);
    if (this.readyState === WebSocket.OPEN) this.#window.end();
    this.#writeControl(OPCODE.close, payload);
    this.readyState = WebSocket.CLOSING;
    systemClock.after(CLOSE_MS, () => this.terminate());
  }

  terminate(resets = false): void {
    this.readyState = WebSocket.CLOSED;
    if (resets && !this.#socket.destroyed) this.#socket.resetAndDestroy();
    else this.#socket.destroy();
  }

  #end(reason: string | undefined, cause?: CloseCause): void {
    this.terminate();
    this.#events.closed(reason, cause);
  }

  #writeControl(opcode: number, payload: Uint8Array): void {
    if (this.readyState === WebSocket.OPEN) this.#window.writeControl(framed(opcode, payload));
  }

  /**
   * Called when part of a message has arrived. It reports the progress to the sender with an
   * unsolicited pong, which needs no reply.
   */
  #receivedPart(): void {
    // Only large messages count. TCP also splits small ones, especially when it retransmits, and
    // that must not extend a timeout.
    if (this.#fragmentsBytes + this.#wantedBytes <= FRAGMENT_BYTES) return;
    const nowMs = systemClock.nowMs();
    if (nowMs - this.#receiptAtMs < RECEIPT_EVERY_MS) return;
    this.#receiptAtMs = nowMs;
    this.#writeControl(OPCODE.pong, NO_BYTES);
    this.#events.transferring?.();
  }

  #take(piece: Buffer): void {
    let bytes = piece;
    if (this.#piecesBytes > 0) {
      if (this.readyState === WebSocket.OPEN) this.#receivedPart();
      this.#pieces.push(piece);
      this.#piecesBytes += piece.length;
      if (this.#piecesBytes < this.#wantedBytes) return;
      bytes = Buffer.concat(this.#pieces.splice(0));
    }
    this.#wantedBytes = 0;
    let at = 0;
    while (at < bytes.length && this.readyState === WebSocket.OPEN) {
      const end = this.#readFrame(bytes, at);
      if (end === at) break;
      at = end;
    }
    this.#piecesBytes = this.readyState > WebSocket.OPEN ? 0 : bytes.length - at;
    if (this.#piecesBytes > 0) this.#pieces.push(bytes.subarray(at));
    if (this.#confirmedBytes > 0 && this.readyState === WebSocket.OPEN) {
      this.#window.flush();
      this.#events.transferring?.(this.#confirmedBytes);
      this.#confirmedBytes = 0;
    }
  }

  /** `firstBytes` arrived together with the response, and belong to the first frames. */
  #open(response: IncomingMessage, firstBytes: Buffer): void {
    if (this.readyState !== WebSocket.CONNECTING) return;
    const accept = hash("sha1", this.#key + ACCEPT_SUFFIX, "base64");
    if (response.headers["sec-websocket-accept"] !== accept) {
      this.#refuse(response);
      return;
    }
    this.readyState = WebSocket.OPEN;
    readDirectly(this.#socket, (bytes) => this.#take(bytes));
    this.#events.opened();
    this.#take(firstBytes);
  }

  #refuse({ statusCode = 0, headers }: IncomingMessage): void {
    if (statusCode === 503) {
      this.#end("it is not available yet, and may be loading its data directory", "loading");
      return;
    }
    const reason =
      statusCode === 401
        ? `it requires a peer secret; give all nodes the same ${named("PEER_SECRET")}`
        : (whyDenied(headers) ??
          "the server at this address is not a kvnode node; check the address");
    // A proxy responds with 502 or 504 for a node that is merely down.
    if (statusCode < 500) this.#events.refused?.(reason);
    this.#end(reason);
  }

  /** Returns the offset of the next frame, or `at` if this one is incomplete. */
  #readFrame(bytes: Buffer, at: number): number {
    const short = bytes[at + 1] ?? 0;
    const start = at + (short === 127 ? 10 : short === 126 ? 4 : 2);
    if (start > bytes.length) return at;
    let length = short;
    if (short === 126) length = bytes.readUInt16BE(at + 2);
    if (short === 127) length = Number(bytes.readBigUInt64BE(at + 2));
    if (short >= MASKED || this.#fragmentsBytes + length > FRAME_BYTES_MAX) {
      this.#end("unreadable frame: masked or too large");
      return at;
    }
    if (start + length > bytes.length) {
      this.#wantedBytes = start + length - at;
      return at;
    }
    this.#onFrame(bytes[at] ?? 0, partOf(bytes, start, length));
    return start + length;
  }

  #onFrame(first: number, payload: Buffer): void {
    const expected = this.#fragments.length === 0 ? OPCODE.binary : OPCODE.continuation;
    if (first === (FINAL | expected)) {
      const whole = expected === OPCODE.binary;
      this.#fragmentsBytes = 0;
      this.#events.message(
        whole ? payload : Buffer.concat([...this.#fragments.splice(0), payload]),
      );
    } else if (first === expected) {
      this.#fragments.push(payload);
      // Count each fragment as at least 1 KiB, or empty fragments could exhaust memory.
      this.#fragmentsBytes += Math.max(payload.length, 1_024);
    } else if (first === (FINAL | OPCODE.ping) && payload.length < 126) {
      if (!this.#socket.writableNeedDrain) this.#writeControl(OPCODE.pong, payload);
    } else if (first === (FINAL | OPCODE.close)) {
      this.#end(payload.toString("utf8", 2, 125) || "the connection was closed", "peer");
    } else if (first === (FINAL | OPCODE.pong)) {
      this.#window.confirmed();
      this.#confirmedBytes += FRAGMENT_BYTES;
    } else {
      this.#end("unreadable frame: expected binary data");
    }
  }
}

/**
 * Returns a range of the bytes. A small range is copied, because creating a view makes the runtime
 * move the underlying array off its heap.
 */
function partOf(bytes: Buffer, start: number, length: number): Buffer {
  if (length > COPIED_BYTES_MAX) return bytes.subarray(start, start + length);
  const part = Buffer.allocUnsafe(length);
  for (let at = 0; at < length; at++) part[at] = bytes[start + at] as number;
  return part;
}
