/** Listing and changing the members of a group without a controller. */

export interface MemberStatus {
  /** Its NODE_ID, or null if this node has never seen it. */
  readonly name: string | null;
  readonly address: string;
  /** A learner is catching up in order to become a voter. */
  readonly role: "leader" | "voter" | "learner" | "read-only";
  /** Only the leader knows the state of the others. */
  readonly state: "up" | "catching up" | "down" | "unknown";
  /** Its removal is in progress. */
  readonly leaving: boolean;
  /** How many writes it lacks, and the age of the oldest. Null if that is unknown. */
  readonly lagEntries: number | null;
  readonly lagMs: number | null;
  /** How far its catch-up has come, from 0 to 1. Null unless it is catching up. */
  readonly progress: number | null;
}

export interface MemberList {
  readonly members: readonly MemberStatus[];
  /** How many followers must acknowledge a write. */
  readonly writeQuorum: number;
  /** Whether the write quorum follows the number of voters. */
  readonly defaultQuorum: boolean;
  /** The address of the member that is being added or removed, or null. */
  readonly changing: string | null;
}

export interface MemberChange extends MemberList {
  /** False if the request had been made before, or there was nothing to do. */
  readonly changed: boolean;
  /** The member's address, which may differ from the request's. Null if it was already removed. */
  readonly address: string | null;
}

/** The changes must be made at the leader; other nodes throw `not_leader`. */
export interface MemberService {
  /** Throws `recovering` on a node that knows no group. */
  list(): MemberList;
  /**
   * Adds the empty node at this URL, and resolves once that is committed. Unless it is read-only,
   * it becomes a voter when it has caught up, under whichever node leads then.
   */
  add(address: string, options: { readonly readOnly: boolean }): Promise<MemberChange>;
  /** Removes the member with this name or URL, and resolves when it is gone. */
  remove(node: string): Promise<MemberChange>;
}
