/** Discovers all nodes of a group from any one of them, with or without a leader. */

import type { FollowerStatus, StatusAnswer } from "../api/status.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { isLoopback } from "../base/loopback.ts";
import { LoadingError, UnknownHostError } from "./call-errors.ts";
import type { NodeClient } from "./node-client.ts";
import { reachNode } from "./reach.ts";

/** A node of the group, with its own status and the leader's view of it. */
export interface Member {
  /** The address that the other nodes use. */
  readonly address: string;
  /** The URL at which it was reached, which may differ from `address`. */
  readonly url: string;
  /** Undefined if the node did not respond. */
  readonly status: StatusAnswer | undefined;
  /** Why the node did not respond, in one sentence. */
  readonly problem: string | undefined;
  /** Its host name does not resolve here, so no request was sent. */
  readonly isHostUnknown: boolean;
  /** It is loading its data directory, and has no status yet. */
  readonly isLoading: boolean;
  /** Undefined for the leader itself, and if no leader responded. */
  readonly follower: FollowerStatus | undefined;
  /** The name that it had when another member last talked to it. */
  readonly lastName?: string | undefined;
}

/** Returns the name that the node or another member reports, or `?` if none knows it. */
export function nameOf({ address, status, follower, lastName }: Member): string {
  const listed = follower?.node === address ? undefined : follower?.node;
  return status?.node ?? listed ?? lastName ?? "?";
}

export interface Group {
  /**
   * The leader first, if it responded, then the others in the order in which the nodes list them.
   */
  readonly members: readonly Member[];
  /** If several nodes claim to be the leader, this is the one with the highest epoch. */
  readonly leader: Member | undefined;
  /** The leader's address according to the first node; null if that node knows no leader. */
  readonly reportedLeader: string | null;
  /** The first node, if it was removed from the group. It is not among `members`. */
  readonly removed?: Member | undefined;
}

/** The most nodes to query. No group is larger, and a foreign server could list nodes endlessly. */
const MEMBERS_MAX = 64;

/** Throws CommandError only if the first node does not respond. */
export async function findGroup(client: NodeClient): Promise<Group> {
  const status = await client.get("/status?data=false");
  const entryNode = toMember(client.url, client, status);
  const members = withoutRemoved(await queryAll(entryNode, client));
  const leader = leaderOf(members);
  const views = new Map(leader?.status?.followers.map((view) => [view.address, view]));
  const names = new Map(members.flatMap(({ status }) => Object.entries(status?.names ?? {})));
  const others = members
    .filter((member) => member !== leader && !isListedByName(member, views))
    .map(({ address, ...member }) => {
      return { address, ...member, follower: views.get(address), lastName: names.get(address) };
    });
  return {
    members: leader === undefined ? others : [leader, ...others],
    leader,
    reportedLeader: entryNode.status?.leader ?? null,
    removed: entryNode.status?.removed ? entryNode : undefined,
  };
}

/** Drops removed nodes, and the silent ones that only they still list. */
function withoutRemoved(nodes: readonly Member[]): readonly Member[] {
  const current = nodes.filter(({ status }) => !status?.removed);
  const listed = new Set(current.flatMap(addressesOf));
  if (listed.size === 0) return current;
  return current.filter(({ address, status }) => status !== undefined || listed.has(address));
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

/** Queries every node that a responding node lists, and returns them in the listed order. */
async function queryAll(entryNode: Member, client: NodeClient): Promise<readonly Member[]> {
  const found = new Map([[entryNode.address, entryNode]]);
  for (;;) {
    const listed = new Set([...found.values()].flatMap(addressesOf));
    const next = [...listed].filter((address) => !found.has(address)).slice(0, MEMBERS_MAX);
    if (next.length === 0 || found.size > MEMBERS_MAX) {
      const order = [...listed];
      return [...found.values()].sort(
        (a, b) => order.indexOf(a.address) - order.indexOf(b.address),
      );
    }
    const answers = await Promise.all(next.map((address) => queryMember(client, address)));
    // Keep the listed address: two nodes that report the same address are still two nodes.
    answers.forEach((member, index) => {
      const address = next[index] ?? member.address;
      found.set(address, { ...member, address });
    });
  }
}

function addressesOf({ status }: Member): readonly string[] {
  if (status === undefined) return [];
  const leader = status.leader === null ? [] : [status.leader];
  const followers = status.followers.map(({ address }) => address);
  return [...status.members, ...leader, ...followers, ...(status.learners ?? [])];
}

function leaderOf(members: readonly Member[]): Member | undefined {
  return members
    .filter(({ status }) => status?.role === "leader")
    .sort((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0))[0];
}

async function queryMember(entryNode: NodeClient, address: string): Promise<Member> {
  try {
    const { client, status } = await reachNode(entryNode, address);
    return toMember(address, client, status);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return {
      address,
      url: address,
      status: undefined,
      problem: error.message,
      isHostUnknown: error instanceof UnknownHostError,
      isLoading: error instanceof LoadingError,
      follower: undefined,
    };
  }
}

/** A node is identified by its advertised address, whichever URL it was reached at. */
function toMember(
  address: string,
  { url }: NodeClient,
  body: Readonly<Record<string, unknown>>,
): Member {
  if (typeof body.role !== "string" || !Array.isArray(body.members)) {
    throw new CommandError(
      `${address} is not a compatible kvnode: its /status has no role or members.`,
      EXIT.unreachable,
    );
  }
  const status = body as unknown as StatusAnswer;
  return {
    address: status.address ?? address,
    url,
    status,
    problem: undefined,
    isHostUnknown: false,
    isLoading: false,
    follower: undefined,
  };
}
