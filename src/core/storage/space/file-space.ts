/** Adds the block files to the readings of a disk; see ../SPACE.md. */
import { costOf, type DiskSpace, ROW_SPACE } from "../../contracts/interfaces/disk-space.ts";
import type { BlockFile } from "../../contracts/protocol/group-record.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";

export class FileSpace implements DiskSpace {
  readonly #rows: DiskSpace;
  readonly #adopted: () => Iterable<BlockFile>;
  /**
   * The bytes of each file that are not in rows yet. Only a file that a checkpoint has written
   * counts, because the disk had that room then. For any other, this upper bound could refuse
   * writes on a disk that is large enough.
   */
  readonly #unmerged = new WeakMap<BlockFile, number>();

  constructor(rows: DiskSpace, adopted: () => Iterable<BlockFile>) {
    this.#rows = rows;
    this.#adopted = adopted;
  }

  keepRoomFor(file: BlockFile): void {
    this.#unmerged.set(file, file.bytes);
  }

  noteMerged(file: BlockFile, entries: readonly Entry[]): void {
    const bytes = entries.reduce((sum, entry) => sum + entrySizeOf(entry), 0);
    const left = (this.#unmerged.get(file) ?? 0) - costOf(entries.length, bytes).logBytes;
    this.#unmerged.set(file, Math.max(0, left));
  }

  measure() {
    const use = this.#rows.measure();
    let [blockFileBytes, owedBytes] = [0, 0];
    for (const file of this.#adopted()) {
      blockFileBytes += file.bytes;
      owedBytes += ROW_SPACE * (this.#unmerged.get(file) ?? 0);
    }
    return use && { ...use, blockFileBytes, owedBytes };
  }

  settling(): Generator<undefined> {
    return this.#rows.settling();
  }
}
