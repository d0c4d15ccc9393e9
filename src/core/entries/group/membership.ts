/**
 * The members of a group without a controller. They are stored in the quorum entry, because a
 * quorum means nothing without them. If the members have never changed, the entry lists none, and
 * the group's identity gives the original members.
 */
import type { Version } from "../formats/version.ts";

/**
 *   joining ──► voter ──► leaving ──► removing ──► (gone)
 *      └──────── read-only ───────────────▲
 */
const ROLES = [
  /** A new member that is catching up in order to become a voter. */
  "joining",
  "voter",
  /** A voter whose removal was requested. */
  "leaving",
  /** No longer a voter, except in the outgoing half of a joint configuration. */
  "removing",
  /** A member that replicates permanently, without voting. */
  "read-only",
] as const;

export type MemberRole = (typeof ROLES)[number];

/** The most members in a group: the leader and 30 followers. */
export const MEMBERS_MAX = 31;

export interface GroupMember {
  /**
   * The member's ID in the group. It is stored in the member's data directory, and never reused.
   */
  readonly slot: number;
  readonly address: string;
  /** The member's NODE_ID when the leader last saw it, or "" if the leader never has. */
  readonly name: string;
  readonly role: MemberRole;
  /** Set if AUTO_JOIN has added the member, and not a person. */
  readonly isAutomatic?: true;
}

/**
 * A member's incarnation (the random ID of its stored data, which changes if it loses that data),
 * as recorded by another member. The version orders these records: it consists of the epoch of the
 * admitting leader and the number of that admission. A candidate that lost its data has its own
 * incarnation recorded, with its epoch and sequence 0.
 */
export interface IncarnationRecord extends Version {
  /** The member's position in the group, or its worker's number. */
  readonly slot: number;
  readonly incarnation: string;
}

/** A set of voters. Each acknowledged write is held by `writeQuorum` + 1 of them. */
export interface Electorate {
  readonly slots: readonly number[];
  readonly writeQuorum: number;
}

export interface Membership {
  /**
   * The number of membership changes so far. It is 0 for the members that the group was created
   * with.
   */
  readonly revision: number;
  readonly members: readonly GroupMember[];
  readonly nextSlot: number;
  /** Set in a joint configuration: the previous voters, whose quorum is needed as well. */
  readonly outgoing?: Electorate | undefined;
  /** Whether the write quorum is the default for the number of voters. */
  readonly defaultQuorum: boolean;
  /**
   * The most recent former addresses of members. They are kept because an outdated MEMBERS setting
   * may still list them.
   */
  readonly formerAddresses: readonly string[];
  /**
   * The names of the most recently removed members, so that a repeated request to remove one
   * succeeds.
   */
  readonly formerNames: readonly string[];
  /**
   * The members' recorded incarnations (IDs of their data). They are replicated here because an
   * election among the new voters needs them, and may not include any node that first stored them.
   */
  readonly incarnationRecords: readonly IncarnationRecord[];
}

export function isVoter({ role }: GroupMember): boolean {
  return role === "voter" || role === "leaving";
}

export function isLeaving({ role }: GroupMember): boolean {
  return role === "leaving" || role === "removing";
}

/** Whether the member still has the role that it was added with, and so has never been a voter. */
export function hasNeverVoted({ role }: GroupMember): boolean {
  return role === "joining" || role === "read-only";
}

/** The slots of the voters. In a joint configuration, these are the new ones. */
export function votersOf({ members }: Membership): number[] {
  return members.filter(isVoter).map(({ slot }) => slot);
}

export function memberAt({ members }: Membership, slot: number): GroupMember | undefined {
  return members.find((member) => member.slot === slot);
}

/**
 * Whether the member in this slot was removed. A removal is final even before its entry commits.
 */
export function isRemoved(membership: Membership | undefined, slot: number): boolean {
  const wasMember = membership !== undefined && slot >= 0 && slot < membership.nextSlot;
  return wasMember && memberAt(membership, slot) === undefined;
}

/** The member that is being added or removed, if any. There is at most one. */
export function changingMember({ members, outgoing }: Membership): GroupMember | undefined {
  return members.find(
    ({ slot, role }) =>
      (role !== "voter" && role !== "read-only") ||
      (role === "voter" && outgoing?.slots.includes(slot) === false),
  );
}

/** Whether a value from another node is a valid Membership. */
export function isMembership(value: unknown): value is Membership {
  const { members, outgoing, formerAddresses, incarnationRecords, ...rest } = Object(value);
  return (
    [rest.revision, rest.nextSlot].every(isCount) &&
    typeof rest.defaultQuorum === "boolean" &&
    isListOf(formerAddresses, isText) &&
    isListOf(rest.formerNames, isText) &&
    isListOf(incarnationRecords, isIncarnationRecord) &&
    (outgoing === undefined ||
      (isCount(outgoing?.writeQuorum) && isListOf(outgoing.slots, isCount))) &&
    isListOf(members, isMember) &&
    members.length <= MEMBERS_MAX &&
    new Set(members.map(({ slot }: GroupMember) => slot)).size === members.length &&
    members.every(({ slot }: GroupMember) => slot < rest.nextSlot) &&
    members.some(isVoter)
  );
}

function isMember(value: unknown): boolean {
  const { slot, address, name, role } = Object(value);
  return isCount(slot) && isText(address) && isText(name) && ROLES.includes(role);
}

function isIncarnationRecord(value: unknown): boolean {
  const { slot, incarnation, epoch, sequence } = Object(value);
  const isEpoch = Number.isFinite(epoch) && epoch >= 0;
  return isCount(slot) && isText(incarnation) && isEpoch && isCount(sequence);
}

function isListOf(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every(isItem);
}

function isCount(value: unknown): boolean {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value < 2 ** 31;
}

function isText(value: unknown): boolean {
  return typeof value === "string" && value.length <= 256;
}
