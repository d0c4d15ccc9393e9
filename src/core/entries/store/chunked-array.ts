/**
 * An array of numbers that grows and shrinks in chunks. An array that doubles its size would copy
 * 100 MB in a single step at ten million keys. Chunks that were never written take no memory.
 */
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";

const CHUNK_BITS = 12;
const CHUNK = 1 << CHUNK_BITS;
/** The first chunk starts this small, because a worker has hundreds of nearly empty replicas. */
const FIRST_CHUNK = 16;

type Chunk = Uint16Array | Int32Array | Float64Array;

export class ChunkedArray implements ImagePart {
  readonly #Chunk: new (
    length: number,
  ) => Chunk;
  readonly #chunks: (Chunk | undefined)[] = [];

  constructor(type: new (length: number) => Chunk) {
    this.#Chunk = type;
  }

  /** The number at this index, or 0 if none was set. */
  get(index: number): number {
    return this.#chunks[index >>> CHUNK_BITS]?.[index & (CHUNK - 1)] ?? 0;
  }

  set(index: number, value: number): void {
    const place = index & (CHUNK - 1);
    let chunk = this.#chunks[index >>> CHUNK_BITS];
    if (chunk === undefined || place >= chunk.length) {
      chunk = this.#makeRoom(index);
    }
    chunk[place] = value;
  }

  save(to: ImageWriter): void {
    to.numbers(this.#chunks.length);
    for (const chunk of this.#chunks) {
      to.numbers(chunk?.length ?? 0);
      if (chunk) to.block(chunk);
    }
  }

  *restore(from: ImageReader): Generator<undefined> {
    for (let left = from.integer(); left > 0; left--) {
      const length = from.integer();
      this.#chunks.push(length === 0 ? undefined : from.fill(new this.#Chunk(length)));
      yield;
    }
  }

  releaseAbove(index: number): void {
    this.#chunks.length = Math.min(this.#chunks.length, (index >>> CHUNK_BITS) + 1);
  }

  #makeRoom(index: number): Chunk {
    const at = index >>> CHUNK_BITS;
    const chunk = new this.#Chunk(Math.min(CHUNK, Math.max(FIRST_CHUNK, 2 * index)));
    chunk.set(this.#chunks[at] ?? []);
    while (this.#chunks.length < at) {
      this.#chunks.push(undefined);
    }
    this.#chunks[at] = chunk;
    return chunk;
  }
}
