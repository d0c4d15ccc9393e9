/** Restores an image of the leader's memory as its pieces arrive (BULK.md). This file is pure. */
import type { Build, ImagePiece } from "../../contracts/protocol/replica-state.ts";
import { PieceReader } from "../../entries/formats/image.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Medium } from "./changes.ts";
import { BLOCK_COST, INDEXING_STEP_BYTES } from "./deferred-staging.ts";

/**
 * How many pieces must be buffered before a restore step runs. That many suffice, because a step
 * reads at most two blocks and the numbers around them, and no piece splits a block.
 */
const PIECES_AHEAD = 4;

export function checksumOf(piece: Omit<ImagePiece, "checksum">, { crc32 }: Build): number {
  return crc32(piece.bytes, crc32(`${piece.upTo} ${piece.index} ${piece.count}`));
}

export class IncomingImage {
  readonly replica: Replica;
  readonly upTo: number;
  readonly medium: Medium;
  /** How many pieces have arrived, and their size. */
  received = 0;
  bytes = 0;
  readonly #count: number;
  readonly #reader = new PieceReader();
  readonly #steps = this.#restoring();

  /** `replica` must be empty. */
  constructor({ upTo, count }: ImagePiece, replica: Replica, medium: Medium) {
    this.replica = replica;
    this.upTo = upTo;
    this.#count = count;
    this.medium = medium;
  }

  /** Whether `continue` has work to do. */
  get busy(): boolean {
    return this.received === this.#count || this.#reader.pieces.length >= PIECES_AHEAD;
  }

  /** Returns false if the piece is damaged, or is not the next one. */
  add(piece: ImagePiece, build: Build): boolean {
    const isNext = piece.upTo === this.upTo && piece.index === this.received;
    if (!isNext || piece.checksum !== checksumOf(piece, build)) return false;
    this.#reader.pieces.push(piece.bytes);
    this.received += 1;
    this.bytes += piece.bytes.length;
    return true;
  }

  /**
   * Restores more of the image. The call takes about as long as staging `bytesMax` bytes in
   * database rows would.
   */
  continue(bytesMax: number, stage: (block: Uint8Array) => void): "done" | "invalid" | undefined {
    try {
      for (let worked = 0; this.busy && worked <= bytesMax;) {
        const { done, value: block } = this.#steps.next();
        if (done) return this.replica.newest <= this.upTo ? "done" : "invalid";
        if (block !== undefined) stage(block);
        worked += block === undefined ? INDEXING_STEP_BYTES / 4 : BLOCK_COST * block.length;
      }
      return undefined;
    } catch {
      return "invalid";
    }
  }

  *#restoring(): Generator<Uint8Array | undefined> {
    yield* this.replica.restore(this.#reader);
    if (this.medium === "file") yield* this.replica.blocks();
  }
}
