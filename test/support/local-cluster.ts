/** Runs `kvnode cluster --auto-failover` and parses its output. */
import { freePorts } from "./free-port.ts";
import { type Finished, type KvnodeProcess, type Launch, startKvnode } from "./kvnode-process.ts";
import { waitUntil } from "./wait-until.ts";

export interface AutoFailoverCluster {
  readonly process: KvnodeProcess;
  readonly port: number;
  /** The URL of the cluster's entry port. The nodes use the following ports. */
  readonly url: string;
  /** URL of a node, counted from 1. */
  worker(number: number): string;
  /** The process of a node, by its name. */
  pidOf(node: string): number;
  /** The name of the leader at the time when all nodes were ready. */
  readonly leader: string;
  /** Stops it as Ctrl-C does. */
  stop(): Promise<Finished>;
}

/**
 * Resolves when it reports that all nodes are ready. It uses one extra port for the faults page.
 */
export async function startAutoFailover(
  args: readonly string[],
  { port = freePorts(8)[0] ?? 0, ...launch }: Launch & { readonly port?: number } = {},
): Promise<AutoFailoverCluster> {
  const command = ["cluster", "--auto-failover", "--port", String(port), ...args];
  const process = startKvnode(command, launch);
  await waitUntil(() => process.stdout().includes("Ctrl-C stops all nodes."), {
    what: "the cluster to be ready",
    timeoutMs: 60_000,
  });
  return {
    process,
    port,
    url: `http://127.0.0.1:${port}`,
    worker: (number) => `http://127.0.0.1:${port + number}`,
    pidOf: (node) => Number(new RegExp(`^${node} +\\S+ +(\\d+)`, "m").exec(process.stdout())?.[1]),
    leader: /^(worker\d) .* leader$/m.exec(process.stdout())?.[1] ?? "none",
    stop() {
      process.kill("SIGINT");
      return process.finished;
    },
  };
}
