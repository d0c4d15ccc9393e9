/** Finds all nodes of a group by asking one of them, whether or not anybody leads. */

import type { FollowerStatus, StatusAnswer } from "../api/status.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { isLoopback } from "../base/loopback.ts";
import { UnknownHostError } from "./call-errors.ts";
import { NodeClient } from "./node-client.ts";
import { reachNode } from "./reach.ts";

/** One node of the group: what it says itself, and what its leader says of it. */
export interface Member {
  /** What others call it. */
  readonly address: string;
  /** Where it was asked, which may be another way to the same node. */
  readonly url: string;
  /** Undefined where it did not answer. */
  readonly status: StatusAnswer | undefined;
  /** Why it did not answer, in one sentence. */
  readonly problem: string | undefined;
  /** Its host is unknown here, so that it could not even be asked. */
  readonly unknownHere: boolean;
  /** Undefined for the leader, and where no leader answered. */
  readonly follower: FollowerStatus | undefined;
}

/** Its own name, else what its leader calls it; `?` where nobody knows more than its address. */
export function nameOf({ address, status, follower }: Member): string {
  const heard = follower?.node === address ? undefined : follower?.node;
  return status?.node ?? heard ?? "?";
}

export interface Group {
  /** The leader first, where one answers; then the others as the nodes list them. */
  readonly members: readonly Member[];
  /** The leader; of several nodes that say they lead, the one of the highest epoch. */
  readonly leader: Member | undefined;
  /** Where the node that was asked believes the leader to be; null where it knows none. */
  readonly believed: string | null;
}

/** Most nodes that are asked: no group has more, and a stranger may name ever new ones. */
const MEMBERS_MAX = 64;

/** Throws CommandError only when the node that is asked first does not answer. */
export async function findGroup(node: string, timeoutMs: number): Promise<Group> {
  const client = new NodeClient(node, timeoutMs);
  const asked = toMember(node, client, await client.get("/status?data=false"));
  const members = await askAll(asked, client);
  const leader = leaderOf(members);
  const views = new Map(leader?.status?.followers.map((view) => [view.address, view]));
  const others = members
    .filter((member) => member !== leader && !isListedByName(member, views))
    .map((member) => ({ ...member, follower: views.get(member.address) }));
  return {
    members: leader === undefined ? others : [leader, ...others],
    leader,
    believed: asked.status?.leader ?? null,
  };
}

/**
 * Whether the leader lists this node by name already: in a container without ADDRESS it says itself
 * that it is at 127.0.0.1.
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

/** All nodes that any answering node has heard of, in the order in which they are listed. */
async function askAll(asked: Member, client: NodeClient): Promise<readonly Member[]> {
  const found = new Map([[asked.address, asked]]);
  for (;;) {
    const heard = new Set([...found.values()].flatMap(addressesOf));
    const next = [...heard].filter((address) => !found.has(address)).slice(0, MEMBERS_MAX);
    if (next.length === 0 || found.size > MEMBERS_MAX) {
      const order = [...heard];
      return [...found.values()].sort(
        (a, b) => order.indexOf(a.address) - order.indexOf(b.address),
      );
    }
    const answers = await Promise.all(next.map((address) => askMember(client, address)));
    // Under the address by which it was heard of: two nodes that say the same are still two.
    answers.forEach((member, index) => {
      const address = next[index] ?? member.address;
      found.set(address, { ...member, address });
    });
  }
}

function addressesOf({ status }: Member): readonly string[] {
  if (status === undefined) return [];
  const leader = status.leader === null ? [] : [status.leader];
  return [...status.members, ...leader, ...status.followers.map(({ address }) => address)];
}

function leaderOf(members: readonly Member[]): Member | undefined {
  return members
    .filter(({ status }) => status?.role === "leader")
    .sort((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0))[0];
}

async function askMember(asked: NodeClient, address: string): Promise<Member> {
  try {
    const { client, status } = await reachNode(asked, address);
    return toMember(address, client, status);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return {
      address,
      url: address,
      status: undefined,
      problem: error.message,
      unknownHere: error instanceof UnknownHostError,
      follower: undefined,
    };
  }
}

/** A node is known by the address that it tells others, whatever name it was asked under. */
function toMember(
  address: string,
  { url }: NodeClient,
  body: Readonly<Record<string, unknown>>,
): Member {
  if (typeof body.role !== "string" || !Array.isArray(body.members)) {
    throw new CommandError(
      `${address} is no kvnode, or of another version: its /status says no role or members.`,
      EXIT.unreachable,
    );
  }
  const status = body as unknown as StatusAnswer;
  return {
    address: status.address ?? address,
    url,
    status,
    problem: undefined,
    unknownHere: false,
    follower: undefined,
  };
}
