/** `kvnode cluster`: a whole cluster on this machine, as child processes of this one. */
import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Command, Option } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { addExamples, parseCount } from "../cli/client-options.ts";
import { NodeClient } from "../cli/node-client.ts";
import { goOnUnheard } from "../cli/output.ts";
import { readCluster } from "../cli/partitioned/cluster-status.ts";
import { FOLLOWERS_MAX } from "../config/address.ts";
import { PARTITIONS_MAX, REPLICAS_MAX, variablesOf } from "../config/table.ts";
import { secureCluster } from "./cluster/cluster-security.ts";
import { controllerScout } from "./cluster/controller-scout.ts";
import { FailoverWatch } from "./cluster/failover-watch.ts";
import { runHealing } from "./cluster/healing-cluster.ts";
import {
  keptFollowers,
  type StoredMembers,
  sayKeptFollowers,
  sayOtherKind,
} from "./cluster/kept-data.ts";
import { showPartitionedLine } from "./cluster/log-lines.ts";
import { type ClusterPlan, planCluster } from "./cluster/plan.ts";
import { hasController, planHealing } from "./cluster/plan-healing.ts";
import {
  LAB,
  LOCAL_WORKERS_MAX,
  type PartitionedPlan,
  planPartitioned,
} from "./cluster/plan-partitioned.ts";
import { refuseTakenPorts } from "./cluster/ports.ts";
import { refusalWatch } from "./cluster/refusal-watch.ts";
import { RunningCluster } from "./cluster/running-cluster.ts";
import { welcomeToGroup, welcomeToLab, welcomeToPartitioned } from "./cluster/welcome.ts";
import { ClusterLab } from "./faults/cluster-lab.ts";
import { type LabPage, serveLab } from "./faults/serve-lab.ts";

/** What the command itself looks at; the other flags are settings of the nodes. */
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

/** What the command needs of the rest of the program. */
export interface ClusterParts {
  readonly storedMembers: StoredMembers;
  readonly labPage: LabPage;
}

const DEFAULT_FOLLOWERS = 5;
const DEFAULT_WORKERS = 4;
const LEADER_PORT = 5000;
const CONTROLLER_PORT = 8000;
const READY_TIMEOUT_MS = 15_000;

/** Adds the command to the program. */
export function addCluster(program: Command, parts: ClusterParts): void {
  const command = program
    .command("cluster")
    .summary("a leader and its followers on this machine, or a controller and its workers")
    .description(
      "Starts a leader and its followers as processes of this machine, and stops them all at " +
        "Ctrl-C. A node that you stop by hand stays stopped; the others go on. With --data-dir " +
        "they keep what they hold on disk, and the same command starts them with it again.\n\n" +
        "With --partitioned: a controller and workers, over which the keys are spread. With " +
        "--auto-failover: a group of six that finds another leader by itself when the leader is " +
        "gone; how long nobody could write is measured and printed. The first port leads to " +
        "whoever leads, and any node takes any call. A --data-dir of such a cluster with a " +
        "controller goes on with that.\n\n" +
        "TLS_*, TOKENS_FILE and PEER_SECRET in the environment hold for all nodes.",
    )
    .option("--partitioned", "a controller and its workers")
    .addOption(
      new Option(
        "--auto-failover",
        "a leader and five followers, one of which replaces it when it is gone",
      ).conflicts(["partitioned", "followers", "workers", "replicas", "partitions"]),
    );
  addSizes(command);
  addSettings(command);
  command
    .option("--verbose", "show every log line of the nodes, not only warnings and errors")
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
  const ports = `the leader's or controller's; the others take the next ones (default: \
${LEADER_PORT}, of a controller ${CONTROLLER_PORT})`;
  const counted = (flag: string, text: string, least: number, most: number): Option =>
    new Option(`${flag} <count>`, text).argParser(parseCount(least, most));
  command
    .addOption(
      counted(
        "--followers",
        `how many followers (default: ${DEFAULT_FOLLOWERS})`,
        0,
        FOLLOWERS_MAX,
      ).conflicts(["partitioned", "workers", "replicas", "partitions"]),
    )
    .addOption(
      counted("--workers", `how many workers (default: ${DEFAULT_WORKERS})`, 1, LOCAL_WORKERS_MAX),
    )
    .addOption(counted("--replicas", "copies of each key (default: 3)", 1, REPLICAS_MAX))
    .addOption(counted("--partitions", "parts of the keys (default: 64)", 1, PARTITIONS_MAX))
    .addOption(new Option("--port <port>", ports).argParser(parseCount(1, 65_535)))
    .option(
      "--redis-port <port>",
      "for clients of Redis, at the first node with keys; the others take the next ones",
      parseCount(1, 65_535),
    )
    .option("--host <host>", "the interface to listen on", "127.0.0.1");
}

function addSettings(command: Command): void {
  const options: readonly (readonly [string, string])[] = [
    [
      "--write-quorum <count>",
      "followers that confirm a write (default: 3); partitioned: copies, the primary's included " +
        "(default: 2; with --auto-failover 4)",
    ],
    ["--min-delay <duration>", "shortest network delay (default: 0.1ms; partitioned: 0ms)"],
    ["--max-delay <duration>", "longest network delay (default: 1ms; partitioned: 0ms)"],
    ["--replication-timeout <duration>", "then a write is indeterminate (default: 2s)"],
    ["--heartbeat-interval <duration>", "partitioned: of each worker (default: 1s)"],
    [
      "--heartbeat-timeout <duration>",
      "partitioned: then a worker is down (default: 6s); with --auto-failover: then the leader " +
        "is gone (default: 2s)",
    ],
    ["--check-interval <duration>", "partitioned: the controller's (default: 2s)"],
    [
      "--data-dir <directory>",
      "where each node keeps its data, in a directory of its own (default: in memory)",
    ],
    ["--log-level <level>", "of the nodes (default: info)"],
  ];
  for (const [flag, text] of options) command.addOption(new Option(flag, text));
}

async function cluster(flags: ClusterFlags, parts: ClusterParts): Promise<void> {
  goOnUnheard();
  if (flags.autoFailover && !hasController(variablesOf(flags), process.env)) {
    return healingCluster(flags, parts);
  }
  if (flags.partitioned || flags.autoFailover) return partitionedCluster(flags, parts);
  for (const flag of [
    ...(["workers", "replicas", "partitions"] as const),
    ...(["heartbeatInterval", "heartbeatTimeout", "checkInterval"] as const),
  ]) {
    if (flags[flag] === undefined) continue;
    const name = flag.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    throw new CommandError(`--${name} needs --partitioned or --auto-failover.`, EXIT.usage);
  }
  const { host } = flags;
  const plan = planGroup(flags, parts.storedMembers);
  const nodes = [plan.leader, ...plan.followers];
  refuseTakenPorts(nodes, host);
  const { guarded } = secureCluster(plan.settings.security);
  sayOtherKind("leader", plan.leader);
  const running = new RunningCluster({
    nodes,
    // A leader that finds its followers listening is ready a moment sooner.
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
    await running.run(() => welcomeToGroup(plan, running.nodes, lab.url));
  } finally {
    await lab.stop();
  }
}

/** As many followers as were asked for, or as the data is of. */
function planGroup(flags: ClusterFlags, storedMembers: StoredMembers): ClusterPlan {
  const { host, port = LEADER_PORT, followers = DEFAULT_FOLLOWERS } = flags;
  const planOf = (amount: number): ClusterPlan =>
    planCluster({ followers: amount, port, host, settings: variablesOf(flags) }, process.env);
  const plan = planOf(followers);
  const kept = keptFollowers([plan.leader, ...plan.followers], storedMembers) ?? followers;
  if (kept === followers) return plan;
  sayKeptFollowers(plan.leader, kept);
  return planOf(kept);
}

async function healingCluster(flags: ClusterFlags, { labPage }: ClusterParts): Promise<void> {
  const { host, port = CONTROLLER_PORT, verbose = false } = flags;
  const plan = planHealing({ host, port, settings: labSettingsOf(flags) }, process.env);
  refuseTakenPorts([{ port }, ...plan.nodes], host);
  await runHealing(plan, { labPage, verbose, readyTimeoutMs: READY_TIMEOUT_MS });
}

async function partitionedCluster(flags: ClusterFlags, parts: ClusterParts): Promise<void> {
  const lab = flags.autoFailover ?? false;
  const { host, port = CONTROLLER_PORT, workers = lab ? LAB.workers : DEFAULT_WORKERS } = flags;
  // Only where none is given: what a controller has decided must outlive it, not the cluster.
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
  if (!lab) sayOtherKind("controller", plan.workers[0] ?? plan.controller);
  const refusal = refusalWatch(plan);
  const running: RunningCluster = new RunningCluster({
    nodes,
    awaited: plan.workers,
    breakable: !guarded,
    readyTimeoutMs: READY_TIMEOUT_MS + plan.settings.heartbeatTimeoutMs,
    showLine: showPartitionedLine,
    hopeless: async () => {
      const controller = running.nodes.find((node) => node.plan === plan.controller);
      return controller?.running ? refusal() : "The controller has ended, so nobody can begin.";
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
    scout: controllerScout(plan.controller.address, plan.worker.heartbeatIntervalMs),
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

/** One group of six whatever the environment says; its quorum may be turned. */
function labSettingsOf(flags: ClusterFlags): Record<string, string> {
  return {
    WRITE_QUORUM: String(LAB.writeQuorum),
    ...variablesOf(flags),
    REPLICAS: String(LAB.replicas),
    PARTITIONS: String(LAB.partitions),
  };
}
