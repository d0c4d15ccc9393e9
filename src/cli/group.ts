/** Discovers all nodes of a group from any one of them, with or without a leader. */

import type { StatusAnswer } from "../api/status.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { addressesOf, type Group, groupOf, type Member } from "../diagnosis/group.ts";
import { LoadingError, UnknownHostError } from "./call-errors.ts";
import type { NodeClient } from "./node-client.ts";
import { reachNode } from "./reach.ts";

/** The most nodes to query. No group is larger, and a foreign server could list nodes endlessly. */
const MEMBERS_MAX = 64;

/** Throws CommandError only if the first node does not respond. */
export async function findGroup(client: NodeClient): Promise<Group> {
  const entryNode = toMember(client.url, client, await client.get("/status?data=false"));
  return groupOf(entryNode, await queryAll(entryNode, client));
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
