/** The summary that `kvnode cluster` prints once all nodes are ready. */

import { dirname } from "node:path";
import type { ControllerStatus } from "../../api/status.ts";
import { formatDuration } from "../../base/duration.ts";
import { shellWord } from "../../base/words.ts";
import { colors, count, printLine, printTable } from "../../cli/output.ts";
import { commandForUser } from "../../cli/self-command.ts";
import type { CommonSettings, ControllerSettings } from "../../config/settings.ts";
import type { ChildNode } from "./child-node.ts";
import type { StartedGroup } from "./group-leader.ts";
import { addressOf } from "./node-plan.ts";
import type { ClusterPlan } from "./plan.ts";
import type { AutoFailoverPlan } from "./plan-auto-failover.ts";
import type { PartitionedPlan } from "./plan-partitioned.ts";

interface Started {
  /** The cluster's settings as the controller reports them. */
  readonly cluster: NonNullable<ControllerStatus["cluster"]>;
  /** The URL of the lab's console, if it is served. */
  readonly faults: string | undefined;
}

/** Prints the summary for a leader and its followers. */
export function welcomeToGroup(
  plan: ClusterPlan,
  nodes: readonly ChildNode[],
  { group, lab }: { readonly group: StartedGroup; readonly lab: string | undefined },
): void {
  const { settings } = plan;
  const { minDelayMs, maxDelayMs, dataDirectory } = settings;
  const { leaderUrl, writeQuorum, followers, others } = group;
  const program = commandForUser();
  const at = /^http:.*:5000$/.test(leaderUrl) ? "" : ` --node ${leaderUrl}`;
  const other = others[1] ?? others[0];
  const kill =
    other === undefined
      ? ""
      : `  kill ${other.pid}    # stops ${other.plan.id}; the others keep running\n`;
  printLine(
    `${colors.bold("kvnode cluster")}: write quorum ${writeQuorum} of ${followers}, delay ` +
      `${formatDuration(minDelayMs)} to ${formatDuration(maxDelayMs)}, ${keptIn(dataDirectory)}\n`,
  );
  printNodes(nodes);
  printRemoved(group);
  const curl = curlFor(settings);
  const put = `${curl} -X PUT ${leaderUrl}/kv/greeting -H 'content-type: application/json'`;
  printLine(`
Try from another terminal${clientNeeds(settings)}:
  ${put} -d '{"value":"hello"}'
  ${curl} ${other?.plan.address ?? leaderUrl}/kv/greeting
  ${program} status${at}
${kill}\
  ${program} check${at}
Web console: ${leaderUrl}/
${showFaults(lab)}\
API reference: ${leaderUrl}/swagger
${startHere(lab, leaderUrl)}
Ctrl-C stops all nodes.`);
}

/** Prints the summary for a controller and its workers. */
export function welcomeToPartitioned(
  plan: PartitionedPlan,
  nodes: readonly ChildNode[],
  { cluster: { partitions, replicas, writeQuorum }, faults }: Started,
): void {
  const { controller, workers, worker, settings } = plan;
  const program = commandForUser();
  const [first, second, last] = [workers[0], workers[1] ?? workers[0], workers.at(-1)];
  printLine(
    `${colors.bold("kvnode cluster")}: ${count(partitions, "partition")} with ` +
      `${count(replicas, "replica")} each on ${count(workers.length, "worker")}, write quorum ` +
      `${writeQuorum}, ${keptIn(worker.dataDirectory)}\n`,
  );
  printNodes(nodes);
  const victim = nodes.find((node) => node.plan === second);
  const at = ` --node ${controller.address}`;
  printLine(`
Web console: ${controller.address}/
${showFaults(faults)}\
Try from another terminal${clientNeeds(settings)}:
  ${program} put greeting hello --node ${first?.address}
  ${program} get greeting --node ${last?.address}    # any worker serves any key
  ${program} status${at}
  kill -9 ${victim?.pid}    # kills ${second?.id}; failover takes ${downAfter(settings)}
  ${program} check${at}
API reference: ${first?.address}/swagger
${startHere(faults, controller.address)}
Ctrl-C stops all nodes.`);
}

/** Prints the summary for a group with automatic failover. `leader` is the leader's ID. */
export function welcomeToAutoFailover(
  plan: AutoFailoverPlan,
  nodes: readonly ChildNode[],
  { leader, group, lab }: { leader: string; group: StartedGroup; lab: string | undefined },
): void {
  const { settings, directory } = plan;
  const program = commandForUser();
  const { minDelayMs, maxDelayMs, failoverMs = 0 } = settings;
  const { writeQuorum, followers, others, removed } = group;
  printLine(
    `${colors.bold("kvnode cluster")}: one leader and ` +
      `${count(followers, "follower")} with automatic failover and no controller; ` +
      `${writeQuorum} followers confirm a write, delay ${formatDuration(minDelayMs)} to ` +
      `${formatDuration(maxDelayMs)}, ` +
      `${directory === undefined ? "in memory" : `data in ${directory}`}\n`,
  );
  printNodes(nodes, (id) => {
    if (id === leader) return colors.green("leader");
    return removed.some(({ plan }) => plan.id === id) ? "removed" : "follower";
  });
  const leading = nodes.find(({ plan: { id } }) => id === leader);
  const other = (others[0] ?? leading)?.plan;
  const gateway = addressOf(plan, settings.security.tls);
  const after = `${formatDuration(failoverMs)} to ${formatDuration(failoverMs * 1.5)}`;
  printLine(`
Web console: ${gateway}/
${showFaults(lab)}\
Try from another terminal${clientNeeds(settings)}:
  ${program} put greeting hello --node ${other?.address}
  kill -9 ${leading?.pid}    # kills the leader; failover takes ${after}
  ${program} get greeting --node ${other?.address}
Faster failover: --heartbeat-timeout 1s
${startHere(lab, gateway)}
Ctrl-C stops all nodes.`);
}

/** Prints the summary for `--auto-failover` with a controller. `leader` is the primary's ID. */
export function welcomeToLab(
  plan: PartitionedPlan,
  nodes: readonly ChildNode[],
  { cluster: { replicas, writeQuorum }, faults, leader }: Started & { leader: string | undefined },
): void {
  const { controller, workers, worker, settings } = plan;
  const program = commandForUser();
  printLine(
    `${colors.bold("kvnode cluster")}: one leader, ${count(replicas - 1, "follower")}, and ` +
      `a controller that replaces a failed leader; ${writeQuorum - 1} followers confirm a ` +
      `write, delay ${formatDuration(worker.minDelayMs)} to ` +
      `${formatDuration(worker.maxDelayMs)}, ${keptIn(worker.dataDirectory)}\n`,
  );
  printNodes(nodes, (id) => {
    if (id === controller.id) return "controller";
    return id === leader ? colors.green("leader") : "follower";
  });
  const leading = nodes.find(({ plan: { id } }) => id === leader);
  const other = workers.find(({ id }) => id !== leader);
  printLine(`
Web console: ${controller.address}/
${showFaults(faults)}\
Try from another terminal${clientNeeds(settings)}:
  ${program} put greeting hello --node ${other?.address}
  kill -9 ${leading?.pid}    # kills the leader; failover takes ${downAfter(settings)}
  ${program} get greeting --node ${other?.address}
Faster failover: --heartbeat-interval 250ms --heartbeat-timeout 1s --check-interval 100ms
${startHere(faults, controller.address)}
Ctrl-C stops all nodes.`);
}

/** The last line but one, where the eye lands. Without the lab, it names a node's console. */
function startHere(lab: string | undefined, nodeUrl: string): string {
  const what = lab === undefined ? "nodes and keys" : "nodes, keys, faults and lessons";
  return `\n${colors.bold(`Start here: ${lab ?? `${nodeUrl}/`}`)} shows the ${what}.`;
}

function printRemoved({ removed }: StartedGroup): void {
  const names = removed.map(({ plan }) => plan.id);
  if (names.length > 0) printLine(`Removed from the group: ${names.join(", ")}`);
}

/** The line from which scripts take the URL for `kvnode prove --lab`, or "" without the lab. */
function showFaults(url: string | undefined): string {
  return url === undefined ? "" : `Faults page: ${url}\n`;
}

/** Lists the variables that the example commands need in order to be accepted. */
function clientNeeds({ security: { tls, tokensFile } }: CommonSettings): string {
  const needs = [
    tls.TLS_CERT && `KVNODE_CA=${shellWord(tls.TLS_CA ?? "")}`,
    tls.TLS_CLIENT_CA && "KVNODE_CERT, KVNODE_CERT_KEY",
    tokensFile && "KVNODE_TOKEN",
  ].filter(Boolean);
  return needs.length === 0 ? "" : `, with ${needs.join(", ")} exported`;
}

function curlFor({ security: { tls, tokensFile } }: CommonSettings): string {
  const words = [
    tls.TLS_CERT && '--cacert "$KVNODE_CA"',
    tls.TLS_CLIENT_CA && '--cert "$KVNODE_CERT" --key "$KVNODE_CERT_KEY"',
    tokensFile && '-H "Authorization: Bearer $KVNODE_TOKEN"',
  ];
  return ["curl", ...words.filter(Boolean)].join(" ");
}

function printNodes(nodes: readonly ChildNode[], roleOf?: (id: string) => string): void {
  const hasRedis = nodes.some(({ plan }) => plan.redisPort !== undefined);
  printTable(
    ["NODE", "ADDRESS", "PROCESS", ...(roleOf ? ["ROLE"] : []), ...(hasRedis ? ["REDIS"] : [])],
    nodes.map(({ plan: { id, address, redisPort }, pid }) => [
      ...[id, address, String(pid)],
      ...(roleOf ? [roleOf(id)] : []),
      ...(hasRedis ? [String(redisPort ?? "-")] : []),
    ]),
  );
}

function keptIn(dataDirectory: string | undefined): string {
  return dataDirectory === undefined ? "in memory" : `data in ${dirname(dataDirectory)}`;
}

function downAfter({ heartbeatTimeoutMs, checkIntervalMs }: ControllerSettings): string {
  return `${formatDuration(heartbeatTimeoutMs)} to ${formatDuration(
    heartbeatTimeoutMs + checkIntervalMs,
  )}`;
}
