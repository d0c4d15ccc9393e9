/** A whole run with only network faults, on partitioned clusters. */
import { createSeededRandom } from "../../../../../src/base/random.ts";
import { VirtualNetwork } from "../../network/virtual-network.ts";
import type { TortureOptions } from "../../options.ts";
import type { TortureEvents, Verdict } from "../../torture.ts";
import { NODES, NODES_WITH_ETCD } from "../cluster-nodes.ts";
import type { Injection } from "../round.ts";
import { ClusterTally } from "../tally.ts";
import { tortureClusters } from "../torture.ts";
import { ClusterNetworkFaults } from "./faults.ts";
import { describeClusterNetworkPlan, drawClusterNetworkPlans } from "./plan.ts";

class ClusterNetworkTally extends ClusterTally {
  splits = 0;
  disturbances = 0;

  protected override describeFaults(): readonly string[] {
    return [
      `network splits: ${this.splits}; link disturbances: ${this.disturbances}; ` +
        `generations: ${this.generations}`,
    ];
  }
}

/** Runs until a round fails, all rounds are complete, or `stop` is aborted. */
export function tortureClusterNetwork(
  options: TortureOptions,
  events: TortureEvents,
  stop: AbortSignal,
): Promise<Verdict> {
  const tally = new ClusterNetworkTally();
  const network = new VirtualNetwork(options.etcd ? NODES_WITH_ETCD : NODES);
  const drawPlan = drawClusterNetworkPlans(createSeededRandom(options.seed), options.etcd);
  const draw = () => {
    const plan = drawPlan();
    const inject: Injection = (context) => {
      const faults = new ClusterNetworkFaults(context, network);
      if (typeof plan === "string") {
        tally.disturbances += 1;
        return faults.disturb(plan);
      }
      tally.splits += 1;
      return faults.cut(plan.cut, plan.loss);
    };
    return { description: describeClusterNetworkPlan(plan), harmless: false, faults: [inject] };
  };
  // Nodes drop a silent link after three seconds, and etcd grants no lease of under two.
  const places = network.places.map((place) => {
    return { ...place, env: { ...place.env, HEARTBEAT_TIMEOUT: "3s" } };
  });
  const equip = () => ({ disk: undefined, places });
  return tortureClusters(options, { events, stop, tally, draw, equip });
}
