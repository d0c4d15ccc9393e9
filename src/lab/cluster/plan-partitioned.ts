/**
 * Plans a local partitioned cluster: a controller and its workers. All settings are validated here,
 * before any process starts.
 */

import { UsageError } from "../../base/exit-code.ts";
import { invariant } from "../../base/invariant.ts";
import type { ControllerSettings, WorkerSettings } from "../../config/settings.ts";
import {
  type Environment,
  type NodePlan,
  planNode,
  readPlanned,
  refusePortsOutside,
  sharedEnvironment,
  withRedisPorts,
} from "./node-plan.ts";
import { withDelays } from "./plan.ts";

/** More workers than this on one machine demonstrate nothing new. */
export const LOCAL_WORKERS_MAX = 30;

/**
 * The `--auto-failover` group: a leader and five followers, three of which must confirm a write.
 */
export const LAB = { workers: 6, partitions: 1, replicas: 6, writeQuorum: 4 } as const;

export interface PartitionedOptions {
  readonly workers: number;
  /** The controller's port. The workers use the following ports. */
  readonly port: number;
  readonly host: string;
  /** The controller's data directory if DATA_DIR is not set. */
  readonly controllerDirectory: string;
  /** Whether to apply the default simulated delays. Explicit delays apply either way. */
  readonly lab: boolean;
  /** As in ClusterOptions. */
  readonly settings: Environment;
}

export interface PartitionedPlan {
  readonly controller: NodePlan;
  readonly workers: readonly NodePlan[];
  /** The parsed settings of the first worker and of the controller. */
  readonly worker: WorkerSettings;
  readonly settings: ControllerSettings;
}

/** Plans a cluster. Throws SettingError or CommandError if the options are invalid. */
export function planPartitioned(
  options: PartitionedOptions,
  environment: Environment,
): PartitionedPlan {
  const { host, port, workers: amount } = options;
  refusePortsOutside(port, amount, `A controller on port ${port} and ${amount} workers after it`);
  if (amount < 1 || amount > LOCAL_WORKERS_MAX) {
    throw new UsageError(`--workers must be from 1 to ${LOCAL_WORKERS_MAX}.`);
  }
  const shared = sharedEnvironment(options.settings, environment);
  // A single worker could never reach the default quorum.
  if (amount === 1) shared.WRITE_QUORUM ??= "1";
  const common = options.lab ? withDelays(shared) : shared;
  const place = { host, port, role: "controller" } as const;
  const { address } = planNode("controller", place, common);
  const planned = Array.from({ length: amount }, (_, index) =>
    planNode(
      `worker${index + 1}`,
      { host, port: port + 1 + index, role: "worker" },
      { ...without(common, CONTROLLERS_OWN), CONTROLLER: address },
    ),
  );
  const workers = withRedisPorts(planned, options.settings);
  const controller = planNode("controller", place, {
    DATA_DIR: options.controllerDirectory,
    ...without(common, WORKERS_OWN),
    WORKERS: workers.map((worker) => worker.address).join(","),
  });
  const [worker] = workers.map(({ env }) => readPlanned(env, ["worker"]));
  invariant(worker !== undefined, "there is a worker");
  if (worker.writeQuorum > amount) {
    throw new UsageError(
      `WRITE_QUORUM is ${worker.writeQuorum}, which requires at least that many workers. ` +
        `Use --workers ${worker.writeQuorum}.`,
    );
  }
  return { controller, workers, worker, settings: readPlanned(controller.env, ["controller"]) };
}

/** Settings for only one of the roles. The other role would warn about them. */
const CONTROLLERS_OWN = ["CHECK_INTERVAL", "REBALANCE_PARTITIONS"];
const WORKERS_OWN = ["MIN_DELAY", "MAX_DELAY", "LINK_QUEUE_BYTES", "REBALANCE_RATE"];

function without(
  environment: Readonly<Record<string, string>>,
  names: readonly string[],
): Record<string, string> {
  const kept = Object.entries(environment).filter(([name]) => !names.includes(name));
  return Object.fromEntries(kept);
}
