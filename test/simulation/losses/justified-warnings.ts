/** Decides which warnings of a possible loss follow from a played loss. */

/** What the simulation has done to one group or partition. None of it comes from its nodes. */
export interface Damage {
  /** The addresses of the replicas that have lost their data. */
  readonly wiped: readonly string[];
  /** Whether those are more than the write quorum tolerates. */
  readonly exceedsQuorum: boolean;
  /** Whether any replica has kept its data. */
  readonly hasSurvivor: boolean;
  /** The addresses of the nodes that an operator has promoted by force. */
  readonly forced: readonly string[];
}

/** `address` is that of the node that warns. */
export function isJustified(warning: string, address: string, damage: Damage): boolean {
  const { wiped, exceedsQuorum, hasSurvivor, forced } = damage;
  if (warning.startsWith("This node became leader in epoch")) {
    return exceedsQuorum || forced.includes(address);
  }
  if (warning.startsWith("More nodes lost their data at once")) {
    return exceedsQuorum && wiped.some((one) => warning.includes(` ${one} is one of them`));
  }
  if (warning.startsWith("A new group was created without")) return !hasSurvivor;
  // A node that has lost its data can hold writes again only from an earlier forced leader.
  const hasHeldWrites = !wiped.includes(address) || forced.length > 1;
  const isLossy = exceedsQuorum || forced.length > 0;
  return warning.startsWith("The group elected a leader without") && hasHeldWrites && isLossy;
}
