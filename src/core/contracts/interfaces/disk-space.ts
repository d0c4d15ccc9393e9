/** How much of a volume a node keeps free; see src/core/storage/SPACE.md. */

const MIB = 1024 * 1024;

/**
 * The space that a database of this size needs to delete, checkpoint and restart. Half of a small
 * database holds the tombstones of all its keys. The share of a large one also covers followers
 * whose files are somewhat larger than their leader's.
 */
export function reserveFor(dataBytes: number): number {
  return Math.ceil(MIB + Math.min(dataBytes / 2, 8 * MIB) + dataBytes / 16);
}
