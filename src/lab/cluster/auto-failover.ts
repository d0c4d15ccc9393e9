/** Runs `kvnode cluster --auto-failover`: six nodes, their gateway and the failover watch. */

import { ClusterLab } from "../faults/cluster-lab.ts";
import { type LabPage, serveLab } from "../faults/serve-lab.ts";
import { secureCluster } from "./cluster-security.ts";
import { FailoverWatch } from "./failover-watch.ts";
import { openGateway } from "./gateway.ts";
import { groupLeaderFinder, untilLed } from "./group-leader.ts";
import type { AutoFailoverPlan } from "./plan-auto-failover.ts";
import { RunningCluster } from "./running-cluster.ts";
import { welcomeToAutoFailover } from "./welcome.ts";

export interface AutoFailoverParts {
  readonly labPage: LabPage;
  readonly readyTimeoutMs: number;
  readonly verbose: boolean;
}

/** Resolves when all nodes have shut down on request. */
export async function runAutoFailover(
  plan: AutoFailoverPlan,
  parts: AutoFailoverParts,
): Promise<void> {
  const { nodes, host, port } = plan;
  const security = secureCluster(plan.settings.security);
  const { guarded } = security;
  const running = new RunningCluster({ nodes, awaited: nodes, breakable: !guarded, ...parts });
  const processes = () => running.nodes;
  const watch = new FailoverWatch({
    findLeader: groupLeaderFinder(processes),
    nodes: processes,
    stopped: () => running.stopping,
  });
  const gateway = openGateway({
    host,
    port,
    security,
    nodes: processes,
    leader: () => watch.leader,
  });
  const lab = serveLab(new ClusterLab(running, { partitioned: false }), {
    above: port + 1,
    nodes,
    page: parts.labPage,
    guarded,
    keepsData: plan.directory !== undefined,
  });
  try {
    await running.run(async () => {
      const leader = await watch.start();
      const group = await untilLed(running);
      if (leader === undefined || group === undefined) return;
      welcomeToAutoFailover(plan, running.nodes, { leader, group, lab: lab.url });
    });
  } finally {
    await lab.stop();
    await gateway.stop(true);
  }
}
