/**
 * Decides which requests a leader accepts when its disk is nearly full. The less a request adds,
 * the more of the reserve it may use; see src/core/storage/SPACE.md.
 */
import { costOf, type DiskCost } from "../contracts/interfaces/disk-space.ts";
import type { Proposer } from "../contracts/interfaces/proposer.ts";
import type { Write } from "../entries/formats/entry.ts";
import type { ByKey } from "./by-key.ts";
import { growthOf, hasRemoved } from "./growth.ts";
import type { Request } from "./request.ts";
import { AwaitsRoom, requireOwnTransaction } from "./room-waits.ts";
import type { View } from "./view.ts";

/** The share of the reserve that each kind of request must leave free. */
const SHARES = {
  adding: 1,
  /** A script that began with a removal, such as a pop, but found nothing to remove. */
  idleWorker: 7 / 8,
  /** A script that has removed something, or a request that only replaces values or TTLs. */
  changing: 3 / 4,
  removing: 0,
};
/**
 * The space that SQLite's WAL needs for any step of a checkpoint. A row that is larger than this
 * must still fit in the WAL whole, so the row's size is added to the request's cost.
 */
const STEP_BYTES = 128 * 1024;

interface Admission {
  readonly leader: Proposer;
  readonly view: View;
  /** The other writes of the request's batch. */
  readonly earlier: ByKey<Write> | undefined;
}

/** Counts the request's writes, or throws `out_of_memory` or AwaitsRoom. */
export function admitToDisk(request: Request, admission: Admission): void {
  const { diskRoom } = admission.leader;
  if (diskRoom === undefined || request.isUpkeep) return;
  const fullCost = costOfWrites(admission.view);
  if (diskRoom.fits(fullCost, SHARES.adding)) {
    diskRoom.take(fullCost);
    return;
  }
  requireOwnTransaction(request);
  const share = shareOf(admission);
  // A removal (share 0) needs no new table space, because its rows replace larger ones. Count its
  // log record twice, so that the checkpoint has the same amount of space to work in.
  const cost = share > 0 ? fullCost : { logBytes: 2 * fullCost.logBytes, rowBytes: 0 };
  if (!diskRoom.fits(cost, share)) {
    if (!diskRoom.mayFitLater(cost, share)) throw diskRoom.refuse(cost, share);
    const isOver = diskRoom.settle();
    // A blocking command such as BLMOVE can't wait for space, so it is admitted anyway. It only
    // moves data that another command has just stored.
    if (request.mayAwaitRoom) throw new AwaitsRoom(isOver);
  }
  diskRoom.take(cost);
}

/**
 * Whether a flush may write this many tombstones in one batch. Deleting the keys in the background
 * needs less disk space.
 */
export function hasRoomForTombstones({ diskRoom }: View, count: number, keyBytes: number): boolean {
  const { logBytes } = costOf(count, keyBytes);
  return diskRoom?.fits({ logBytes, rowBytes: 0 }, 1 / 2) ?? true;
}

function costOfWrites({ writes, work }: View): DiskCost {
  const cost = costOf(writes.items.length, work.writtenBytes);
  if (work.writtenBytes <= STEP_BYTES) return cost;
  const largest = writes.items.reduce((max, { value = "" }) => Math.max(max, value.length), 0);
  return { ...cost, logBytes: cost.logBytes + largest };
}

function shareOf({ leader, view, earlier }: Admission): number {
  if (view.flushedPrefixes !== undefined) return SHARES.removing;
  const { dataBytes } = growthOf(view.writes.items, leader, earlier);
  const removes = hasRemoved(view);
  const { addsFirst } = view.work.removals;
  if (dataBytes <= 0) return removes && !addsFirst ? SHARES.removing : SHARES.changing;
  if (addsFirst) return SHARES.adding;
  return removes ? SHARES.changing : SHARES.idleWorker;
}
