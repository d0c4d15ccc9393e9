/**
 * Writes large frames to a socket piece by piece. No ping overtakes such a frame, so the pieces
 * that the peer takes are the only evidence that the link works.
 */
import type { Writable } from "node:stream";
import { writeDirectly } from "#base/net/direct-socket.ts";

export const PIECE_BYTES = 1024 * 1024;
/** A frame up to this size delays a ping only briefly. */
export const LARGE_FRAME_BYTES = 4 * PIECE_BYTES;

export class PieceWriter {
  readonly #socket: Writable;
  readonly #onPiece: () => void;
  /** The frames behind a large one; undefined unless one is being written. */
  #queue: Uint8Array[] | undefined;

  constructor(socket: Writable, onPiece: () => void) {
    this.#socket = socket;
    this.#onPiece = onPiece;
  }

  /** Whether it or the socket still needs the bytes of some frame. */
  get holdsFrames(): boolean {
    return this.#queue !== undefined || this.#socket.writableLength > 0;
  }

  write(frame: Uint8Array): void {
    if (this.#queue !== undefined) {
      this.#queue.push(frame);
    } else if (frame.length <= LARGE_FRAME_BYTES) {
      writeDirectly(this.#socket, frame);
    } else {
      this.#queue = [];
      this.#writePiece(frame);
    }
  }

  #writePiece(rest: Uint8Array): void {
    this.#socket.write(rest.subarray(0, PIECE_BYTES), (error) => {
      if (error) return;
      this.#onPiece();
      if (rest.length > PIECE_BYTES) {
        this.#writePiece(rest.subarray(PIECE_BYTES));
        return;
      }
      const queue = this.#queue ?? [];
      this.#queue = undefined;
      for (const frame of queue) this.write(frame);
    });
  }
}
