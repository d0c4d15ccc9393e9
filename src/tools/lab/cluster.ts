/** `kvnode cluster`: runs a whole cluster on this machine, with each node as a child process. */

import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Command, Option } from "commander";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { FOLLOWERS_MAX } from "#server/config/address.ts";
import { variablesOf } from "#server/config/flags.ts";
import { PARTITIONS_MAX, REPLICAS_MAX } from "#server/config/limits.ts";
import { adviceForOtherData } from "#server/config/other-data.ts";
import { adviceForRedisFiles } from "#server/config/redis-files.ts";
import { httpOnRedisPort } from "#server/config/redis-habits.ts";
import { onClosedOutput, printNote } from "../cli/io/output.ts";
import { readCluster } from "../cli/nodes/discovery.ts";
import { NodeClient } from "../cli/nodes/node-client.ts";
import { addExamples, parseCount } from "../cli/options/client-options.ts";
import { BLOCKED_PORTS } from "./cluster/blocked-ports.ts";
import { secureCluster } from "./cluster/cluster-security.ts";
import { FailoverWatch } from "./cluster/failover-watch.ts";
import { openGateway } from "./cluster/gateway.ts";
import { announceLeaders, untilLed } from "./cluster/group-leader.ts";
import { DEFAULT_FOLLOWERS, planAutoFailover, planGroup, planPartitioned } from "./cluster/plan.ts";
import { refuseTakenPorts } from "./cluster/ports.ts";
import { READY_TIMEOUT_MS, RunningCluster } from "./cluster/running-cluster.ts";
import { planWithController, type StoredMembers, withStoredSize } from "./cluster/stored-data.ts";
import {
  printWelcome,
  welcomeToAutoFailover,
  welcomeToGroup,
  welcomeToPartitioned,
} from "./cluster/welcome.ts";
import { type LabParts, serveLab } from "./serve-lab.ts";

/** The flags that the command itself reads. The others are passed to the nodes as settings. */
interface ClusterFlags {
  readonly followers?: number;
  readonly partitioned?: boolean;
  readonly autoFailover?: boolean;
  readonly workers?: number;
  readonly port?: number;
  readonly host: string;
  readonly verbose?: boolean;
}

export interface ClusterParts extends LabParts {
  readonly storedMembers: StoredMembers;
}

const DEFAULT_WORKERS = 4;
/** More workers than this on one machine demonstrate nothing new. */
const LOCAL_WORKERS_MAX = 30;
const LEADER_PORT = 5000;
const CONTROLLER_PORT = 8000;
const NOT_FOR_A_GROUP = /^--(workers|replicas|partitions|heartbeat-\w+|check-interval)$/;

export function addCluster(program: Command, parts: ClusterParts): void {
  const command = program
    .command("cluster")
    .summary("run a local cluster: a leader and followers, or a controller and workers")
    .description(
      "Starts a leader and its followers as local processes, and stops them all on Ctrl-C. " +
        "If you stop one node, it stays stopped and the others keep running. With --data-dir, " +
        "the nodes store their data on disk, and the same command restarts them with " +
        "it.\n\n--partitioned starts a controller and spreads the keys over several workers. " +
        "--auto-failover starts a group that elects a new leader when the leader " +
        "fails, and prints how long writes were unavailable. Its first port forwards to the " +
        "current leader, and any node accepts any request. If --data-dir holds data from a " +
        "cluster with a controller, that kind of cluster is started instead.\n\nTLS_*, " +
        "TOKENS_FILE, REQUIREPASS and PEER_SECRET in the environment apply to all nodes.",
    )
    .option("--partitioned", "start a controller and workers")
    .addOption(
      new Option(
        "--auto-failover",
        "start a leader and followers with automatic failover",
      ).conflicts(["partitioned", "workers", "replicas", "partitions"]),
    );
  addSizes(command);
  for (const [flag, meaning] of Object.entries(SETTING_FLAGS)) command.option(flag, meaning);
  command
    .option("--verbose", "show all log lines of the nodes, not only warnings and errors")
    .action((flags: ClusterFlags) => {
      if (!flags.partitioned && !flags.autoFailover) refuseClusterFlags(command);
      return cluster(flags, parts);
    });
  addExamples(command, [
    kvnode("cluster"),
    kvnode("cluster --write-quorum 5 --max-delay 20ms"),
    kvnode("cluster --data-dir ./data"),
    kvnode("cluster --auto-failover --followers 2 --redis-port 6379"),
    kvnode("cluster --followers 2 --port 5100 --verbose"),
    kvnode("cluster --partitioned --workers 5 --replicas 2"),
    kvnode("cluster --auto-failover --heartbeat-interval 250ms --heartbeat-timeout 1s"),
  ]);
}

function addSizes(command: Command): void {
  const ports =
    "first port; the other nodes use the following ports " +
    `(default: ${LEADER_PORT}, or ${CONTROLLER_PORT} with --partitioned or --auto-failover)`;
  const workers = `number of workers (default: ${DEFAULT_WORKERS})`;
  command
    .addOption(
      new Option("--followers <count>", `number of followers (default: ${DEFAULT_FOLLOWERS})`)
        .argParser(parseCount(0, FOLLOWERS_MAX))
        .conflicts(["partitioned", "workers", "replicas", "partitions"]),
    )
    .option("--workers <count>", workers, parseCount(1, LOCAL_WORKERS_MAX))
    .option("--replicas <count>", "replicas of each key (default: 3)", parseCount(1, REPLICAS_MAX))
    .option(
      "--partitions <count>",
      "number of partitions (default: 64)",
      parseCount(1, PARTITIONS_MAX),
    )
    .option("--port <port>", ports, parseCount(1, 65_535))
    .option(
      "--redis-port <port>",
      "first Redis port; each node that stores keys gets one",
      parseCount(1, 65_535),
    )
    .option("--host <host>", "the interface to listen on", "127.0.0.1");
}

const SETTING_FLAGS = {
  "--write-quorum <count>":
    "followers that must confirm a write (default: 3); with --partitioned or " +
    "--auto-failover, replicas including the leader (default: 2 and a majority)",
  "--min-delay <duration>":
    "minimum simulated network delay (default: 0.1ms; 0ms with --partitioned or --redis-port)",
  "--max-delay <duration>":
    "maximum simulated network delay (default: 1ms; 0ms with --partitioned or --redis-port)",
  "--replication-timeout <duration>":
    "how long a write waits for its quorum before it is indeterminate (default: 2s)",
  "--heartbeat-interval <duration>":
    "with --partitioned, time between a worker's heartbeats (default: 1s)",
  "--heartbeat-timeout <duration>":
    "time without heartbeats before a worker is marked down (--partitioned; default: 6s) " +
    "or the leader is replaced (--auto-failover; default: 2s)",
  "--check-interval <duration>":
    "with --partitioned, how often the controller checks the workers (default: 2s)",
  "--data-dir <directory>": "store data here, in one subdirectory per node (default: in memory)",
  "--log-level <level>": "log level of the nodes (default: info)",
};

function refuseClusterFlags(command: Command): void {
  for (const option of command.options) {
    if (NOT_FOR_A_GROUP.test(option.long ?? "") && option.attributeName() in command.opts()) {
      throw new UsageError(`${option.long} requires --partitioned or --auto-failover.`);
    }
  }
}

async function cluster(flags: ClusterFlags, parts: ClusterParts): Promise<void> {
  onClosedOutput("ignore");
  // The controller stores its state in this directory if --data-dir is not given. The state must
  // survive a restart of the controller, but is deleted when the whole cluster stops.
  const temporary = join(tmpdir(), `kvnode-cluster-${randomBytes(6).toString("hex")}`);
  const plan = planOf(flags, parts, temporary);
  const hasGateway = plan.kind === "auto-failover";
  const listeners = hasGateway ? [plan, ...plan.nodes] : plan.nodes;
  refuseTakenPorts(listeners, { host: plan.host, args: process.argv.slice(2) });
  const blocked = listeners.find(({ port }) => BLOCKED_PORTS.has(port))?.port;
  if (blocked !== undefined) {
    printNote(`kvnode cluster: browsers and fetch refuse port ${blocked}; choose another --port.`);
  }
  // Nodes warn if they serve HTTP on Redis's port 6379. The gateway is not a node, so its warning
  // is printed here.
  const [warning] = httpOnRedisPort(plan.port, plan.settings.redisPort);
  if (hasGateway && warning) printNote(`kvnode cluster: ${warning}`);
  const security = secureCluster((plan.controller ?? plan.settings).security);
  const otherData = plan.directory && adviceForOtherData(plan.directory, plan.kind);
  if (otherData) printNote(`kvnode cluster: ${otherData}`);
  // Point out Redis's files in the data directory, since nodes read only their subdirectories.
  const advice = plan.directory && adviceForRedisFiles(plan.directory, plan.settings.address);
  if (advice && !existsSync(plan.nodes[0].env.DATA_DIR ?? "")) printNote(advice);
  const { verbose = false } = flags;
  const running = new RunningCluster(plan, { verbose, breakable: !security.guarded });
  const watch = hasGateway ? new FailoverWatch(running) : undefined;
  const gateway = watch && openGateway(running, watch, security, parts.withPathCheck);
  const lab = serveLab(running, parts, security);
  try {
    await running.run(async () => {
      const welcome = await welcomeTo(running, watch);
      if (welcome !== undefined) printWelcome(running, welcome, lab?.url);
      if (plan.kind === "group") await announceLeaders(running);
    });
  } finally {
    await lab?.stop();
    await gateway?.stop(true);
    await rm(temporary, { recursive: true, force: true });
  }
}

function planOf(given: ClusterFlags, { storedMembers }: ClusterParts, temporary: string) {
  const { host, port, followers = DEFAULT_FOLLOWERS, workers = DEFAULT_WORKERS } = given;
  const flags = variablesOf(given);
  const options = { host, port: port ?? CONTROLLER_PORT, flags, environment: process.env };
  if (given.partitioned) return planPartitioned(options, workers, temporary);
  if (given.autoFailover) {
    const stored = planWithController(options);
    return stored ?? withStoredSize(planAutoFailover(options, followers), storedMembers);
  }
  const plan = planGroup({ ...options, port: port ?? LEADER_PORT }, followers);
  return withStoredSize(plan, storedMembers);
}

/** Waits for a leader. Returns undefined if the cluster stops first. */
async function welcomeTo(running: RunningCluster, watch: FailoverWatch | undefined) {
  const { plan } = running;
  if (plan.kind === "partitioned") {
    const { status } = await readCluster(new NodeClient(plan.nodes[0].address, READY_TIMEOUT_MS));
    return status.cluster ? welcomeToPartitioned(running, status.cluster) : undefined;
  }
  const leader = await watch?.start();
  const group = await untilLed(running);
  if (group === undefined) return undefined;
  return leader ? welcomeToAutoFailover(running, leader, group) : welcomeToGroup(plan, group);
}
