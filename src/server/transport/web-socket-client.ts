/**
 * A WebSocket client (RFC 6455) on a connection that is already open. The runtime's client opens
 * its own connection, which would leave no way to authenticate with the peer secret first.
 *
 * Frames use the mask 0, which changes no bytes. Masking only protects caches from scripts in
 * browsers.
 */

import { hash, randomBytes } from "node:crypto";
import type { Socket as TcpSocket } from "node:net";
import { readDirectly } from "#base/net/direct-socket.ts";
import { headerIn, requestTo, writeRequest } from "#base/net/http-connection.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { PEER_PATH } from "#core/contracts/interfaces/forward-port.ts";
import { LOADING } from "#core/contracts/protocol/protocol.ts";
import { LARGE_FRAME_BYTES, PieceWriter } from "./piece-writer.ts";
import { FRAME_BYTES_MAX, type Socket } from "./socket.ts";

const ACCEPT_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const HEAD_BYTES_MAX = 16 * 1024;
const OPCODE = { continuation: 0, binary: 2, close: 8, ping: 9, pong: 10 } as const;
const FINAL = 0x80;
const MASKED = 0x80;
const MASK_BYTES = 4;
const COPIED_BYTES_MAX = 128;
const REUSED_BYTES_MIN = 16 * 1024;
/** How long the peer has to receive a close frame. */
const CLOSE_MS = 1_000;

export interface WebSocketEvents {
  opened(): void;
  /** Precedes `closed` if the server will never accept the upgrade. */
  readonly refused?: ((reason: string) => void) | undefined;
  /** Called repeatedly while a very large message is being sent or received. */
  transferring?(): void;
  message(bytes: Buffer): void;
  /**
   * May be called more than once. The reason is undefined if the connection closed before any
   * response.
   */
  closed(reason: string | undefined): void;
}

export class WebSocketClient implements Socket {
  readyState: number = WebSocket.CONNECTING;
  readonly #socket: TcpSocket;
  readonly #events: WebSocketEvents;
  readonly #writer: PieceWriter;
  readonly #key = randomBytes(16).toString("base64");
  /** The received parts of the next frame, and how many bytes are needed before parsing again. */
  #pieces: Buffer[] = [];
  #piecesBytes = 0;
  #wantedBytes = 0;
  /** The frames of a message that a proxy has fragmented. */
  #fragments: Buffer[] = [];
  #fragmentsBytes = 0;

  /** Sends the upgrade request to the node at `address`. */
  constructor(socket: TcpSocket, address: string, events: WebSocketEvents) {
    this.#socket = socket;
    this.#events = events;
    this.#writer = new PieceWriter(socket, () => events.transferring?.());
    readDirectly(socket, (bytes) => this.#take(bytes));
    socket.on("end", () => socket.destroy());
    socket.on("close", () => {
      const wasAnswered = this.readyState !== WebSocket.CONNECTING;
      this.#end(wasAnswered ? "the connection was closed" : undefined);
    });
    const headers = [
      "Connection: Upgrade",
      "Upgrade: websocket",
      "Sec-WebSocket-Version: 13",
      `Sec-WebSocket-Key: ${this.#key}`,
    ];
    writeRequest(socket, requestTo(address, { method: "GET", path: PEER_PATH, headers }));
  }

  send(bytes: Uint8Array): void {
    this.#write(OPCODE.binary, bytes);
  }

  close(code: number, reason: string): void {
    const payload = Buffer.from(`\0\0${reason}`);
    payload.writeUInt16BE(code);
    this.#write(OPCODE.close, payload);
    this.readyState = WebSocket.CLOSING;
    systemClock.after(CLOSE_MS, () => this.terminate());
  }

  terminate(resets = false): void {
    this.readyState = WebSocket.CLOSED;
    if (resets && !this.#socket.destroyed) this.#socket.resetAndDestroy();
    else this.#socket.destroy();
  }

  #end(reason: string | undefined): void {
    this.terminate();
    this.#events.closed(reason);
  }

  #write(opcode: number, payload: Uint8Array): void {
    if (this.readyState !== WebSocket.OPEN) return;
    // Each frame in a long queue could otherwise keep a far larger buffer alive.
    const mayReuse = payload.length >= REUSED_BYTES_MIN && !this.#writer.holdsFrames;
    this.#writer.write(framed(opcode, payload, mayReuse));
    if (mayReuse && this.#writer.holdsFrames) spare = undefined;
  }

  #take(piece: Buffer): void {
    let bytes = piece;
    if (this.#piecesBytes > 0) {
      if (this.#wantedBytes > LARGE_FRAME_BYTES) this.#events.transferring?.();
      this.#pieces.push(piece);
      this.#piecesBytes += piece.length;
      if (this.#piecesBytes < this.#wantedBytes) return;
      bytes = Buffer.concat(this.#pieces.splice(0));
    }
    this.#wantedBytes = 0;
    let at = this.readyState === WebSocket.CONNECTING ? this.#readHead(bytes) : 0;
    while (at < bytes.length && this.readyState === WebSocket.OPEN) {
      const end = this.#readFrame(bytes, at);
      if (end === at) break;
      at = end;
    }
    this.#piecesBytes = this.readyState > WebSocket.OPEN ? 0 : bytes.length - at;
    if (this.#piecesBytes > 0) this.#pieces.push(bytes.subarray(at));
  }

  /** Returns the offset of the first frame, or 0 if the response head is incomplete. */
  #readHead(bytes: Buffer): number {
    const end = bytes.indexOf("\r\n\r\n");
    if (end < 0 && bytes.length <= HEAD_BYTES_MAX) return 0;
    const head = bytes.toString("latin1", 0, end + 2);
    const accept = hash("sha1", this.#key + ACCEPT_SUFFIX, "base64");
    if (head.startsWith("HTTP/1.1 101") && headerIn(head, "sec-websocket-accept") === accept) {
      this.readyState = WebSocket.OPEN;
      this.#events.opened();
    } else if (head.startsWith("HTTP/1.1 503")) {
      this.#end(LOADING);
    } else {
      const reason = head.startsWith("HTTP/1.1 401")
        ? "it requires a peer secret; give all nodes the same PEER_SECRET"
        : "the server at this address is not a kvnode node; check the address";
      // A proxy responds with 502 or 504 for a node that is merely down.
      if (!head.startsWith("HTTP/1.1 5")) this.#events.refused?.(reason);
      this.#end(reason);
    }
    return end + 4;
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
      if (!this.#socket.writableNeedDrain) this.#write(OPCODE.pong, payload);
    } else if (first === (FINAL | OPCODE.close)) {
      this.#end(payload.toString("utf8", 2, 125) || "the connection was closed");
    } else if (first !== (FINAL | OPCODE.pong)) {
      this.#end("unreadable frame: expected binary data");
    }
  }
}

/**
 * Small parts are copied, because creating a view makes the runtime move the array off its heap.
 */
function partOf(bytes: Buffer, start: number, length: number): Buffer {
  if (length > COPIED_BYTES_MAX) return bytes.subarray(start, start + length);
  const part = Buffer.allocUnsafe(length);
  for (let at = 0; at < length; at++) part[at] = bytes[start + at] as number;
  return part;
}

/** Caches the last frame, because a leader sends the same payload to several followers in a row. */
let last: Readonly<{ payload: Uint8Array; frame: Buffer; reuses: boolean }> | undefined;

/** The memory of an earlier frame that every socket has written. */
let spare: Buffer | undefined;

/** The page faults and the collection of a new large buffer cost more than filling it. */
function spareOf(bytes: number): Buffer {
  if (spare === undefined || spare.length < bytes) spare = Buffer.allocUnsafe(bytes);
  return spare.subarray(0, bytes);
}

/** Builds the frame as one buffer. Writing the header separately would wake the peer needlessly. */
function framed(opcode: number, payload: Uint8Array, mayReuse: boolean): Buffer {
  const reuses = mayReuse && payload.length <= LARGE_FRAME_BYTES;
  if (last?.payload === payload && (reuses || !last.reuses)) return last.frame;
  const { length } = payload;
  const lengthBytes = length < 126 ? 0 : length < 65_536 ? 2 : 8;
  const start = 2 + lengthBytes + MASK_BYTES;
  const frame = reuses ? spareOf(start + length) : Buffer.allocUnsafe(start + length);
  frame[0] = FINAL | opcode;
  frame[1] = MASKED | (lengthBytes === 0 ? length : lengthBytes === 2 ? 126 : 127);
  if (lengthBytes === 2) frame.writeUInt16BE(length, 2);
  if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(length), 2);
  frame.writeUInt32BE(0, start - MASK_BYTES);
  frame.set(payload, start);
  last = { payload, frame, reuses };
  return frame;
}
