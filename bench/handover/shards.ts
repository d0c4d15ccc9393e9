/** The two systems, and their ways to hand over. A change resolves once it has settled. */
import { AS_CLUSTER, startRedisShard, untilListed } from "../../test/redis/cluster/shards.ts";
import { Wire } from "../../test/redis/wire.ts";
import { Credentials } from "../../test/support/processes/credentials.ts";
import { freePorts } from "../../test/support/processes/free-port.ts";
import { type GroupNode, runKvnode } from "../../test/support/processes/kvnode-process.ts";
import { Nodes } from "../../test/support/processes/nodes.ts";
import { waitUntil } from "../../test/support/runner/wait-until.ts";
import { EXIT_WITH_PARENT, nodeCommand } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";

export const BASELINE = "CLUSTER FAILOVER";
const FAILOVER_MS = 2_000;

export interface Shard {
  readonly ports: readonly number[];
  readonly changes: Readonly<Record<string, () => Promise<void>>>;
  /** Brings back what a change has stopped. */
  repair?(): Promise<void>;
}

export async function startRedis(open: AsyncDisposableStack, directory: () => string) {
  const ports = await startRedisShard(open, directory);
  // Redis votes to replace a given master only once in twice this time.
  for (const port of ports) {
    using wire = new Wire(port);
    await wire.ask(`CONFIG SET cluster-node-timeout ${FAILOVER_MS}`);
  }
  let owner = 0;
  async function failOver(): Promise<void> {
    owner = (owner + 1) % ports.length;
    using wire = new Wire(ports[owner] as number);
    await wire.ask(BASELINE);
    const isFollowed = async () =>
      /role:master.*(state=online.*){2}/s.test(await wire.ask("INFO replication"));
    await waitUntil(isFollowed, { what: "Redis to fail over" });
  }
  return { ports, changes: { [BASELINE]: failOver } } satisfies Shard;
}

export async function startGroup(open: AsyncDisposableStack, directory: () => string) {
  const nodes = open.use(new Nodes(new Credentials(directory())));
  const command = [...EXIT_WITH_PARENT, ...nodeCommand().words];
  nodes.command = command;
  const ports = freePorts(3);
  const members: GroupNode[] = await nodes.group((index) => ({
    ...AS_CLUSTER,
    FAILOVER_TIMEOUT: `${FAILOVER_MS}ms`,
    REDIS_PORT: `${ports[index]}`,
    DATA_DIR: directory(),
  }));
  await nodes.upgraded(...members);
  await untilListed(ports);

  async function promote(): Promise<void> {
    const leader = members.indexOf(await nodes.leaderAmong(members));
    const { url } = members[(leader + 1) % members.length] as GroupNode;
    const { code, stderr } = await runKvnode(["promote", "--node", url], { command });
    if (code !== 0) throw new BenchError(stderr);
  }
  async function stop(): Promise<void> {
    await (await nodes.leaderAmong(members)).stop();
  }
  async function repair(): Promise<void> {
    for (const [index, node] of members.entries()) {
      if (node.ended()) members[index] = nodes.start(node.env);
    }
    await nodes.ready(...members);
    await untilListed(ports);
  }
  const changes = { "kvnode promote": promote, "stop of the leader": stop };
  return { ports, changes, repair } satisfies Shard;
}
