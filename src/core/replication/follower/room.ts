/** How much a follower may keep in memory next to its replica while it catches up. */

export interface Room {
  /** Whether a snapshot can be built on disk alone. */
  readonly stagesOnDisk: boolean;
  /** An overlay takes committed entries only up to this size; see Overlay. */
  readonly overlayBytes: number;
  /** The size of the divergent entries above which a snapshot replaces the comparison. */
  readonly divergentBytes: number;
  /** A larger snapshot is indexed in bulk, and this much is staged per turn; see SortedStaging. */
  readonly stagingBytes: number;
  /** Whether the process still has room, now that this replica keeps that many extra bytes. */
  fits(extraBytes: number): boolean;
}

const MIB = 1024 ** 2;
/** The share of MAX_MEMORY by which catch-up may exceed it, so that a full node can still do it. */
const EXCESS_SHARE = 1 / 32;

export const AMPLE_ROOM: Room = {
  stagesOnDisk: false,
  overlayBytes: MIB,
  divergentBytes: 16 * MIB,
  stagingBytes: MIB / 2,
  fits: () => true,
};

export interface RoomOptions {
  readonly memory: Readonly<Record<"dataBytes" | "dataLimitBytes" | "limitBytes", number>>;
  readonly stagesOnDisk: boolean;
  /** Overrides all sizes for the simulator, whose states are tiny. */
  readonly catchUpBytes?: number | undefined;
  /** Makes everything fit although the other sizes are overridden. */
  readonly catchUpFits?: boolean | undefined;
}

export function roomOf({ memory, stagesOnDisk, catchUpBytes, catchUpFits }: RoomOptions): Room {
  if (catchUpBytes !== undefined) {
    const fits = (extraBytes: number) => catchUpFits === true || extraBytes <= catchUpBytes;
    const [overlayBytes, stagingBytes] = [catchUpBytes / 4, catchUpBytes / 4];
    return { stagesOnDisk, overlayBytes, divergentBytes: catchUpBytes, stagingBytes, fits };
  }
  const fits = () => memory.dataBytes <= memory.dataLimitBytes + EXCESS_SHARE * memory.limitBytes;
  return { ...AMPLE_ROOM, stagesOnDisk, fits };
}
