/** Decides by cost whether a span goes into block files or rows; see ../FILE-CHECKPOINTS.md. */
import type { SpanChanges } from "../../contracts/interfaces/file-checkpoint.ts";
import type { Replica } from "../../entries/replica.ts";

/** The CPU time of each step, as a multiple of the time to write one byte of a block file. */
export interface CheckpointCosts {
  readonly row: number;
  readonly rowByte: number;
  /** Creating, syncing, adopting and removing a file. */
  readonly file: number;
}

const COSTS: CheckpointCosts = { row: 3_000, rowByte: 4, file: 1_000_000 };
/** How many records, of all groups together, are examined to estimate how many have changed. */
const SAMPLES = 2_048;
const SAMPLES_MIN = 16;

export interface ChangedGroup {
  readonly replica: Replica;
  readonly changes: SpanChanges;
  readonly hasFile: boolean;
}

export class CheckpointChoice {
  readonly #costs: CheckpointCosts;
  /** What files would have saved since the load began, or since they were last given up. */
  #savings = 0;

  constructor(costs = COSTS) {
    this.#costs = costs;
  }

  /**
   * A file replaces all rows, which must be written again once the node is calm. So files begin
   * only when they would have saved that much, and no load costs more than twice its best choice.
   */
  prefersFiles(groups: readonly ChangedGroup[]): boolean {
    const { row, rowByte, file } = this.#costs;
    const samples = Math.max(SAMPLES_MIN, SAMPLES / groups.length);
    let saving = 0;
    let laterRows = 0;
    for (const { replica, changes, hasFile } of groups) {
      const { all, newer } = replica.sampleFrom(changes.firstSequence, samples);
      saving += row * (newer.records + changes.removals) + rowByte * newer.bytes;
      saving -= file + all.bytes;
      if (!hasFile) laterRows += row * all.records + rowByte * all.bytes;
    }
    this.#savings = Math.max(0, this.#savings + saving);
    if (saving <= 0 || this.#savings < laterRows) return false;
    this.reset();
    return true;
  }

  reset(): void {
    this.#savings = 0;
  }
}
