/** `kvnode cluster`: runs a whole cluster on this machine, with each node as a child process. */

import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Command, Option } from "commander";
import { UsageError } from "../base/exit-code.ts";
import { addExamples, parseCount } from "../cli/client-options.ts";
import { NodeClient } from "../cli/node-client.ts";
import { ignoreClosedOutput } from "../cli/output.ts";
import { readCluster } from "../cli/partitioned/cluster-status.ts";
import { FOLLOWERS_MAX } from "../config/address.ts";
import { PARTITIONS_MAX, REPLICAS_MAX, variablesOf } from "../config/table.ts";
import { runAutoFailover } from "./cluster/auto-failover.ts";
import { secureCluster } from "./cluster/cluster-security.ts";
import { controllerLeaderFinder } from "./cluster/controller-leader.ts";
import { FailoverWatch } from "./cluster/failover-watch.ts";
import { untilLed } from "./cluster/group-leader.ts";
import { showPartitionedLine } from "./cluster/log-lines.ts";
import { type ClusterPlan, planCluster } from "./cluster/plan.ts";
import { hasController, planAutoFailover } from "./cluster/plan-auto-failover.ts";
import {
  LAB,
  LOCAL_WORKERS_MAX,
  type PartitionedPlan,
  planPartitioned,
} from "./cluster/plan-partitioned.ts";
import { refuseTakenPorts } from "./cluster/ports.ts";
import { refusalWatch } from "./cluster/refusal-watch.ts";
import { RunningCluster } from "./cluster/running-cluster.ts";
import {
  noteOtherKind,
  noteStoredFollowers,
  type StoredMembers,
  storedFollowers,
} from "./cluster/stored-data.ts";
import { welcomeToGroup, welcomeToLab, welcomeToPartitioned } from "./cluster/welcome.ts";
import { ClusterLab } from "./faults/cluster-lab.ts";
import { type LabPage, serveLab } from "./faults/serve-lab.ts";

/** The flags that the command itself reads. The others are passed to the nodes as settings. */
interface ClusterFlags {
  readonly followers?: number;
  readonly partitioned?: boolean;
  readonly autoFailover?: boolean;
  readonly workers?: number;
  readonly replicas?: number;
  readonly partitions?: number;
  readonly port?: number;
  readonly host: string;
  readonly heartbeatInterval?: string;
  readonly heartbeatTimeout?: string;
  readonly checkInterval?: string;
  readonly verbose?: boolean;
}

/** The command's dependencies on the rest of the program. */
export interface ClusterParts {
  readonly storedMembers: StoredMembers;
  readonly labPage: LabPage;
}

const DEFAULT_FOLLOWERS = 5;
const DEFAULT_WORKERS = 4;
const LEADER_PORT = 5000;
const CONTROLLER_PORT = 8000;
const READY_TIMEOUT_MS = 15_000;

export function addCluster(program: Command, parts: ClusterParts): void {
  const command = program
    .command("cluster")
    .summary("run a local cluster: a leader and followers, or a controller and workers")
    .description(
      "Starts a leader and its followers as local processes, and stops them all on Ctrl-C. " +
        "If you stop one node, it stays stopped and the others keep running. With --data-dir, " +
        "the nodes store their data on disk, and the same command restarts them with " +
        "it.\n\n--partitioned starts a controller and spreads the keys over several workers. " +
        "--auto-failover starts a group of six nodes that elects a new leader when the leader " +
        "fails, and prints how long writes were unavailable. Its first port forwards to the " +
        "current leader, and any node accepts any request. If --data-dir holds data from a " +
        "cluster with a controller, that kind of cluster is started instead.\n\nTLS_*, " +
        "TOKENS_FILE and PEER_SECRET in the environment apply to all nodes.",
    )
    .option("--partitioned", "start a controller and workers")
    .addOption(
      new Option(
        "--auto-failover",
        "start a leader and five followers with automatic failover",
      ).conflicts(["partitioned", "followers", "workers", "replicas", "partitions"]),
    );
  addSizes(command);
  addSettings(command);
  command
    .option("--verbose", "show all log lines of the nodes, not only warnings and errors")
    .action((flags: ClusterFlags) => cluster(flags, parts));
  addExamples(command, [
    "kvnode cluster",
    "kvnode cluster --write-quorum 5 --max-delay 20ms",
    "kvnode cluster --data-dir ./data",
    "kvnode cluster --redis-port 6379",
    "kvnode cluster --followers 2 --port 6000 --verbose",
    "kvnode cluster --partitioned --workers 5 --replicas 2",
    "kvnode cluster --auto-failover --heartbeat-interval 250ms --heartbeat-timeout 1s",
  ]);
}

function addSizes(command: Command): void {
  const ports = `first port; the other nodes use the following ports (default: \
${LEADER_PORT}, or ${CONTROLLER_PORT} with --partitioned or --auto-failover)`;
  const counted = (flag: string, text: string, least: number, most: number): Option =>
    new Option(`${flag} <count>`, text).argParser(parseCount(least, most));
  command
    .addOption(
      counted(
        "--followers",
        `number of followers (default: ${DEFAULT_FOLLOWERS})`,
        0,
        FOLLOWERS_MAX,
      ).conflicts(["partitioned", "workers", "replicas", "partitions"]),
    )
    .addOption(
      counted("--workers", `number of workers (default: ${DEFAULT_WORKERS})`, 1, LOCAL_WORKERS_MAX),
    )
    .addOption(counted("--replicas", "replicas of each key (default: 3)", 1, REPLICAS_MAX))
    .addOption(counted("--partitions", "number of partitions (default: 64)", 1, PARTITIONS_MAX))
    .addOption(new Option("--port <port>", ports).argParser(parseCount(1, 65_535)))
    .option(
      "--redis-port <port>",
      "Redis port of the first node that stores keys; the others use the following ports",
      parseCount(1, 65_535),
    )
    .option("--host <host>", "the interface to listen on", "127.0.0.1");
}

function addSettings(command: Command): void {
  const options: readonly (readonly [string, string])[] = [
    [
      "--write-quorum <count>",
      "followers that must confirm a write (default: 3); with --partitioned or " +
        "--auto-failover, replicas including the leader (default: 2 and 4 respectively)",
    ],
    [
      "--min-delay <duration>",
      "minimum simulated network delay (default: 0.1ms; partitioned: 0ms)",
    ],
    ["--max-delay <duration>", "maximum simulated network delay (default: 1ms; partitioned: 0ms)"],
    [
      "--replication-timeout <duration>",
      "how long a write waits for its quorum before it is indeterminate (default: 2s)",
    ],
    [
      "--heartbeat-interval <duration>",
      "with --partitioned, time between a worker's heartbeats (default: 1s)",
    ],
    [
      "--heartbeat-timeout <duration>",
      "time without heartbeats before a worker is marked down (--partitioned; default: 6s) " +
        "or the leader is replaced (--auto-failover; default: 2s)",
    ],
    [
      "--check-interval <duration>",
      "with --partitioned, how often the controller checks the workers (default: 2s)",
    ],
    [
      "--data-dir <directory>",
      "store data here, in one subdirectory per node (default: in memory)",
    ],
    ["--log-level <level>", "log level of the nodes (default: info)"],
  ];
  for (const [flag, text] of options) command.addOption(new Option(flag, text));
}

async function cluster(flags: ClusterFlags, parts: ClusterParts): Promise<void> {
  ignoreClosedOutput();
  if (flags.autoFailover && !hasController(variablesOf(flags), process.env)) {
    return autoFailoverCluster(flags, parts);
  }
  if (flags.partitioned || flags.autoFailover) return partitionedCluster(flags, parts);
  for (const flag of [
    ...(["workers", "replicas", "partitions"] as const),
    ...(["heartbeatInterval", "heartbeatTimeout", "checkInterval"] as const),
  ]) {
    if (flags[flag] === undefined) continue;
    const name = flag.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    throw new UsageError(`--${name} requires --partitioned or --auto-failover.`);
  }
  const { host } = flags;
  const plan = planGroup(flags, parts.storedMembers);
  const nodes = [plan.leader, ...plan.followers];
  refuseTakenPorts(nodes, host);
  const { guarded } = secureCluster(plan.settings.security);
  noteOtherKind("leader", plan.leader);
  const running = new RunningCluster({
    nodes,
    // The leader is ready sooner if its followers are already listening.
    last: plan.leader,
    awaited: [plan.leader],
    breakable: !guarded,
    readyTimeoutMs: READY_TIMEOUT_MS,
    verbose: flags.verbose ?? false,
  });
  const lab = serveLab(new ClusterLab(running, { partitioned: false }), {
    above: plan.leader.port,
    nodes,
    page: parts.labPage,
    guarded,
    keepsData: plan.settings.dataDirectory !== undefined,
  });
  try {
    await running.run(async () => {
      const group = await untilLed(running);
      if (group !== undefined) welcomeToGroup(plan, running.nodes, { group, lab: lab.url });
    });
  } finally {
    await lab.stop();
  }
}

/** Plans the requested number of followers, unless the stored data has a different number. */
function planGroup(flags: ClusterFlags, storedMembers: StoredMembers): ClusterPlan {
  const { host, port = LEADER_PORT, followers = DEFAULT_FOLLOWERS } = flags;
  const planOf = (amount: number): ClusterPlan =>
    planCluster({ followers: amount, port, host, settings: variablesOf(flags) }, process.env);
  const plan = planOf(followers);
  const kept = storedFollowers([plan.leader, ...plan.followers], storedMembers) ?? followers;
  if (kept === followers) return plan;
  noteStoredFollowers(plan.leader, kept);
  return planOf(kept);
}

async function autoFailoverCluster(flags: ClusterFlags, { labPage }: ClusterParts): Promise<void> {
  const { host, port = CONTROLLER_PORT, verbose = false } = flags;
  const plan = planAutoFailover({ host, port, settings: labSettingsOf(flags) }, process.env);
  refuseTakenPorts([{ port }, ...plan.nodes], host);
  await runAutoFailover(plan, { labPage, verbose, readyTimeoutMs: READY_TIMEOUT_MS });
}

async function partitionedCluster(flags: ClusterFlags, parts: ClusterParts): Promise<void> {
  const lab = flags.autoFailover ?? false;
  const { host, port = CONTROLLER_PORT, workers = lab ? LAB.workers : DEFAULT_WORKERS } = flags;
  // Used without --data-dir. The controller's state must survive its restart, but not the cluster.
  const temporary = join(tmpdir(), `kvnode-cluster-${randomBytes(6).toString("hex")}`);
  const plan = planPartitioned(
    {
      workers,
      port,
      host,
      controllerDirectory: temporary,
      lab,
      settings: lab ? labSettingsOf(flags) : variablesOf(flags),
    },
    process.env,
  );
  const nodes = [plan.controller, ...plan.workers];
  refuseTakenPorts(nodes, host);
  const { guarded } = secureCluster(plan.settings.security);
  if (!lab) noteOtherKind("controller", plan.workers[0] ?? plan.controller);
  const refusal = refusalWatch(plan);
  const running: RunningCluster = new RunningCluster({
    nodes,
    awaited: plan.workers,
    breakable: !guarded,
    readyTimeoutMs: READY_TIMEOUT_MS + plan.settings.heartbeatTimeoutMs,
    showLine: showPartitionedLine,
    fatalReason: async () => {
      const controller = running.nodes.find((node) => node.plan === plan.controller);
      return controller?.running
        ? refusal()
        : "The controller has exited, so the cluster can't start.";
    },
    verbose: flags.verbose ?? false,
  });
  const faults = serveLab(new ClusterLab(running, { partitioned: true }), {
    above: port,
    nodes,
    page: parts.labPage,
    guarded,
    keepsData: plan.worker.dataDirectory !== undefined,
  });
  try {
    await (lab ? runLab : runPartitioned)(plan, running, faults.url);
  } finally {
    await faults.stop();
    await rm(temporary, { recursive: true, force: true });
  }
}

async function runPartitioned(
  plan: PartitionedPlan,
  running: RunningCluster,
  faults: string | undefined,
): Promise<void> {
  const controller = new NodeClient(plan.controller.address, READY_TIMEOUT_MS);
  await running.run(async () => {
    const { cluster } = (await readCluster(controller)).status;
    if (cluster !== null) welcomeToPartitioned(plan, running.nodes, { cluster, faults });
  });
}

async function runLab(
  plan: PartitionedPlan,
  running: RunningCluster,
  faults: string | undefined,
): Promise<void> {
  const watch = new FailoverWatch({
    findLeader: controllerLeaderFinder(plan.controller.address, plan.worker.heartbeatIntervalMs),
    nodes: () => running.nodes.filter((node) => node.plan !== plan.controller),
    stopped: () => running.stopping,
  });
  await running.run(async () => {
    const leader = await watch.start();
    const controller = new NodeClient(plan.controller.address, READY_TIMEOUT_MS);
    const { cluster } = (await readCluster(controller)).status;
    if (cluster !== null) welcomeToLab(plan, running.nodes, { cluster, faults, leader });
  });
}

/** Forces one group of six, regardless of the environment. Only the quorum can be overridden. */
function labSettingsOf(flags: ClusterFlags): Record<string, string> {
  return {
    WRITE_QUORUM: String(LAB.writeQuorum),
    ...variablesOf(flags),
    REPLICAS: String(LAB.replicas),
    PARTITIONS: String(LAB.partitions),
  };
}
