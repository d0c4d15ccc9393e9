/** A whole run with only network faults, alternating between groups of three and five. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSeededRandom } from "../../../../src/base/random.ts";
import { Ledger } from "../ledger.ts";
import { Members } from "../members.ts";
import type { TortureOptions } from "../options.ts";
import type { TortureEvents, Verdict } from "../torture.ts";
import { describeNetworkPlan, drawNetworkPlans, type NetworkPlan } from "./plan.ts";
import { type NetworkFixture, NetworkRound } from "./round.ts";
import { NetworkTally } from "./tally.ts";
import { VirtualNetwork } from "./virtual-network.ts";

const ROUNDS_PER_GROUP = 6;
/** These groups tolerate the loss of one and two nodes, respectively. */
const GROUPS = [
  { nodes: 3, writeQuorum: 1 },
  { nodes: 5, writeQuorum: 2 },
] as const;

/** Runs until a round fails, all rounds are complete, or `stop` is aborted. */
export async function tortureNetwork(
  { rounds, seed, failoverTimeout }: TortureOptions,
  events: TortureEvents,
  stop: AbortSignal,
): Promise<Verdict> {
  const tally = new NetworkTally();
  const random = createSeededRandom(seed);
  const network = new VirtualNetwork(Math.max(...GROUPS.map(({ nodes }) => nodes)));
  const draw = drawNetworkPlans(random);
  const shouldContinue = () => tally.rounds < rounds && !stop.aborted;
  let description = "";
  for (let number = 0; shouldContinue(); number++) {
    const { nodes, writeQuorum } = GROUPS[number % GROUPS.length] as (typeof GROUPS)[number];
    const directory = mkdtempSync(join(tmpdir(), "kvnode-torture-"));
    const places = network.places.slice(0, nodes);
    const autoFailover = failoverTimeout !== undefined;
    const env = {
      REPLICATION_TIMEOUT: "500ms",
      ...(autoFailover ? { FAILOVER_TIMEOUT: failoverTimeout } : {}),
    };
    const members = new Members({ directory, durable: true, places, writeQuorum, env });
    const group = new ConnectedGroup(
      { members, network, tally, random, ledger: new Ledger(), autoFailover },
      directory,
    );
    let violations: readonly string[] = [];
    try {
      description = `starting a group of ${nodes}`;
      await group.start();
      for (
        let left = ROUNDS_PER_GROUP;
        left > 0 && shouldContinue() && violations.length === 0;
        left--
      ) {
        const plan = draw();
        description = `${nodes} nodes: ${describeNetworkPlan(plan)}`;
        events.round(tally.rounds, description);
        violations = await group.round(plan);
        if (violations.length === 0) tally.rounds += 1;
      }
    } catch (error) {
      violations = [error instanceof Error ? error.message : String(error)];
    }
    await group.end();
    // Ctrl-C may have stopped the nodes too, which is not a violation.
    if (violations.length > 0 && !stop.aborted)
      return { tally, violations, description, kept: directory };
    rmSync(directory, { recursive: true, force: true });
  }
  return { tally, violations: [], description: undefined, kept: undefined };
}

/** Runs one group through many rounds. */
class ConnectedGroup {
  readonly #fixture: NetworkFixture;
  readonly #directory: string;
  #rounds = 0;

  constructor(fixture: NetworkFixture, directory: string) {
    this.#fixture = fixture;
    this.#directory = directory;
  }

  start(): Promise<void> {
    return this.#fixture.members.begin();
  }

  async round(plan: NetworkPlan): Promise<readonly string[]> {
    this.#rounds += 1;
    const { violations, history } = await new NetworkRound(
      this.#fixture,
      plan,
      `round${this.#rounds}`,
    ).run();
    if (violations.length > 0) {
      writeFileSync(join(this.#directory, "history.json"), JSON.stringify(history));
    }
    return violations;
  }

  async end(): Promise<void> {
    const { members, network, tally } = this.#fixture;
    network.set([]);
    await members.end();
    const { elections, deposed } = members.counts();
    tally.elections += elections;
    tally.deposed += deposed;
  }
}
