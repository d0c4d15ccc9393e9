/** The write quorum of a group in which none is set. */

/** The write quorum without automatic failover, in a group that has that many followers. */
export const DEFAULT_WRITE_QUORUM = 3;

/**
 * The write quorum of a group of this many voters, unless one is set. With automatic failover it is
 * half of them, so that writes continue when a minority is lost, with or without the leader.
 */
export function defaultWriteQuorum(voters: number, automaticFailover: boolean): number {
  return automaticFailover ? Math.floor(voters / 2) : Math.min(DEFAULT_WRITE_QUORUM, voters - 1);
}
