/** Runs `kvnode cluster` and uses its faults page. */
import type { LabView, SeenNode } from "#server/contracts/lab-view.ts";
import type { Finished } from "./kvnode-process.ts";
import { startLocalCluster } from "./local-cluster.ts";

export interface LabCluster {
  /** The URL of the faults page, without a trailing slash. */
  readonly url: string;
  /** The process ID that the node was first started with. */
  pidOf(node: string): number;
  untilPrinted(text: string): Promise<unknown>;
  /** Sends a request, and fails if it is refused. */
  post(path: string, wish?: object): Promise<Record<string, unknown>>;
  /** Each node's state, and its value for the key. */
  see(key?: string): Promise<Readonly<Record<string, SeenNode>>>;
  /** Stops it as Ctrl-C does. */
  stop(): Promise<Finished>;
}

/** A leader and its followers; by default two, with a write quorum of one. */
export function startLabCluster({
  followers = 2,
  flags = ["--write-quorum", "1"],
  env = {},
}: {
  readonly followers?: number;
  readonly flags?: readonly string[];
  readonly env?: Record<string, string>;
} = {}): Promise<LabCluster> {
  return startLab(["--followers", String(followers), ...flags], env);
}

/** A controller and four workers, with failure detection within two seconds. */
export function startPartitionedLab(): Promise<LabCluster> {
  return startLab([
    ...["--partitioned", "--workers", "4", "--partitions", "8"],
    ...["--heartbeat-interval", "250ms", "--heartbeat-timeout", "1500ms"],
    ...["--check-interval", "100ms"],
  ]);
}

async function startLab(flags: readonly string[], env = {}): Promise<LabCluster> {
  const cluster = await startLocalCluster(flags, { env });
  const url = /^Faults page: (\S+)\/$/m.exec(cluster.stdout())?.[1] ?? "";
  return {
    url,
    pidOf: cluster.pidOf,
    untilPrinted: cluster.untilPrinted,
    async post(path, wish = {}) {
      const answer = await fetch(url + path, { method: "POST", body: JSON.stringify(wish) });
      const text = await answer.text();
      if (!answer.ok) throw new Error(text);
      return JSON.parse(text);
    },
    async see(key = "") {
      const answer = await fetch(`${url}/lab/state?key=${key}`);
      const { nodes } = (await answer.json()) as LabView;
      return Object.fromEntries(nodes.map((node) => [node.name, node]));
    },
    stop: () => cluster.stop("SIGINT"),
  };
}

/** The URLs that `kvnode cluster` prints outside its table and its example commands. */
export function addressesToOpen(output: string): string[] {
  return output.match(/(?<=^\S.*: )https?:\S+/gm) ?? [];
}
