/**
 * The members of a group: who they are, and where. A group keeps the members, their addresses and
 * the write quorum with which it began. A node that is started with others is told what to do.
 *
 * Where the members have moved, each node has to be told once where they all are now (MEMBERS).
 */
import type { GroupRecord } from "../api/group-record.ts";
import { isLoopback, isSamePlace } from "../base/loopback.ts";

/** One member of a group, as the others see it. */
export interface Member {
  /** The number that tells it from the other members. */
  readonly slot: number;
  /** URL of its node. */
  readonly address: string;
  /** The id of its node, where a controller appoints. */
  readonly worker?: string;
}

/** The members of a group without a controller: the slot of each is its place in the list. */
export function inPlace(addresses: readonly string[]): readonly Member[] {
  return addresses.map((address, slot) => ({ slot, address }));
}

/**
 * The slot of this node, which somebody looked for at `slot`. A name may lead to another node for a
 * while, so the slot is that of the address that this node gives as its own.
 */
export function ownSlot(
  members: readonly string[],
  slot: number,
  addresses: { readonly address: string; readonly dialler: string },
): number {
  const { address, dialler } = addresses;
  const place = members.indexOf(address);
  // Where ADDRESS is not set, each node gives the same one: that of its own machine.
  const isConfigured =
    address !== dialler && (!isLoopback(address) || isLoopback(members[slot] ?? ""));
  return place >= 0 && isConfigured ? place : slot;
}

/** The record with the members at these URLs, or a sentence about why they can't be there. */
export function moveMembers(
  record: GroupRecord,
  { members, address }: { readonly members: readonly string[]; readonly address: string },
): GroupRecord | string {
  const { identity, slot } = record;
  if (identity === undefined || slot < 0) return record;
  const known = identity.members;
  if (members.length === known.length && isSamePlace(members[slot] ?? "", address)) {
    return { ...record, identity: { ...identity, members } };
  }
  return (
    `MEMBERS changes nothing: it has to name all ${known.length} members in the order of ` +
    `${known.join(", ")}, with this node's ADDRESS, ${address}, as number ${slot + 1}.`
  );
}

/**
 * Where the members are according to this node's own ADDRESS and, where it is started as the
 * leader, to FOLLOWERS (`told`: both). Undefined where the group looks for them there already.
 */
export function configuredMembers(
  { identity, slot }: GroupRecord,
  {
    address,
    configured = [],
  }: { readonly address: string; readonly configured?: readonly string[] },
): readonly string[] | undefined {
  const known = identity?.members ?? [];
  const own = known.map((member, at) => (at === slot ? address : member));
  const unknown = without(configured, own);
  const left = configured.length === known.length ? without(own, configured) : [];
  const members = own.map((member) => unknown[left.indexOf(member)] ?? member);
  return members.every((one, at) => isSamePlace(one, known[at] ?? "")) ? undefined : members;
}

/** What to do where the members have moved, as part of a sentence. */
export function howToMove(members: readonly string[]): string {
  return `start each node of the group once with MEMBERS=${members.join(",")}`;
}

/** The settings with which a node is to begin a group, or those that a group has. */
export interface GroupSettings {
  /** URLs. */
  readonly members: readonly string[];
  readonly writeQuorum: number;
}

/**
 * A sentence for each setting of this node that differs from what the group has. `moved`: where the
 * members would be if they have moved; see membersAsTold.
 */
export function settingsThatDiffer(
  configured: GroupSettings,
  group: GroupSettings,
  moved?: readonly string[],
): string[] {
  const sentences: string[] = [];
  const unknown = without(configured.members, group.members);
  const leftOut = without(group.members, configured.members);
  if (unknown.length > 0 || leftOut.length > 0) {
    const differences = [
      ...(unknown.length > 0 ? [`name ${unknown.join(", ")}, not in this group`] : []),
      ...(leftOut.length > 0 ? [`leave out ${leftOut.join(", ")}, in this group`] : []),
    ];
    const orMove = moved === undefined ? "" : `, or, if they have moved, ${howToMove(moved)}`;
    sentences.push(
      `ADDRESS and FOLLOWERS ${differences.join(", and ")}: that changes nothing, a group keeps ` +
        `the members with which it began, ${group.members.join(", ")}. Start its nodes at these ` +
        `addresses${orMove}; for a group of others, start all of them with new, empty directories.`,
    );
  }
  if (configured.writeQuorum !== group.writeQuorum) {
    sentences.push(
      `WRITE_QUORUM is ${configured.writeQuorum}: that changes nothing, a group keeps the write ` +
        `quorum that it has, ${group.writeQuorum}. Turn it with PATCH /config.`,
    );
  }
  return sentences;
}

function without(addresses: readonly string[], others: readonly string[]): string[] {
  return addresses.filter((address) => !others.some((other) => isSamePlace(address, other)));
}
