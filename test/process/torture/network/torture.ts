/** A whole run with only network faults, alternating between groups of three and five. */

import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { type Run, runRounds, type Verdict } from "../run.ts";
import { Tally } from "../tally.ts";
import { TorturedGroup } from "../tortured-group.ts";
import { drawNetworkPlans } from "./plan.ts";
import { networkScenario } from "./round.ts";
import { VirtualNetwork } from "./virtual-network.ts";

const ROUNDS_PER_GROUP = 6;
/** These groups tolerate the loss of one and two nodes, respectively. */
const GROUPS = [
  { nodes: 3, writeQuorum: 1 },
  { nodes: 5, writeQuorum: 2 },
] as const;

export function tortureNetwork(run: Run): Promise<Verdict> {
  const { seed, failoverTimeout } = run;
  const tally = new Tally();
  const network = new VirtualNetwork(Math.max(...GROUPS.map(({ nodes }) => nodes)));
  const draw = drawNetworkPlans(createSeededRandom(seed));
  const autoFailover = failoverTimeout !== undefined;
  return runRounds(run, {
    tally,
    roundsEach: ROUNDS_PER_GROUP,
    create({ number, directory, random }) {
      const { nodes, writeQuorum } = GROUPS[number % GROUPS.length] as (typeof GROUPS)[number];
      return new TorturedGroup({
        directory,
        random,
        tally,
        writeQuorum,
        durable: true,
        disk: undefined,
        places: network.places.slice(0, nodes),
        // Forwarded writes must live long enough to be retried at the next leader.
        env: autoFailover ? { FAILOVER_TIMEOUT: failoverTimeout, REPLICATION_TIMEOUT: "6s" } : {},
      });
    },
    draw: () => networkScenario(draw(), { network, autoFailover }),
  });
}
