/**
 * A group's members and their addresses. A group stores them when it is created.
 * A node that starts with different settings logs a warning with advice.
 *
 * After members have moved, each node must be started once with all new addresses in MEMBERS.
 */

import { isLoopback, isSamePlace } from "#base/endpoints/loopback.ts";
import { named } from "#base/text/terms.ts";
import type { GroupRecord } from "../contracts/protocol/group-record.ts";
import type { Member } from "../links/peer-link.ts";

/** Returns the members of a group without a controller, where a slot is a position in the list. */
export function inPlace(addresses: readonly string[]): readonly Member[] {
  return addresses.map((address, slot) => ({ slot, address }));
}

/**
 * Returns this node's slot when a peer addresses it as `slot`. A host name may point to the wrong
 * node for a while, so the slot of this node's own advertised address takes precedence.
 */
export function ownSlot(
  members: readonly Member[],
  slot: number,
  own: { readonly address: string; readonly dialer: string; readonly stored?: number | undefined },
): number {
  const { address, dialer, stored = -1 } = own;
  const place = members.find((member) => member.address === address)?.slot ?? stored;
  const dialed = members.find((member) => member.slot === slot)?.address ?? "";
  // Trust this node's address only if ADDRESS seems to be set. Without that setting, every node
  // advertises the same loopback address.
  const isConfigured = address !== dialer && (!isLoopback(address) || isLoopback(dialed));
  return place >= 0 && isConfigured ? place : slot;
}

/**
 * Returns the record with the members at these URLs, or a message that explains why the URLs are
 * invalid.
 */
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
    `${named("MEMBERS")} is ignored: it must list all ${known.length} members in the order of ` +
    `${known.join(", ")}, with this node's ${named("ADDRESS")}, ${address}, as number ` +
    `${slot + 1}.`
  );
}

/**
 * Returns the members' addresses according to this node's settings: ADDRESS and, if the node was
 * started as leader, FOLLOWERS. `configured` lists the addresses from both settings. Returns
 * undefined if the addresses match the stored ones.
 */
export function configuredMembers(
  { identity, slot }: GroupRecord,
  address: string,
  configured: readonly string[] = [],
): readonly string[] | undefined {
  const known = identity?.members ?? [];
  const own = known.map((member, at) => (at === slot ? address : member));
  const unknown = without(configured, own);
  const left = configured.length === known.length ? without(own, configured) : [];
  const members = own.map((member) => unknown[left.indexOf(member)] ?? member);
  // A node at another member's address has not moved, but runs on that member's directory.
  if (new Set(members).size < members.length) return undefined;
  return members.every((one, at) => isSamePlace(one, known[at] ?? "")) ? undefined : members;
}

/** Returns advice for members that have moved, as part of a sentence. */
export function howToMove(members: readonly string[]): string {
  return `start each node of the group once with ${named("MEMBERS")}=${members.join(",")}`;
}

/**
 * Returns a warning if the members in this node's settings differ from the group's. `moved` holds
 * the members' new addresses if they seem to have moved; see configuredMembers.
 */
export function membersThatDiffer(
  configured: readonly string[],
  stored: readonly string[],
  moved?: readonly string[],
): string | undefined {
  const unknown = without(configured, stored);
  const leftOut = without(stored, configured);
  const differences = [
    ...(unknown.length > 0 ? [`include the non-members ${unknown.join(", ")}`] : []),
    ...(leftOut.length > 0 ? [`omit the members ${leftOut.join(", ")}`] : []),
  ];
  if (differences.length === 0) return undefined;
  const orMove = moved === undefined ? "" : `, or, if they have moved, ${howToMove(moved)}`;
  return (
    `${named("ADDRESS")} and ${named("FOLLOWERS")} ${differences.join(" and ")}. This is ` +
    `ignored, because a group keeps its stored members: ${stored.join(", ")}. Start its nodes ` +
    `at these addresses${orMove}; to add or remove one, use kvnode member. If you meant to ` +
    `create a separate group, give each of its nodes another ${named("DATA_DIR")}.`
  );
}

function without(addresses: readonly string[], others: readonly string[]): string[] {
  return addresses.filter((address) => !others.some((other) => isSamePlace(address, other)));
}
