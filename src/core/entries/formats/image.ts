/** An *image* is a raw copy of the in-memory store, saved at a clean stop or sent to a follower. */
import { joinBytes } from "#base/encoding/utf8.ts";

const STEP_BLOCKS_MAX = 2;

/** The contract of every part of the store that an image contains. */
export interface ImagePart {
  save(to: ImageWriter): void;
  /**
   * Runs on a new object, and reads exactly what `save` of the same build wrote, block for block.
   * It must yield after at most STEP_BLOCKS_MAX blocks, because a follower restores an image while
   * it arrives, and discards it if a step reads further.
   */
  restore(from: ImageReader): Generator<undefined>;
}

export interface ImageWriter {
  numbers(...numbers: number[]): void;
  block(block: ArrayBufferView): void;
}

/** Reads an image. The methods return only verified bytes, and throw otherwise. */
export interface ImageReader {
  number(): number;
  /**
   * Reads a number that fits in 32 bits. Use it for such fields, because the JIT compiler treats
   * the result of `number` as a double.
   */
  integer(): number;
  fill<T extends ArrayBufferView>(block: T): T;
}

const bytesOf = ({ buffer, byteOffset, byteLength }: ArrayBufferView) =>
  new Uint8Array(buffer, byteOffset, byteLength);

/** Copies an image into pieces of at least `pieceBytes`. Each piece ends with a whole block. */
export class ImagePieceWriter implements ImageWriter {
  readonly #pieceBytes: number;
  readonly #onPiece: (piece: Uint8Array) => void;
  #parts: Uint8Array[] = [];
  #length = 0;

  constructor(pieceBytes: number, onPiece: (piece: Uint8Array) => void) {
    this.#pieceBytes = pieceBytes;
    this.#onPiece = onPiece;
  }

  numbers(...numbers: number[]): void {
    this.#parts.push(bytesOf(new Float64Array(numbers)));
  }

  block(block: ArrayBufferView): void {
    this.#parts.push(bytesOf(block));
    this.#length += block.byteLength;
    if (this.#length > this.#pieceBytes) this.endPiece();
  }

  endPiece(): void {
    this.#length = 0;
    this.#onPiece(joinBytes(this.#parts.splice(0)));
  }
}

export class PieceReader implements ImageReader {
  /** The pieces that have not been read completely. The caller appends new pieces here. */
  readonly pieces: Uint8Array[] = [];
  readonly #number = new Float64Array(1);
  #at = 0;

  /** Whether the pieces suffice for any step: its blocks, and the numbers on either side. */
  get holdsStep(): boolean {
    return this.pieces.length >= STEP_BLOCKS_MAX + 2;
  }

  number(): number {
    return this.fill(this.#number)[0] as number;
  }

  integer(): number {
    return this.number() | 0;
  }

  fill<T extends ArrayBufferView>(block: T): T {
    const [piece] = this.pieces;
    const end = this.#at + block.byteLength;
    if (piece === undefined || end > piece.length) throw new RangeError("The image is cut off.");
    bytesOf(block).set(piece.subarray(this.#at, end));
    this.#at = end % piece.length;
    if (end === piece.length) this.pieces.shift();
    return block;
  }
}
