/**
 * How the packed store is saved at a clean stop; see src/core/storage/DESIGN.md. Each `restore`
 * method runs on a new object, and reads what `save` of the same build wrote, in short steps.
 */

export interface ImageWriter {
  numbers(...numbers: number[]): void;
  block(block: ArrayBufferView): void;
}

/** Returns only verified bytes, and throws otherwise. */
export interface ImageReader {
  number(): number;
  /** For a number that fits in 32 bits. The compiler would treat any other as a double. */
  integer(): number;
  fill<T extends ArrayBufferView>(block: T): T;
}
