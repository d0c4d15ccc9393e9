/** `kvnode cluster --auto-failover` as it runs: six nodes, one address for all, and the watch. */

import { ClusterLab } from "../faults/cluster-lab.ts";
import { type LabPage, serveLab } from "../faults/serve-lab.ts";
import { secureCluster } from "./cluster-security.ts";
import { openDoor } from "./door.ts";
import { FailoverWatch } from "./failover-watch.ts";
import { groupScout } from "./group-scout.ts";
import type { HealingPlan } from "./plan-healing.ts";
import { RunningCluster } from "./running-cluster.ts";
import { welcomeToHealing } from "./welcome.ts";

export interface HealingParts {
  readonly labPage: LabPage;
  readonly readyTimeoutMs: number;
  readonly verbose: boolean;
}

/** Resolves when every node has been stopped as asked. */
export async function runHealing(plan: HealingPlan, parts: HealingParts): Promise<void> {
  const { nodes, host, port } = plan;
  const security = secureCluster(plan.settings.security);
  const { guarded } = security;
  const running = new RunningCluster({ nodes, awaited: nodes, breakable: !guarded, ...parts });
  const processes = () => running.nodes;
  const watch = new FailoverWatch({
    scout: groupScout(processes),
    nodes: processes,
    stopped: () => running.stopping,
  });
  const door = openDoor({ host, port, security, nodes: processes, leader: () => watch.leader });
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
      if (leader !== undefined) welcomeToHealing(plan, running.nodes, { leader, lab: lab.url });
    });
  } finally {
    await lab.stop();
    await door.stop(true);
  }
}
