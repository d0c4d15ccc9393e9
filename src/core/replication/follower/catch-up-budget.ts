/** How much a follower may keep next to its replica while it catches up, in memory and on disk. */

import { ROW_SPACE } from "../../contracts/interfaces/disk-space.ts";
import type { Storage } from "../../contracts/interfaces/storage.ts";
import type { Build } from "../../contracts/protocol/replica-state.ts";
import type { Medium } from "./changes.ts";
import { COST_MS } from "./staging-costs.ts";

export interface CatchUpBudget {
  /** Returns where a large snapshot of this size is staged on disk; `none` without a disk. */
  medium(bytes: number): Medium;
  /** Whether the disk has enough free space for the database rows of a snapshot of this size. */
  holdsRows(bytes: number): boolean;
  readonly build?: Build | undefined;
  /**
   * Once an overlay has this size, committed entries bypass it and go into the follower's state.
   */
  readonly overlayBytes: number;
  /**
   * If the entries that may differ from the new leader's exceed this size, the follower takes a
   * snapshot instead of comparing them.
   */
  readonly divergentBytes: number;
  /** A snapshot that outgrows this size is indexed and staged in bulk, after its last page. */
  readonly stagedOnArrivalBytes: number;
  /** How much work on a snapshot one turn may do, as `COST_MS` estimates it. */
  readonly turnWorkMs: number;
  /** Whether the process is within its memory limit, given that this replica holds `extraBytes`. */
  fits(extraBytes: number): boolean;
  /**
   * Whether this many more bytes would fit in memory. With `forEach`, the bytes are multiplied by
   * the number of replicas in this process.
   */
  wouldFit(bytes: number, forEach?: boolean): boolean;
}

const MIB = 1024 ** 2;
/** The share of MAX_MEMORY by which a catch-up may exceed it, so that a full node can catch up. */
const EXCESS_SHARE = 1 / 32;

export const AMPLE_BUDGET: CatchUpBudget = {
  medium: () => "none",
  holdsRows: () => true,
  overlayBytes: MIB,
  divergentBytes: 16 * MIB,
  stagedOnArrivalBytes: MIB / 2,
  turnWorkMs: 16,
  fits: () => true,
  wouldFit: () => true,
};

/** The fields of GroupOptions that determine the budget. */
interface BudgetOptions extends Pick<CatchUpBudget, "build"> {
  readonly memory: Readonly<Record<"roomDataBytes" | "limitBytes", number>>;
  readonly durable: boolean;
  readonly storage: Pick<Storage, "files">;
  readonly catchUpBytes?: number | undefined;
  readonly catchUpFits?: boolean | undefined;
  replicaCount(): number;
}

export function budgetOf(options: BudgetOptions): CatchUpBudget {
  const { memory, durable, storage, build, catchUpBytes, catchUpFits } = options;
  const holds = (bytes: number) => storage.files && bytes <= storage.files.directory.spareBytes();
  // All replicas of a worker may need a snapshot at once, so each gets an equal share of the disk.
  const holdsFile = (bytes: number) => holds((1 + ROW_SPACE) * bytes * options.replicaCount());
  const disk: Pick<CatchUpBudget, "medium" | "holdsRows"> = {
    medium: (bytes) => (!durable ? "none" : holdsFile(bytes) ? "file" : "rows"),
    holdsRows: (bytes) => holds(ROW_SPACE * bytes) ?? true,
  };
  if (catchUpBytes !== undefined) {
    const fits = (extraBytes: number) => catchUpFits === true || extraBytes <= catchUpBytes;
    const quarter = catchUpBytes / 4;
    const sizes = { overlayBytes: quarter, stagedOnArrivalBytes: quarter };
    const limits = { divergentBytes: catchUpBytes, turnWorkMs: COST_MS.rowByte * quarter };
    return { ...disk, build, ...sizes, ...limits, fits, wouldFit: fits };
  }
  const wouldFit = (bytes: number, forEach = false) =>
    bytes * (forEach ? options.replicaCount() : 1) <=
    memory.roomDataBytes + EXCESS_SHARE * memory.limitBytes;
  return { ...AMPLE_BUDGET, ...disk, build, fits: () => wouldFit(0), wouldFit };
}
