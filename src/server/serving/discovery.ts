/** Connects the discovery for Redis clients to a node. */
import { votersOf } from "#core/entries/group/membership.ts";
import type { Group } from "#core/replication/group/group.ts";
import type { Node } from "#core/replication/node/node.ts";
import { Discovery, type DiscoveryOptions, type Standing } from "../redis/discovery/discovery.ts";

type Parts = Pick<
  DiscoveryOptions,
  "own" | "redisDiscovery" | "sentinelName" | "peers" | "channels"
>;

/** Creates the discovery, which follows the node's events. */
export function createDiscovery(node: Node, parts: Parts): Discovery {
  const { role, failoverMs } = node.settings;
  const isWorker = role === "worker";
  const standing = () => (isWorker ? ofWorker(node, parts) : ofMember(node));
  const discovery = new Discovery({ ...parts, standing, isWorker, failoverMs, clock: node.clock });
  for (const event of ["groupChanged", "followed", "leaderDisconnected"] as const) {
    node.events.on(event, () => discovery.changed());
  }
  return discovery;
}

function ofMember(node: Node): Standing {
  const { leader, follower, roster } = node.group;
  const { kind, needsOperator } = node.standing;
  const isMember = !needsOperator && kind !== "outsider" && kind !== "second group";
  return {
    id: roster.own?.address ?? node.settings.address,
    fault: faultOf(node) ?? (isMember ? undefined : "is not a member of its group"),
    epoch: (leader ?? follower.leadership)?.epoch ?? 0,
    leads: leader !== undefined,
    commits: leader?.reachesQuorum ?? false,
    voters: roster.voterAddresses,
    members: roster.members.flatMap(({ role, address }) => (role === "joining" ? [] : address)),
    readOnly: roster.members.flatMap(({ role, address }) => (role === "read-only" ? address : [])),
    mayCommitWithout: (addresses) => mayCommitWithout(node.group, addresses),
  };
}

/**
 * Whether the group might commit writes without the members at `addresses`. A pending change of the
 * quorum or the members may have been completed or lost, so both the old and the new voters count.
 */
function mayCommitWithout({ quorum, roster, empty }: Group, addresses: readonly string[]): boolean {
  const { unmoved: membership, members } = roster;
  // Assume that it might if this node can't tell. An empty node knows only the quorum with which
  // the group was created.
  if (quorum === undefined || membership === undefined || empty) return true;
  const others = members.filter(({ address }) => !addresses.includes(address));
  const voters = { slots: votersOf(membership), writeQuorum: quorum.elections };
  return [voters, membership.outgoing ?? voters].some(
    ({ slots, writeQuorum }) =>
      others.filter(({ slot }) => slots.includes(slot)).length > writeQuorum,
  );
}

function ofWorker(node: Node, { peers }: Parts): Standing {
  const leader = node.groups.values().find((group) => group.leader !== undefined)?.leader;
  return {
    id: node.settings.nodeId,
    fault: faultOf(node),
    epoch: 0,
    leads: false,
    commits: leader?.quorum.writes === 0,
    voters: [],
    members: [],
    readOnly: [],
    // Count all workers, because partitions move to whichever workers remain.
    mayCommitWithout(ids) {
      const quorum = node.groups.values().find((group) => group.quorum !== undefined)?.quorum;
      return quorum === undefined || peers.count + 1 - ids.length > quorum.writes;
    },
  };
}

function faultOf({ journal, reachability, groups }: Node): string | undefined {
  // A node without peers does not report a failed disk as a fault. Its clients can still read, and
  // they have no other node to go to.
  if (journal.failure && !groups.get(0)?.showsUnstored) return "has a full or failing disk";
  return reachability.cannotForward && "can't connect to its leader";
}
