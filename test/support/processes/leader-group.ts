/** A designated leader and its followers, without automatic failover. */
import { freePorts } from "./free-port.ts";
import type { GroupNode } from "./kvnode-process.ts";
import { addressesOf, type Env, Nodes } from "./nodes.ts";

export interface Group extends AsyncDisposable {
  readonly leader: GroupNode;
  readonly followers: GroupNode[];
  /** Controls them by their IDs: `leader`, `follower1` and so on. */
  readonly nodes: Nodes;
  /** Sends SIGTERM to all nodes and waits until they exit. */
  stop(): Promise<void>;
}

/** Resolves when all are ready. `env` is for every node. */
export async function startGroup(options: { followers: number; env?: Env }): Promise<Group> {
  const nodes = new Nodes();
  const start = (ROLE: string, NODE_ID: string, port: number, own: Env = {}) =>
    nodes.start({ LOG_FORMAT: "json", ...options.env, ROLE, NODE_ID, PORT: `${port}`, ...own });
  const [leaderPort = 0, ...ports] = freePorts(options.followers + 1);
  const followers = ports.map((port, index) => start("follower", `follower${index + 1}`, port));
  const leader = start("leader", "leader", leaderPort, { FOLLOWERS: addressesOf(ports) });
  const stop = async () => void (await nodes.end(nodes.names));
  await nodes.ready(leader, ...followers);
  return { leader, followers, nodes, stop, [Symbol.asyncDispose]: stop };
}
