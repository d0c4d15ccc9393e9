/** A whole run with only network faults, on partitioned clusters. */

import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { VirtualNetwork } from "../../network/virtual-network.ts";
import type { Run, Verdict } from "../../run.ts";
import { NODES, NODES_WITH_ETCD } from "../cluster-nodes.ts";
import { clusterScenario, type Injection } from "../round.ts";
import { tortureClusters } from "../torture.ts";
import { ClusterNetworkFaults } from "./faults.ts";
import { describeClusterNetworkPlan, drawClusterNetworkPlans } from "./plan.ts";

export function tortureClusterNetwork(run: Run): Promise<Verdict> {
  const network = new VirtualNetwork(run.etcd ? NODES_WITH_ETCD : NODES);
  const drawPlan = drawClusterNetworkPlans(createSeededRandom(run.seed), run.etcd);
  const draw = () => {
    const plan = drawPlan();
    const inject: Injection = (context) => {
      const faults = new ClusterNetworkFaults(context, network);
      return typeof plan === "string" ? faults.disturb(plan) : faults.cut(plan.cut, plan.loss);
    };
    const description = describeClusterNetworkPlan(plan);
    return clusterScenario({ description, harmless: false, faults: [inject] });
  };
  // Nodes drop a silent link after three seconds, and etcd grants no lease of under two.
  const places = network.places.map((place) => {
    return { ...place, env: { ...place.env, HEARTBEAT_TIMEOUT: "3s" } };
  });
  return tortureClusters(run, { draw, equip: () => ({ disk: undefined, places }) });
}
