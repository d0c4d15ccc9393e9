/** Restores an image of the leader's memory as its pieces arrive (BULK.md). This file is pure. */
import type { Build, ImagePiece } from "../../contracts/protocol/replica-state.ts";
import { PieceReader } from "../../entries/formats/image.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Medium } from "./changes.ts";
import { COST_MS } from "./staging-costs.ts";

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
    return this.received === this.#count || this.#reader.holdsStep;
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

  /** Does about `budgetMs` of work. `stage` takes the blocks of the snapshot's block file. */
  continue(budgetMs: number, stage: (block: Uint8Array) => void): "done" | "invalid" | undefined {
    try {
      for (let workedMs = 0; this.busy && workedMs <= budgetMs;) {
        const { done, value: block } = this.#steps.next();
        if (done) return this.replica.newest <= this.upTo ? "done" : "invalid";
        if (block) stage(block);
        workedMs += block ? COST_MS.blockFileByte * block.length : COST_MS.restoreStep;
      }
      return undefined;
    } catch {
      return "invalid";
    }
  }

  /** Yields undefined for each step of the restore, and then the blocks of the block file. */
  *#restoring(): Generator<Uint8Array | undefined> {
    yield* this.replica.restore(this.#reader);
    if (this.medium === "file") yield* this.replica.blocks();
  }
}
