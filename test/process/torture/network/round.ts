/** A round in which a group gets a network fault and, if necessary, its leader is replaced. */

import { randomBelow } from "#base/random.ts";
import { shuffled } from "../../../simulation/draw.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { type Fixture, GroupRound } from "../group-round.ts";
import { randomSleep } from "../load.ts";
import type { Member, Members } from "../members.ts";
import type { Scenario } from "../tortured.ts";
import { cutBetween, flap, lossAmong } from "./link-faults.ts";
import { type Disturbance, describeNetworkPlan, type Loss, type NetworkPlan } from "./plan.ts";
import { findInaccuracies } from "./report-checks.ts";
import type { Fault, VirtualNetwork } from "./virtual-network.ts";

const PROGRESS_MS_MAX = 20_000;
const RECOVERY_MS_MAX = 30_000;

export interface NetworkSetup {
  readonly network: VirtualNetwork;
  /** The group uses automatic failover. Otherwise the operator promotes a node. */
  readonly autoFailover: boolean;
}

export function networkScenario(plan: NetworkPlan, setup: NetworkSetup): Scenario<Fixture> {
  return {
    description: describeNetworkPlan(plan),
    begin: (fixture, label) => new NetworkRound(fixture, { ...setup, plan, label }),
  };
}

class NetworkRound extends GroupRound {
  readonly #plan: NetworkPlan;
  readonly #network: VirtualNetwork;
  readonly #autoFailover: boolean;

  constructor(fixture: Fixture, options: NetworkSetup & { plan: NetworkPlan; label: string }) {
    super(fixture, { ...options, progressMsMax: PROGRESS_MS_MAX, recoveryMsMax: RECOVERY_MS_MAX });
    this.#plan = options.plan;
    this.#network = options.network;
    this.#autoFailover = options.autoFailover;
  }

  protected async inject(): Promise<void> {
    try {
      await this.#fail(await this.leader());
    } finally {
      this.#network.set([]);
    }
  }

  #fail(leader: Member): Promise<void> {
    const plan = this.#plan;
    this.expected = leader;
    if (plan.isolated === undefined) return this.#disturb(leader, plan.disturbance);
    const followers = this.#followersOf(leader);
    const half = Math.floor(this.fixture.members.all.length / 2);
    const aside = {
      "the leader": [leader],
      "half of the nodes": [leader, ...followers].slice(0, half),
      "a follower": followers.slice(0, 1),
    }[plan.isolated];
    return this.#part(leader, aside, plan.loss);
  }

  /** Splits the group, and waits until all nodes have noticed and a leader has a quorum. */
  async #part(leader: Member, aside: readonly Member[], loss: Loss): Promise<void> {
    const { members, random, tally } = this.fixture;
    const network = this.#network;
    tally.splits += 1;
    const logged = new Map(members.all.map((member) => [member, member.output.length]));
    network.set(faultsBetween(members, aside, loss));
    await randomSleep(random, 500);
    const joined = members.all.filter(({ number }) => network.areConnected(number, leader.number));
    const mayStay = joined.length > members.writeQuorum;
    // An operator may act before the nodes have noticed the split, or long after.
    const early = random.next() < 0.5;
    if (!mayStay && early) await this.#replace(joined);
    const commandsArrive = loss !== "large packets are dropped";
    this.violations.push(
      ...(await findInaccuracies({ members, network, leader, logged, commandsArrive })),
    );
    if (!mayStay && !early) await this.#replace(joined);
    await this.progress();
  }

  /** Waits for a leader outside `unfit`, promoting one if there is no automatic failover. */
  async #replace(unfit: readonly Member[]): Promise<void> {
    if (this.#autoFailover) {
      this.expected = undefined;
      await waitUntil(
        async () => {
          const leader = await this.fixture.members.leader();
          return leader !== undefined && !unfit.includes(leader);
        },
        { what: "the group to elect another leader", timeoutMs: PROGRESS_MS_MAX },
      );
      return;
    }
    this.expected = await waitUntil(() => this.operator.promote(unfit), {
      what: "a node on the other side to become leader",
      timeoutMs: PROGRESS_MS_MAX,
    });
  }

  async #disturb(leader: Member, disturbance: Disturbance): Promise<void> {
    const { members, random, tally } = this.fixture;
    const network = this.#network;
    tally.disturbances += 1;
    // A fault at a follower must not cause an election.
    if (this.#autoFailover && !disturbance.startsWith("a follower")) this.expected = undefined;
    const follower = this.#followersOf(leader)[0] ?? leader;
    switch (disturbance) {
      case "connections are reset":
        return flap(
          { random, breakMsMax: 800 },
          () => network.reject(randomBelow(random, members.all.length)),
          () => network.acceptAll(),
        );
      case "packets are lost":
        network.set(lossAmong(numbersOf(members.all)));
        return this.progress();
      case "a follower flaps":
      case "the leader flaps": {
        const flapping = disturbance === "the leader flaps" ? leader : follower;
        return flap(
          { random, breakMsMax: 800 },
          () => network.set(faultsBetween(members, [flapping], "all packets are dropped")),
          () => network.set([]),
        );
      }
      case "a follower gets another address":
        network.move(follower.number);
        return;
      case "the leader gets another address":
        network.move(leader.number);
        return;
    }
  }

  #followersOf(leader: Member): readonly Member[] {
    const { members, random } = this.fixture;
    return shuffled(random, members.all).filter((each) => each !== leader);
  }
}

/** Returns the link faults that isolate these nodes from the others. */
function faultsBetween(members: Members, aside: readonly Member[], loss: Loss): readonly Fault[] {
  const others = members.all.filter((each) => !aside.includes(each));
  return cutBetween(numbersOf(aside), numbersOf(others), loss);
}

function numbersOf(members: readonly Member[]): readonly number[] {
  return members.map(({ number }) => number);
}
