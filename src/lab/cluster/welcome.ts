/** What the cluster's command says when everybody is ready. */

import { dirname } from "node:path";
import type { ControllerStatus } from "../../api/status.ts";
import { formatDuration } from "../../base/duration.ts";
import { colors, count, printLine, printTable, shellWord } from "../../cli/output.ts";
import { nameForPeople } from "../../cli/self-command.ts";
import type { CommonSettings, ControllerSettings } from "../../config/settings.ts";
import type { ChildNode } from "./child-node.ts";
import { addressOf } from "./node-plan.ts";
import type { ClusterPlan } from "./plan.ts";
import type { HealingPlan } from "./plan-healing.ts";
import type { PartitionedPlan } from "./plan-partitioned.ts";

interface Started {
  /** What the controller says of the cluster. */
  readonly cluster: NonNullable<ControllerStatus["cluster"]>;
  /** URL of the page of faults; undefined where there is none. */
  readonly faults: string | undefined;
}

/** Of a leader and its followers. */
export function welcomeToGroup(
  plan: ClusterPlan,
  nodes: readonly ChildNode[],
  lab: string | undefined,
): void {
  const { leader, settings } = plan;
  const { writeQuorum, minDelayMs, maxDelayMs, followers, dataDirectory } = settings;
  const program = nameForPeople();
  const at = /^http:.*:5000$/.test(leader.address) ? "" : ` --node ${leader.address}`;
  const other = nodes[2] ?? nodes[1] ?? nodes[0];
  printLine(
    `${colors.bold("kvnode cluster")}: write quorum ${writeQuorum} of ${followers.length}, delay ` +
      `${formatDuration(minDelayMs)} to ${formatDuration(maxDelayMs)}, ${keptIn(dataDirectory)}\n`,
  );
  printNodes(nodes);
  const curl = curlFor(settings);
  const put = `${curl} -X PUT ${leader.address}/kv/greeting -H 'content-type: application/json'`;
  printLine(`
Try from another terminal${clientNeeds(settings)}:
  ${put} -d '{"value":"hello"}'
  ${curl} ${other?.plan.address}/kv/greeting
  ${program} status${at}
  kill ${other?.pid}    # stops ${other?.plan.id}; the others go on
  ${program} check${at}
The page: ${leader.address}/
${showFaults(lab)}\
Every call, described: ${leader.address}/swagger
Ctrl-C stops all nodes.`);
}

/** Of a controller and its workers. */
export function welcomeToPartitioned(
  plan: PartitionedPlan,
  nodes: readonly ChildNode[],
  { cluster: { partitions, replicas, writeQuorum }, faults }: Started,
): void {
  const { controller, workers, worker, settings } = plan;
  const program = nameForPeople();
  const [first, second, last] = [workers[0], workers[1] ?? workers[0], workers.at(-1)];
  printLine(
    `${colors.bold("kvnode cluster")}: ${count(partitions, "partition")} of ` +
      `${count(replicas, "copy", "copies")} on ${count(workers.length, "worker")}, a write is ` +
      `answered with ${writeQuorum} of them, ${keptIn(worker.dataDirectory)}\n`,
  );
  printNodes(nodes);
  const victim = nodes.find((node) => node.plan === second);
  const at = ` --node ${controller.address}`;
  printLine(`
The page: ${colors.bold(`${controller.address}/`)}
${showFaults(faults)}\
Try from another terminal${clientNeeds(settings)}:
  ${program} put greeting hello --node ${first?.address}
  ${program} get greeting --node ${last?.address}    # any worker takes any key
  ${program} status${at}
  kill -9 ${victim?.pid}    # ${second?.id} is gone; after ${downAfter(settings)} others do its work
  ${program} check${at}
Every call, described: ${first?.address}/swagger
Ctrl-C stops all nodes.`);
}

/** Of a group that finds its next leader by itself; `leader` is the id of who leads. */
export function welcomeToHealing(
  plan: HealingPlan,
  nodes: readonly ChildNode[],
  { leader, lab }: { readonly leader: string; readonly lab: string | undefined },
): void {
  const { settings, directory } = plan;
  const program = nameForPeople();
  const { writeQuorum, minDelayMs, maxDelayMs, failoverMs = 0, followers } = settings;
  printLine(
    `${colors.bold("kvnode cluster")}: one leader, ${count(followers.length, "follower")}, and ` +
      `no controller: another one leads when it is gone; ${writeQuorum} followers confirm a ` +
      `write, delay ${formatDuration(minDelayMs)} to ${formatDuration(maxDelayMs)}, ` +
      `${directory === undefined ? "in memory" : `data in ${directory}`}\n`,
  );
  printNodes(nodes, (id) => (id === leader ? colors.green("leader") : "follower"));
  const leading = nodes.find(({ plan: { id } }) => id === leader);
  const other = nodes.find(({ plan: { id } }) => id !== leader)?.plan;
  const after = `${formatDuration(failoverMs)} to ${formatDuration(failoverMs * 1.5)}`;
  printLine(`
The page: ${colors.bold(`${addressOf(plan, settings.security.tls)}/`)}
${lab === undefined ? "" : `Break it by hand: ${colors.bold(lab)}\n`}\
Try from another terminal${clientNeeds(settings)}:
  ${program} put greeting hello --node ${other?.address}
  kill -9 ${leading?.pid}    # the leader is gone; after ${after} another leads
  ${program} get greeting --node ${other?.address}
Sooner: --heartbeat-timeout 1s
Ctrl-C stops all nodes.`);
}

/** Of the lab's group with a controller; `leader` is the id of the worker that leads. */
export function welcomeToLab(
  plan: PartitionedPlan,
  nodes: readonly ChildNode[],
  { cluster: { replicas, writeQuorum }, faults, leader }: Started & { leader: string | undefined },
): void {
  const { controller, workers, worker, settings } = plan;
  const program = nameForPeople();
  printLine(
    `${colors.bold("kvnode cluster")}: one leader, ${count(replicas - 1, "follower")}, and a ` +
      `controller that appoints another leader when it is gone; ${writeQuorum - 1} followers ` +
      `confirm a write, delay ${formatDuration(worker.minDelayMs)} to ` +
      `${formatDuration(worker.maxDelayMs)}, ${keptIn(worker.dataDirectory)}\n`,
  );
  printNodes(nodes, (id) => {
    if (id === controller.id) return "controller";
    return id === leader ? colors.green("leader") : "follower";
  });
  const leading = nodes.find(({ plan: { id } }) => id === leader);
  const other = workers.find(({ id }) => id !== leader);
  printLine(`
The page: ${colors.bold(`${controller.address}/`)}
${showFaults(faults)}\
Try from another terminal${clientNeeds(settings)}:
  ${program} put greeting hello --node ${other?.address}
  kill -9 ${leading?.pid}    # the leader is gone; after ${downAfter(settings)} another leads
  ${program} get greeting --node ${other?.address}
Sooner: --heartbeat-interval 250ms --heartbeat-timeout 1s --check-interval 100ms
Ctrl-C stops all nodes.`);
}

/** The address of the page of faults as a line, where there is one. */
function showFaults(url: string | undefined): string {
  return url === undefined ? "" : `Break it by hand: ${colors.bold(url)}\n`;
}

/** The variables without which the examples would be refused. */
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
