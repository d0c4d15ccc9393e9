/** Runs `kvnode cluster` and parses its output. */
import { freePorts } from "./free-port.ts";
import { type KvnodeProcess, type Launch, startKvnode } from "./kvnode-process.ts";

export interface LocalCluster extends KvnodeProcess {
  readonly port: number;
  /** The URL of its first port: the leader, the controller, or the entry of `--auto-failover`. */
  readonly url: string;
  /** The URL of a worker, counted from 1. */
  worker(number: number): string;
  /** The process ID that the node was first started with. */
  pidOf(node: string): number;
}

/** Resolves when all nodes are ready. The default ports suffice for six nodes and the pages. */
export async function startLocalCluster(
  args: readonly string[],
  { port = freePorts(8)[0] ?? 0, ...launch }: Launch & { readonly port?: number } = {},
): Promise<LocalCluster> {
  const cluster = startKvnode(["cluster", "--port", String(port), ...args], launch);
  await cluster.untilPrinted("Ctrl-C stops all nodes.", 60_000);
  return {
    ...cluster,
    port,
    url: `http://127.0.0.1:${port}`,
    worker: (number) => `http://127.0.0.1:${port + number}`,
    pidOf(node) {
      const row = new RegExp(`^${node} +\\S+ +(\\d+)`, "m").exec(cluster.stdout());
      if (row === null) throw new Error(`the table has no ${node}: ${cluster.stdout()}`);
      return Number(row[1]);
    },
  };
}
