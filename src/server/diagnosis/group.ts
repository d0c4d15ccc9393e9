/** A group as seen from outside: the status of each node, or the lack of one. */

import { isLoopback } from "#base/endpoints/loopback.ts";
import { LEADER_PRIORITY_DEFAULT } from "#base/keyspace/leader-priority.ts";
import type { FollowerStatus, StatusAnswer } from "#core/contracts/api/status.ts";

/** A node of the group, with its own status and the leader's view of it. */
export interface Member {
  /** The address that the other nodes use. */
  readonly address: string;
  /** The URL at which the node was reached, which may differ from `address`. */
  readonly url: string;
  /** Undefined if the node did not respond. */
  readonly status?: StatusAnswer | undefined;
  /** Why the node did not respond, in one sentence. */
  readonly problem?: string | undefined;
  /** Whether the node's host name does not resolve here, so that no request was sent. */
  readonly isHostUnknown?: boolean;
  /** Whether the node is loading its data directory, and has no status yet. */
  readonly isLoading?: boolean;
  /**
   * The leader's view of this node. Undefined for the leader itself, and if no leader responded.
   */
  readonly follower?: FollowerStatus | undefined;
  /** The node's name when another member last talked to it. */
  readonly lastName?: string | undefined;
}

/** Returns the name that the node or another member reports, or else its host and port. */
export function nameOf({ address, status, follower, lastName }: Member): string {
  const listed = follower?.node === address ? undefined : follower?.node;
  return status?.node ?? listed ?? lastName ?? hostAndPort(address);
}

/** Returns the node's name, or its host and port if another node has the same name. */
export function uniqueName(member: Member, all: readonly Member[]): string {
  const name = nameOf(member);
  const isShared = all.some((other) => other !== member && nameOf(other) === name);
  return isShared ? hostAndPort(member.address) : name;
}

function hostAndPort(address: string): string {
  return address.replace(/^\w+:\/\//, "");
}

export interface Group {
  /**
   * The leader first, if it responded, then the others in the order in which the nodes list them.
   */
  readonly members: readonly Member[];
  readonly leader: Member | undefined;
  /**
   * The leader's address according to the node that was asked first. Null if it knows no leader.
   */
  readonly reportedLeader: string | null;
  /** The node that was asked first, if it was removed from the group. It is not among `members`. */
  readonly removed?: Member | undefined;
}

/** Relates the nodes' responses to each other. `entryNode` is the one that was asked first. */
export function groupOf(entryNode: Member | undefined, nodes: readonly Member[]): Group {
  const members = withoutRemoved(entryNode, nodes);
  const leader = leaderAmong(members);
  const views = new Map(leader?.status?.followers.map((view) => [view.address, view]));
  const names = new Map(members.flatMap(({ status }) => Object.entries(status?.names ?? {})));
  const others = members
    .filter((member) => member !== leader && !isListedByName(member, views))
    .map((member) => ({
      ...member,
      follower: views.get(member.address),
      lastName: names.get(member.address) ?? member.lastName,
    }));
  const isMember = members.some(({ address }) => address === entryNode?.address);
  return {
    members: leader === undefined ? others : [leader, ...others],
    leader,
    reportedLeader: entryNode?.status?.leader ?? null,
    removed: entryNode?.status?.removed && !isMember ? entryNode : undefined,
  };
}

/**
 * Drops removed nodes, except those that the group still lists as voters, and those that need an
 * operator. Also drops the silent nodes that only a removed node still lists as members.
 */
function withoutRemoved(entryNode: Member | undefined, nodes: readonly Member[]): Member[] {
  const current = nodes.filter(({ status }) => !status?.removed);
  const listed = new Set(current.flatMap(addressesOf));
  const voters = listedVoters(current);
  const learners = current.flatMap(({ status }) => status?.learners ?? []);
  const hasEntryHeard = entryNode?.status?.cause?.reporter !== undefined;
  return nodes.filter(({ address, status }) => {
    if (!status?.removed) return status !== undefined || listed.size === 0 || listed.has(address);
    const { empty, reporter } = status.cause ?? {};
    const isStuck = empty !== undefined && learners.includes(address);
    // To keep the entry node's side, an operator must restart the nodes that have heard the same.
    const isOnSameSide = hasEntryHeard && reporter !== undefined && address !== entryNode?.address;
    return voters.includes(address) || isStuck || isOnSameSide;
  });
}

/** The voters according to the leader, or else to any node that was not removed. */
export function listedVoters(nodes: readonly Member[]): string[] {
  const leader = leaderAmong(nodes);
  return (leader ? [leader] : nodes).flatMap(({ status }) =>
    status === undefined || status.removed ? [] : status.members,
  );
}

/**
 * Whether the leader already lists this node under a host name. In a container without ADDRESS, a
 * node reports its own address as 127.0.0.1.
 */
function isListedByName(
  { address, status }: Member,
  views: ReadonlyMap<string, FollowerStatus>,
): boolean {
  const named = [...views.values()].some((view) => {
    return view.node === status?.node && !isLoopback(view.address);
  });
  return named && isLoopback(address) && !views.has(address);
}

/**
 * The links that are rejected because settings differ, such as the peer secret or CLUSTER. With a
 * leader, only the leader's links matter.
 */
export function refusalsIn({ leader, members }: Group) {
  return (leader?.status?.refusals ? [leader] : members).flatMap((from) =>
    Object.entries(from.status?.refusals ?? {}).map(([to, reason]) => ({ from, to, reason })),
  );
}

/** Whether the node is a follower in contact with a leader, which may be unreachable from here. */
export function isFollowing(status: StatusAnswer | undefined): boolean {
  return status?.role === "follower" && (status.ready || status.cause?.cannotForward === true);
}

export function addressesOf({ status }: Member): readonly string[] {
  if (status === undefined) return [];
  const leader = status.leader === null ? [] : [status.leader];
  const followers = status.followers.map(({ address }) => address);
  return [...status.members, ...leader, ...followers, ...(status.learners ?? [])];
}

/** Returns the leader. If several nodes claim the role, the one with the highest epoch wins. */
export function leaderAmong<Node extends Pick<Member, "status">>(members: readonly Node[]) {
  return members
    .filter(({ status }) => status?.role === "leader")
    .sort((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0))[0];
}

/** The member's LEADER_PRIORITY, if it responds and has automatic failover. */
export function priorityOf({ status }: Member): number | undefined {
  return status?.automaticFailover ? (status.leaderPriority ?? LEADER_PRIORITY_DEFAULT) : undefined;
}

/** Whether priorities are worth showing, because some member's is not the default. */
export function hasPriorities({ members }: Group): boolean {
  return members.some(
    (one) => (priorityOf(one) ?? LEADER_PRIORITY_DEFAULT) !== LEADER_PRIORITY_DEFAULT,
  );
}
