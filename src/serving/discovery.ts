/** Connects Sentinel discovery to a node. */
import { Discovery, type DiscoveryOptions, type Standing } from "../redis/sentinel/discovery.ts";
import type { Node } from "../replication/node.ts";

type Parts = Pick<DiscoveryOptions, "own" | "sentinelName" | "peers" | "channels">;

/** The node's service must exist, because it replaces the callbacks that this extends. */
export function createDiscovery(node: Node, parts: Parts): Discovery {
  const { role, failoverMs } = node.settings;
  const isWorker = role === "worker";
  const standing = () => (isWorker ? ofWorker(node) : ofMember(node));
  const discovery = new Discovery({ ...parts, standing, isWorker, failoverMs, clock: node.clock });
  const { groupChanged, followed, leaderDisconnected } = node;
  node.groupChanged = (group) => {
    groupChanged(group);
    discovery.changed();
  };
  node.followed = () => {
    followed();
    discovery.changed();
  };
  node.leaderDisconnected = () => {
    leaderDisconnected();
    discovery.changed();
  };
  return discovery;
}

function ofMember(node: Node): Standing {
  const { leader, follower, roster } = node.group;
  const isMember = !node.removed && (node.notMember ?? node.secondGroup) === undefined;
  return {
    id: roster.own?.address ?? node.settings.address,
    fault: diskFault(node) ?? (isMember ? undefined : "is not a member of its group"),
    epoch: (leader ?? follower.leadership)?.epoch ?? 0,
    leads: leader !== undefined,
    commits: leader?.reachesQuorum ?? false,
    voters: roster.voterAddresses,
  };
}

function ofWorker(node: Node): Standing {
  const leader = node.groups.values().find((group) => group.leader !== undefined)?.leader;
  return {
    id: node.settings.nodeId,
    fault: diskFault(node),
    epoch: 0,
    leads: false,
    commits: leader?.quorum.writes === 0,
    voters: [],
  };
}

function diskFault({ journal }: Node): string | undefined {
  return journal.failure && "has a full or failing disk";
}
