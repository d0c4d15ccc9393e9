/** Part of a group record and of a membership; see replication/election/DESIGN.md. */
import type { Version } from "./version.ts";

/**
 * A member's incarnation ID, as recorded by another member. The version orders these records: it is
 * the epoch of the admitting leader and the number of that admission. A candidate that lost its
 * data has its own incarnation recorded, with its epoch and sequence 0.
 */
export interface IncarnationRecord extends Version {
  /** The member's position in the group, or its worker's number. */
  readonly slot: number;
  /** The member's incarnation ID. */
  readonly incarnation: string;
}
