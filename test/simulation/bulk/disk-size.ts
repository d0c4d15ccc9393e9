/**
 * The size of a simulated disk. It is enlarged whenever the slow path would outgrow it, so only a
 * faster path can fill it. The slow path has no files, and stages only the snapshots that it must.
 */
import type { Random } from "#base/random.ts";
import { logUniform } from "../draw.ts";

/** Left to the commits that arrive while a file exists. Each of its appends takes 512 bytes. */
const RESERVE_BYTES = 2_048;
/** A new size is up to this multiple of the need, so that some disks hold a file and some don't. */
const MARGIN_MAX = 12;

export interface Usage {
  readonly usedBytes: number;
  /** What the slow path would use. */
  readonly neededBytes: number;
  readonly hasAdoptedFile: boolean;
}

export class DiskSize {
  readonly #random: Random;
  #bytes = 0;
  /** The highest need since a file was adopted. */
  #peakBytes = Number.POSITIVE_INFINITY;

  constructor(random: Random) {
    this.#random = random;
  }

  /** A copy of a disk keeps the room on which its node relied when it adopted a file. */
  copy(): DiskSize {
    const copy = new DiskSize(this.#random);
    copy.#bytes = this.#bytes;
    copy.#peakBytes = this.#peakBytes;
    return copy;
  }

  spareBytes({ usedBytes, neededBytes, hasAdoptedFile }: Usage): number {
    // A node cannot give up an adopted file, nor foresee the data that arrives before its release.
    if (!hasAdoptedFile) this.#peakBytes = Number.POSITIVE_INFINITY;
    else if (this.#peakBytes === Number.POSITIVE_INFINITY) this.#peakBytes = neededBytes;
    else if (neededBytes > this.#peakBytes) {
      this.#bytes += neededBytes - this.#peakBytes;
      this.#peakBytes = neededBytes;
    }
    if (neededBytes + RESERVE_BYTES > this.#bytes) {
      // The disk was too small for either path, so what it already holds is not to blame.
      const bytes = neededBytes * logUniform(this.#random, 1, MARGIN_MAX);
      this.#bytes = Math.ceil(Math.max(bytes, usedBytes)) + RESERVE_BYTES;
    }
    return this.#bytes - usedBytes - RESERVE_BYTES;
  }

  /** Says why the disk is full, if it is. */
  findProblem(usage: Usage): string | undefined {
    if (this.spareBytes(usage) >= -RESERVE_BYTES) return undefined;
    const { usedBytes, neededBytes } = usage;
    return `it uses ${usedBytes} of ${this.#bytes} bytes, where the slow path needs ${neededBytes}`;
  }
}
