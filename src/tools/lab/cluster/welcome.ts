/** The summary that `kvnode cluster` prints once all nodes are ready. */

import { formatDuration } from "#base/text/duration.ts";
import { kvnode } from "#base/text/terms.ts";
import { shellWord } from "#base/text/words.ts";
import type { ControllerStatus } from "#core/contracts/api/status.ts";
import { redisUrlOf } from "#server/config/read-settings.ts";
import type { CommonSettings } from "#server/config/settings.ts";
import { colors, count, printLine, printTable } from "../../cli/io/output.ts";
import { DEFAULT_NODE } from "../../cli/options/client-options.ts";
import type { ChildNode } from "./child-node.ts";
import type { StartedGroup } from "./group-leader.ts";
import { addressOf } from "./node-plan.ts";
import type { ClusterPlan } from "./plan.ts";
import type { RunningCluster } from "./running-cluster.ts";

/** The parts of the summary that depend on the kind of cluster. */
export interface Welcome {
  readonly summary: string;
  readonly roleOf?: (id: string) => string;
  readonly removed?: readonly ChildNode[];
  /** The URL of the node whose console is suggested if the lab's console is not served. */
  readonly url: string;
  readonly examples: readonly string[];
  readonly hint?: string;
  /** The ID of the node that the examples kill. */
  readonly victim?: string;
}

/** `lab` is the URL of the lab's console, if it is served. */
export function printWelcome({ plan, nodes }: RunningCluster, welcome: Welcome, lab?: string) {
  const { summary, roleOf, removed = [], url, examples, hint } = welcome;
  const kept = plan.directory === undefined ? "in memory" : `data in ${plan.directory}`;
  printLine(`${colors.bold("kvnode cluster")}: ${summary}, ${kept}\n`);
  printNodes(nodes, roleOf);
  const names = removed.map(({ plan }) => plan.id);
  if (names.length > 0) printLine(`Removed from the group: ${names.join(", ")}`);
  printRedis(plan, welcome);
  printLine(
    [`\nTry from another terminal${clientNeeds(plan.settings)}:`, ...examples].join("\n  "),
  );
  if (hint !== undefined) printLine(hint);
  const what = lab === undefined ? "nodes and keys" : "nodes, keys, faults and lessons";
  // Scripts take the URL for `kvnode prove --lab` from the line "Faults page".
  const start =
    lab !== undefined && !process.stdout.isTTY
      ? `Start here to see the ${what}.\nFaults page: ${lab}`
      : `${colors.bold(`Start here: ${lab ?? `${url}/`}`)} shows the ${what}.`;
  const loss = plan.directory ? "" : " Their data is then lost, unless you start with --data-dir.";
  printLine(`\n${start}\nCtrl-C stops all nodes.${loss}`);
}

export function welcomeToGroup({ settings }: ClusterPlan, group: StartedGroup): Welcome {
  const { leaderUrl: url, writeQuorum, followers, others, removed } = group;
  const program = kvnode();
  const curl = curlFor(settings);
  // With a second node, the commands still work after the user has killed the leader.
  const nodes = [url, ...others.slice(0, 1).map(({ plan }) => plan.address)].join(",");
  const at = url === DEFAULT_NODE && !process.env.KVNODE_URL ? "" : ` --node ${nodes}`;
  const other = others[1] ?? others[0];
  const examples = [
    `${curl} -X PUT ${url}/kv/greeting -H 'content-type: application/json' -d '{"value":"hello"}'`,
    `${curl} ${other?.plan.address ?? url}/kv/greeting`,
    `${program} status${at}`,
    ...(other ? [`kill ${other.pid}    # stops ${other.plan.id}; the others keep running`] : []),
    `${program} check${at}`,
  ];
  const summary = `write quorum ${writeQuorum} of ${followers}, ${delayOf(settings)}`;
  return { summary, removed, url, examples };
}

export function welcomeToPartitioned(
  { plan, workers }: RunningCluster,
  { partitions, replicas, writeQuorum }: NonNullable<ControllerStatus["cluster"]>,
): Welcome {
  const program = kvnode();
  const url = plan.nodes[0].address;
  const [first, victim, last] = [workers[0], workers[1] ?? workers[0], workers.at(-1)];
  return {
    summary:
      `${count(partitions, "partition")} with ${count(replicas, "replica")} each on ` +
      `${count(workers.length, "worker")}, write quorum ${writeQuorum}`,
    url,
    examples: [
      `${program} put greeting hello --node ${first?.plan.address}`,
      `${program} get greeting --node ${last?.plan.address}    # any worker serves any key`,
      `${program} status --node ${url}`,
      `kill -9 ${victim?.pid}    # kills ${victim?.plan.id}; failover takes about 1s`,
      `${program} check --node ${url}`,
    ],
  };
}

/** `leader` is the leader's ID. */
export function welcomeToAutoFailover(
  running: RunningCluster,
  leader: string,
  group: StartedGroup,
): Welcome {
  const { plan } = running;
  const { writeQuorum, followers, others, removed } = group;
  return {
    summary:
      `one leader and ${count(followers, "follower")} with automatic failover and no controller; ` +
      `${count(writeQuorum, "follower")} ${writeQuorum === 1 ? "confirms" : "confirm"} a write, ` +
      delayOf(plan.settings),
    roleOf(id) {
      if (id === leader) return colors.green("leader");
      return removed.some((node) => node.plan.id === id) ? "removed" : "follower";
    },
    url: addressOf(plan, plan.settings.security.tls),
    examples: failoverExamples(running, leader, others[0]),
    victim: leader,
    hint: "Faster failover: --heartbeat-timeout 1s",
  };
}

function failoverExamples(running: RunningCluster, leader: string, other?: ChildNode) {
  const leading = running.nodes.find(({ plan }) => plan.id === leader);
  const program = kvnode();
  const at = `--node ${(other ?? leading)?.plan.address}`;
  return [
    `${program} put greeting hello ${at}`,
    `kill -9 ${leading?.pid}    # kills the leader; another takes over in about a second`,
    `${program} get greeting ${at}`,
  ];
}

function delayOf({ minDelayMs, maxDelayMs }: ClusterPlan["settings"]): string {
  if (maxDelayMs === 0) return "no simulated delay";
  return `delay ${formatDuration(minDelayMs)} to ${formatDuration(maxDelayMs)}`;
}

/** Lists the variables that the example commands need in order to be accepted. */
function clientNeeds({ security: { tls, tokensFile, users } }: CommonSettings): string {
  const needs = [
    tls.TLS_CERT && `KVNODE_CA=${shellWord(tls.TLS_CA ?? "")}`,
    tls.TLS_CLIENT_CA && "KVNODE_CERT, KVNODE_CERT_KEY",
    tokensFile && "KVNODE_TOKEN",
    users && "REQUIREPASS",
  ].filter(Boolean);
  return needs.length === 0 ? "" : `, with ${needs.join(", ")} exported`;
}

function curlFor({ security: { tls, tokensFile, users } }: CommonSettings): string {
  const words = [
    tls.TLS_CERT && '--cacert "$KVNODE_CA"',
    tls.TLS_CLIENT_CA && '--cert "$KVNODE_CERT" --key "$KVNODE_CERT_KEY"',
    tokensFile && '-H "Authorization: Bearer $KVNODE_TOKEN"',
    users && '-u "default:$REQUIREPASS"',
  ];
  return ["curl", ...words.filter(Boolean)].join(" ");
}

function printRedis({ kind, nodes, settings }: ClusterPlan, { victim }: Welcome): void {
  const { address, sentinelName, redisDiscovery } = settings;
  const ports = nodes.flatMap((node) => node.redisPort ?? []).sort((a, b) => a - b);
  // Advertise a port of a node that the examples do not kill. After a restart with stored data, the
  // node to be killed may be any node, even the one with the first port.
  const redisPort = ports.find((port) => port !== nodes.find(({ id }) => id === victim)?.redisPort);
  if (redisPort === undefined) return;
  const hint =
    redisDiscovery === "cluster" ? "in cluster mode, as redis-cli -c" : "or any node's port";
  printLine(`\nRedis clients: ${redisUrlOf({ ...settings, redisPort })} (${hint})`);
  // Don't advertise discovery without automatic failover, which its clients would expect.
  if (kind === "group" || redisDiscovery === "none") return;
  const { hostname } = new URL(address);
  const all = ports.map((port) => `${hostname}:${port}`).join(",");
  if (redisDiscovery === "cluster") printLine(`Cluster mode: nodes ${all}`);
  else printLine(`Sentinel mode: master name ${sentinelName}, sentinels ${all}`);
}

function printNodes(nodes: readonly ChildNode[], roleOf?: Welcome["roleOf"]): void {
  const hasRedis = nodes.some(({ plan }) => plan.redisPort !== undefined);
  printTable(
    ["NODE", "ADDRESS", "PROCESS", ...(roleOf ? ["ROLE"] : []), ...(hasRedis ? ["REDIS"] : [])],
    nodes.map(({ plan: { id, address, redisPort }, pid }) => [
      id,
      address,
      String(pid),
      ...(roleOf ? [roleOf(id)] : []),
      ...(hasRedis ? [String(redisPort ?? "-")] : []),
    ]),
  );
}
