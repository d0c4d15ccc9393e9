/** `kvnode status`: shows all nodes in a table. */

import type { Command } from "commander";
import { printNote } from "../io/output.ts";
import { findGroup, findPartitioned, workerReports } from "../nodes/discovery.ts";
import { asFailure, ignoreFailure, NeverSentError } from "../nodes/errors.ts";
import { NodeClient } from "../nodes/node-client.ts";
import { transport } from "../nodes/transport.ts";
import { addClientOptions, type ClientOptions, clientOf } from "../options/client-options.ts";
import { silentAddresses } from "../status/redis-addresses.ts";
import { showCluster } from "../status/show-cluster.ts";
import { showGroup } from "../status/show-group.ts";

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
        "controller or any worker. If the default node is down, it tries ports 5001 to 5005 " +
        "and 8001 to 8005, which kvnode cluster uses.",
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

async function status(options: StatusOptions, command: Command): Promise<void> {
  const given = clientOf(options, { acceptsController: true });
  // A token must not go to a port that the user has not named.
  const mayGuess = command.getOptionValueSource("node") === "default" && !transport().hasToken;
  const client = mayGuess ? await orNextPorts(given) : given;
  const cluster = await findPartitioned(client);
  if (cluster === undefined) {
    const group = await findGroup(client);
    const nodes = group.members.flatMap(({ status }) => status ?? []);
    return showGroup(group, options, await silentAddresses(nodes, client));
  }
  const { partitions: all = false, json = false } = options;
  const reports = await workerReports(cluster);
  const silent = await silentAddresses([...reports.statuses.values()], client);
  showCluster(cluster, reports, { all, json, silent });
}

/** If the node is not running, looks for the other nodes that `kvnode cluster` starts. */
export async function orNextPorts(first: NodeClient, gatewayPort = 8000): Promise<NodeClient> {
  const failure = await first.request({ path: "/health" }).catch(asFailure);
  if (!(failure instanceof NeverSentError)) return first;
  const urls = [Number(new URL(first.url).port), gatewayPort].flatMap((port) =>
    [1, 2, 3, 4, 5].map((step) => first.url.replace(/\d+$/, `${port + step}`)),
  );
  const url = await new NodeClient(urls, first.timeoutMs).connect().catch(ignoreFailure);
  if (url === undefined) throw failure;
  printNote(`${first.url} is not running. Using --node ${url} instead.`);
  return first.at(url);
}
