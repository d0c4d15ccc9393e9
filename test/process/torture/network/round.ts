/**
 * One round. While clients write and read, a network fault is injected and, if necessary, the
 * leader is replaced. Then the network is restored and the result is checked.
 */
import { type Random, randomBelow } from "../../../../src/base/random.ts";
import type { Operation } from "../../../../src/lab/linearizability/history.ts";
import { waitUntil } from "../../../support/wait-until.ts";
import { checkRound } from "../check-round.ts";
import { LeaderSearch } from "../leader-search.ts";
import type { Ledger } from "../ledger.ts";
import { Load, randomSleep } from "../load.ts";
import type { Member, Members } from "../members.ts";
import { Operator } from "../operator.ts";
import { Programs } from "../programs.ts";
import { cutBetween, lossAmong } from "./link-faults.ts";
import type { Disturbance, Loss, NetworkPlan } from "./plan.ts";
import { findInaccuracies } from "./report-checks.ts";
import type { NetworkTally } from "./tally.ts";
import type { Fault, VirtualNetwork } from "./virtual-network.ts";

const PROGRESS_MS_MAX = 20_000;
const RECOVERY_MS_MAX = 30_000;
/** How many times links break in a round with an intermittent fault. */
const BREAKS = 5;

export interface NetworkFixture {
  readonly members: Members;
  readonly network: VirtualNetwork;
  readonly ledger: Ledger;
  readonly tally: NetworkTally;
  readonly random: Random;
  /** The group uses automatic failover. Otherwise the operator promotes a node. */
  readonly autoFailover: boolean;
}

export class NetworkRound {
  readonly #fixture: NetworkFixture;
  readonly #plan: NetworkPlan;
  readonly #load: Load;
  readonly #programs: Programs;
  readonly #operator: Operator;
  readonly #violations: string[] = [];
  /** The node that must be leader at the end, if that is known. */
  #expected: Member | undefined;

  constructor(fixture: NetworkFixture, plan: NetworkPlan, label: string) {
    const { members, random, ledger, tally } = fixture;
    this.#fixture = fixture;
    this.#plan = plan;
    this.#operator = new Operator(members, random, tally);
    const route = new LeaderSearch(members.urls, random);
    this.#load = new Load({ label, route, random, ledger, tally });
    this.#programs = new Programs({ label, urls: members.urls, random, ledger, tally });
  }

  async run(): Promise<{ violations: readonly string[]; history: readonly Operation[] }> {
    const { members, network, ledger, tally } = this.#fixture;
    const violations = this.#violations;
    let leader: Member | undefined;
    try {
      await this.#load.progress(30, PROGRESS_MS_MAX);
      await this.#fail(await this.#leader());
      network.set([]);
      leader = await this.#recover();
      await this.#load.progress(30, PROGRESS_MS_MAX);
    } catch (error) {
      violations.push(`no progress: ${error instanceof Error ? error.message : String(error)}`);
    }
    const [history] = await Promise.all([this.#load.stop(), this.#programs.stop()]);
    violations.push(...this.#load.faults, ...members.logs.faults.splice(0));
    if (leader !== undefined) {
      const { keys } = this.#load;
      const expected = this.#expected;
      try {
        violations.push(...(await this.#programs.check()));
        violations.push(
          ...(await checkRound({ members, leader, expected, ledger, tally, history, keys })),
        );
      } catch (error) {
        violations.push(
          `could not check the result: ${error instanceof Error ? error.message : String(error)}`,
        );
      }
    }
    return { violations, history };
  }

  #leader(): Promise<Member> {
    return waitUntil(() => this.#fixture.members.leader(), {
      what: "a leader",
      timeoutMs: RECOVERY_MS_MAX,
    });
  }

  #fail(leader: Member): Promise<void> {
    const plan = this.#plan;
    this.#expected = leader;
    if (plan.isolated === undefined) return this.#disturb(leader, plan.disturbance);
    const followers = this.#shuffled(this.#fixture.members.all.filter((each) => each !== leader));
    const half = Math.floor(this.#fixture.members.all.length / 2);
    const aside = {
      "the leader": [leader],
      "half of the nodes": [leader, ...followers].slice(0, half),
      "a follower": followers.slice(0, 1),
    }[plan.isolated];
    return this.#part(leader, aside, plan.loss);
  }

  /** Splits the group, and waits until all nodes have noticed and a leader has a quorum. */
  async #part(leader: Member, aside: readonly Member[], loss: Loss): Promise<void> {
    const { members, network, random, tally } = this.#fixture;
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
    this.#violations.push(
      ...(await findInaccuracies({ members, network, leader, logged, commandsArrive })),
    );
    if (!mayStay && !early) await this.#replace(joined);
    await this.#load.progress(30, PROGRESS_MS_MAX);
  }

  /** Waits for a leader outside `unfit`, promoting one if there is no automatic failover. */
  async #replace(unfit: readonly Member[]): Promise<void> {
    if (this.#fixture.autoFailover) {
      this.#expected = undefined;
      await waitUntil(
        async () => {
          const leader = await this.#fixture.members.leader();
          return leader !== undefined && !unfit.includes(leader);
        },
        { what: "the group to elect another leader", timeoutMs: PROGRESS_MS_MAX },
      );
      return;
    }
    this.#expected = await waitUntil(() => this.#operator.promote(unfit), {
      what: "a node on the other side to become leader",
      timeoutMs: PROGRESS_MS_MAX,
    });
  }

  async #disturb(leader: Member, disturbance: Disturbance): Promise<void> {
    const { members, network, random, tally, autoFailover } = this.#fixture;
    tally.disturbances += 1;
    // A fault at a follower must not cause an election.
    if (autoFailover && !disturbance.startsWith("a follower")) this.#expected = undefined;
    const follower = this.#shuffled(members.all.filter((each) => each !== leader))[0] ?? leader;
    switch (disturbance) {
      case "connections are reset":
        return this.#repeat(
          () => network.reject(randomBelow(random, members.all.length)),
          () => network.acceptAll(),
        );
      case "packets are lost":
        network.set(lossAmong(numbersOf(members.all)));
        return this.#load.progress(30, PROGRESS_MS_MAX);
      case "a follower flaps":
      case "the leader flaps": {
        const flapping = disturbance === "the leader flaps" ? leader : follower;
        return this.#repeat(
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

  async #repeat(breakIt: () => void, restore: () => void): Promise<void> {
    for (let time = 0; time < BREAKS; time++) {
      breakIt();
      await randomSleep(this.#fixture.random, 800);
      restore();
      await randomSleep(this.#fixture.random, 800);
    }
  }

  /** Waits until all nodes are ready and returns the leader. */
  async #recover(): Promise<Member> {
    const { members } = this.#fixture;
    let last = "";
    return await waitUntil(
      async () => {
        const answers = await Promise.all(members.all.map((each) => each.ask("GET", "/ready")));
        const texts = await Promise.all(answers.map((answer) => answer.text()));
        last = texts.filter((_, index) => answers[index]?.ok !== true).join(", ");
        return answers.every(({ ok }) => ok) ? await members.leader() : undefined;
      },
      { what: "all nodes to be ready again", timeoutMs: RECOVERY_MS_MAX },
    ).catch((error: Error) => {
      throw new Error(`${error.message} (${last})`);
    });
  }

  #shuffled(members: readonly Member[]): readonly Member[] {
    const left = [...members];
    return members.map(() => {
      return left.splice(randomBelow(this.#fixture.random, left.length), 1)[0] as Member;
    });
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
