/** What the connected clients need to know about a group. */
import { groupDirectory } from "#core/routing/peers/directory.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";
import { ConnectedClients, drawCachedNames, drawConnected } from "./clients.ts";

export function connectToGroup(world: World): ConnectedClients<Member> {
  const { seed, network, maxDelayMs, replicationTimeoutMs, rates } = world.parameters;
  const hopMs = 2 * network.delayMs * (0.5 + network.spread / 5) + network.gridMs;
  // A call has half of the timeout. A fault may double the speed of the caller's clock for good.
  const speedMax = (rates.clockJump ?? 0) > 0 ? 2 : 1;
  const canForward = speedMax * (4 * hopMs + maxDelayMs) < replicationTimeoutMs / 2;
  return new ConnectedClients(world, {
    count: canForward ? drawConnected(seed) : 0,
    servedBy: ({ node, forwarding }) => {
      return { node, service: forwarding, directory: groupDirectory(node) };
    },
    keyOf: (name) => name,
    cachedKeys: drawCachedNames(seed),
  });
}

/** Whether the other voters have a write quorum, and also elect a leader if they need one. */
export function canDoWithout({ leader, parameters }: World, member: Member): boolean {
  const { quorum, roster } = leader?.node.group ?? {};
  if (quorum === undefined || roster === undefined) return false;
  const others = roster.voterAddresses.filter((address) => address !== member.address).length;
  const canElect = parameters.failoverMs !== undefined && quorum.writes > 0;
  return others > quorum.writes && (member.process !== leader || canElect);
}
