/** `kvnode status`: shows all nodes in a table. */

import type { Command } from "commander";
import { addClientOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { findGroup, findPartitioned, workerReports } from "./nodes/discovery.ts";
import { showCluster } from "./status/show-cluster.ts";
import { showGroup } from "./status/show-group.ts";

interface StatusOptions extends ClientOptions {
  readonly partitions?: boolean;
}

/** A hung node must not delay the table. */
const STATUS_TIMEOUT_MS = 2_000;

export function addStatus(program: Command): void {
  const command = program
    .command("status")
    .summary("show all nodes with their role, lag and memory")
    .description(
      "Gets the member list from one node and shows the status of every member, even " +
        "without a leader. It warns of what needs attention and prints the commands that " +
        "restore writes. In a partitioned " +
        "cluster, it shows the workers and the state of the partitions; --node may be the " +
        "controller or any worker.",
    )
    .option("--partitions", "list all partitions, not only the unhealthy ones")
    .action(status);
  const examples = [
    "kvnode status",
    "kvnode status --node http://127.0.0.1:5003",
    "kvnode status --node 127.0.0.1:8000 --partitions",
    "kvnode status --json",
  ];
  addClientOptions(command, examples, STATUS_TIMEOUT_MS);
}

async function status(options: StatusOptions): Promise<void> {
  const client = clientOf(options, { acceptsController: true });
  const cluster = await findPartitioned(client);
  if (cluster === undefined) return showGroup(await findGroup(client), options);
  const { partitions: all = false, json = false } = options;
  showCluster(cluster, await workerReports(cluster), { all, json });
}
