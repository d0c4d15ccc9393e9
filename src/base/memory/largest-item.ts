/** Smaller items always count toward the limit. This is half of the lowest possible limit. */
const LARGE_BYTES = 32 * 1024;

/**
 * The one large item that a queue's limit leaves out. A single request may be larger than the whole
 * limit, and must not look like an overload. When the item leaves, only a later one can replace it.
 */
export class LargestItem {
  /** 0 if there is none. */
  bytes = 0;
  /** Where it is in its queue. */
  position = 0;

  offer(bytes: number, position: number): void {
    if (bytes >= LARGE_BYTES && bytes >= this.bytes) {
      this.bytes = bytes;
      this.position = position;
    }
  }

  clear(): void {
    this.bytes = 0;
  }
}
