/** A whole run in which only the network is at fault: groups of three and of five, in turn. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSeededRandom } from "../../../../src/base/random.ts";
import { Ledger } from "../ledger.ts";
import { Members } from "../members.ts";
import type { TortureOptions } from "../options.ts";
import type { TortureEvents, Verdict } from "../torture.ts";
import { describeNetworkPlan, drawNetworkPlans, type NetworkPlan } from "./plan.ts";
import { NetworkRound, type NetworkScene } from "./round.ts";
import { NetworkTally } from "./tally.ts";
import { Wires } from "./wires.ts";

const ROUNDS_PER_GROUP = 6;
/** Each survives the loss of one node, or of two. */
const GROUPS = [
  { nodes: 3, writeQuorum: 1 },
  { nodes: 5, writeQuorum: 2 },
] as const;

/** Runs until a round goes wrong, all are over, or `stop` is aborted. */
export async function tortureNetwork(
  { rounds, seed, failoverTimeout }: TortureOptions,
  events: TortureEvents,
  stop: AbortSignal,
): Promise<Verdict> {
  const tally = new NetworkTally();
  const random = createSeededRandom(seed);
  const wires = new Wires(Math.max(...GROUPS.map(({ nodes }) => nodes)));
  const draw = drawNetworkPlans(random);
  const goesOn = () => tally.rounds < rounds && !stop.aborted;
  let story = "";
  for (let number = 0; goesOn(); number++) {
    const { nodes, writeQuorum } = GROUPS[number % GROUPS.length] as (typeof GROUPS)[number];
    const directory = mkdtempSync(join(tmpdir(), "kvnode-torture-"));
    const places = wires.places.slice(0, nodes);
    const heals = failoverTimeout !== undefined;
    const env = {
      REPLICATION_TIMEOUT: "500ms",
      ...(heals ? { FAILOVER_TIMEOUT: failoverTimeout } : {}),
    };
    const members = new Members({ directory, durable: true, places, writeQuorum, env });
    const group = new ConnectedGroup(
      { members, wires, tally, random, ledger: new Ledger(), heals },
      directory,
    );
    let wrong: readonly string[] = [];
    try {
      story = `the start of a group of ${nodes}`;
      await group.start();
      for (let left = ROUNDS_PER_GROUP; left > 0 && goesOn() && wrong.length === 0; left--) {
        const plan = draw();
        story = `${nodes} nodes: ${describeNetworkPlan(plan)}`;
        events.round(tally.rounds, story);
        wrong = await group.round(plan);
        if (wrong.length === 0) tally.rounds += 1;
      }
    } catch (error) {
      wrong = [error instanceof Error ? error.message : String(error)];
    }
    await group.end();
    // Ctrl-C at this run may have stopped the nodes, too.
    if (wrong.length > 0 && !stop.aborted) return { tally, wrong, story, kept: directory };
    rmSync(directory, { recursive: true, force: true });
  }
  return { tally, wrong: [], story: undefined, kept: undefined };
}

/** One group through many rounds. */
class ConnectedGroup {
  readonly #scene: NetworkScene;
  readonly #directory: string;
  #rounds = 0;

  constructor(scene: NetworkScene, directory: string) {
    this.#scene = scene;
    this.#directory = directory;
  }

  start(): Promise<void> {
    return this.#scene.members.begin();
  }

  async round(plan: NetworkPlan): Promise<readonly string[]> {
    this.#rounds += 1;
    const { wrong, history } = await new NetworkRound(
      this.#scene,
      plan,
      `round${this.#rounds}`,
    ).run();
    if (wrong.length > 0) {
      writeFileSync(join(this.#directory, "history.json"), JSON.stringify(history));
    }
    return wrong;
  }

  async end(): Promise<void> {
    const { members, wires, tally } = this.#scene;
    wires.set([]);
    await members.end();
    const { elections, deposed } = members.counts();
    tally.elections += elections;
    tally.deposed += deposed;
  }
}
