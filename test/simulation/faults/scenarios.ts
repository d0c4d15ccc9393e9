/**
 * Sequences of faults that are harmful only in an order that random faults rarely produce. The
 * nodes and times are random, and the order is fixed. Like all faults, they stay within what the
 * guarantees cover.
 *
 * - *Lost vote*: a candidate that is cut off from the leader requests votes, and its requests reach
 *   one node at a time. The first voter is wiped or killed and restarts; the leader may admit it
 *   again and continue writing. Later voters also vote, without the leader's knowledge.
 * - *Isolated leader*: the leader and a few followers are cut off, and the rest elect a new leader.
 *   Meanwhile, the old leader restarts on its side of the cut.
 * - *Lagging failover*: a follower is cut off from the leader and misses writes. The leader then
 *   dies, so the follower may be the first to campaign.
 * - *Slow leader*: the leader's disk is slow for long enough that it may hand over.
 * - *Wrong address*: one node's hostname resolves to another node, which may be unreachable under
 *   its own name, as when an IP address is reused. Before this is fixed, the leader may lose other
 *   followers, so that writes have to wait.
 */

import type { Random } from "#base/random.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import { between, chance, logUniform, pick, shuffled } from "../draw.ts";
import type { Member } from "../world/member.ts";
import { NOWHERE } from "../world/names.ts";
import type { World } from "../world/world.ts";
import type { GroupVictims } from "./group-victims.ts";
import type { FaultInjector } from "./injector.ts";
import type { Operators } from "./operators.ts";

export interface ScenarioParts {
  readonly world: World;
  readonly random: Random;
  readonly victims: GroupVictims;
  readonly operators: Operators;
  readonly injector: FaultInjector<Member>;
}

/** The state of a lost-vote scenario in progress. */
interface LostVote {
  readonly candidate: number;
  readonly leader: number;
  /** The routes from the candidate that are still cut, with the functions that heal them. */
  readonly shut: Map<number, () => void>;
  readonly untilMs: number;
  asked: boolean;
  voteLost: boolean;
}

export class Scenarios {
  readonly #parts: ScenarioParts;
  #lostVote: LostVote | undefined;

  constructor(parts: ScenarioParts) {
    this.#parts = parts;
  }

  loseVote(): void {
    const { world, random, operators, injector } = this.#parts;
    const leader = this.#leader();
    const others = world.processes.filter(
      ({ slot, gate, service }) => slot !== leader && gate.running && !service.status().blank,
    );
    if (leader === undefined || others.length === 0) {
      return;
    }
    const process = pick(random, others);
    const forMs = logUniform(random, 500, 5_000);
    injector.cut(
      routesBetween([process.slot], [leader]),
      "candidate cut off from the leader",
      forMs,
    );
    this.#lostVote = {
      candidate: process.slot,
      leader,
      shut: new Map(),
      asked: false,
      voteLost: false,
      untilMs: world.clock.nowMs() + forMs,
    };
    operators.promote(process);
  }

  isolateLeader(): void {
    const { world, random, operators, victims, injector } = this.#parts;
    const leader = this.#leader();
    if (leader === undefined) {
      return;
    }
    const slots = world.machines.map(({ slot }) => slot);
    const few = between(random, 0, Math.max(0, world.parameters.writeQuorum - 1));
    const companions = shuffled(
      random,
      slots.filter((slot) => slot !== leader),
    ).slice(0, few);
    const isolated = [leader, ...companions];
    const rest = slots.filter((slot) => !isolated.includes(slot));
    const forMs = logUniform(random, 2_000, 6_000);
    injector.cut(routesBetween(isolated, rest), "leader isolated", forMs);
    const successors = world.processes.filter(({ slot }) => rest.includes(slot));
    if (successors.length > 0) {
      operators.promote(pick(random, successors));
    }
    world.clock.after(forMs * random.next() * 0.7, () => {
      const member = world.machine(leader);
      // No node may be killed after the faults have healed.
      const lasts = rest.some((other) => world.network.cuts.isCut(leader, other));
      if (lasts && injector.working && world.violation === undefined && victims.mayDie(member)) {
        injector.die(member, "process");
      }
    });
  }

  laggingFailover(): void {
    const { world, random, victims, injector } = this.#parts;
    const leader = this.#leader();
    if (leader === undefined || world.machines.length === 1) {
      return;
    }
    const others = world.machines.filter(({ slot }) => slot !== leader);
    const { slot: laggard } = pick(random, others);
    const forMs = logUniform(random, 1_000, 6_000);
    injector.cut(routesBetween([laggard], [leader]), "follower left behind", forMs);
    world.clock.after(forMs * 0.9, () => {
      const member = world.machine(leader);
      // No node may be killed after the faults have healed.
      const lasts = world.network.cuts.isCut(leader, laggard);
      if (lasts && injector.working && world.violation === undefined && victims.mayDie(member)) {
        injector.die(member, "process");
      }
    });
  }

  slowLeader(): void {
    const { world, random, injector } = this.#parts;
    const leader = this.#leader();
    const conditions = leader === undefined ? undefined : world.machine(leader).disk?.conditions;
    if (conditions !== undefined) {
      conditions.syncMs = logUniform(random, 100, 1_000);
      world.trace.log(`the leader's disk takes ${conditions.syncMs.toFixed(0)} ms per commit`);
      injector.lasting(logUniform(random, 4_000, 8_000), () => {
        conditions.syncMs = 0;
      });
    }
  }

  wrongAddress(): void {
    const { world, random, injector } = this.#parts;
    const { network, trace } = world;
    const spared = chance(random, 0.8) ? this.#leader() : undefined;
    const slots = world.machines.map(({ slot }) => slot).filter((slot) => slot !== spared);
    const [missed, found, ...others] = shuffled(random, slots).map((slot) => world.machine(slot));
    if (missed === undefined || found === undefined) {
      return;
    }
    // An empty node that is not a member would rightly be admitted in place of the missed one.
    const isGuarded = world.parameters.membership !== undefined;
    if (isGuarded && found.empty) {
      return;
    }
    const aliased = isGuarded ? [missed, found].filter(({ empty }) => !empty) : [];
    for (const member of aliased) member.aliases += 1;
    const redial = () => {
      const pair = [missed.slot, found.slot];
      network.breakLinks((from, to) => pair.includes(from) || pair.includes(to), 0);
    };
    const corrects = [network.names.misroute(missed.address, found.address)];
    if (chance(random, 0.7)) {
      const elsewhere =
        chance(random, 0.3) && !(isGuarded && missed.empty) ? missed.address : NOWHERE;
      corrects.push(network.names.misroute(found.address, elsewhere));
    }
    trace.log(`the hostname of node${missed.slot} resolves to node${found.slot}`);
    if (chance(random, 0.7)) {
      injector.die(missed, "machine");
    }
    redial();
    const forMs = logUniform(random, 200, 5_000);
    let wrong = true;
    if (spared !== undefined && chance(random, 0.7)) {
      // Leave one node too few for a write, unless a node is counted twice.
      const cutOff = others.slice(Math.max(0, world.parameters.writeQuorum - 2));
      const routes = cutOff.flatMap(({ slot }) => routesBetween([spared], [slot]));
      world.clock.after(forMs * random.next(), () => {
        if (wrong) {
          injector.cut(routes, "leader left one follower short", forMs);
        }
      });
    }
    injector.lasting(forMs, () => {
      wrong = false;
      for (const member of aliased) member.aliases -= 1;
      for (const correct of corrects) {
        correct();
      }
      trace.log(
        `the hostnames of node${missed.slot} and node${found.slot} resolve correctly again`,
      );
      redial();
    });
  }

  /** Called when a message of this type is sent. */
  sent(type: string, from: number, to: number): void {
    const lostVote = this.#lostVote;
    if (lostVote === undefined) {
      return;
    }
    if (this.#parts.world.clock.nowMs() > lostVote.untilMs) {
      this.#lostVote = undefined;
    } else if (type === "requestVote" && from === lostVote.candidate && !lostVote.asked) {
      lostVote.asked = true;
      this.#delayVoteRequests(lostVote, to);
    } else if (type === "vote" && to === lostVote.candidate) {
      this.#parts.world.clock.endOfTurn(() => this.#promised(lostVote, from));
    }
  }

  /** Lets the vote request reach only `first` for now, and the others one by one later. */
  #delayVoteRequests(lostVote: LostVote, first: number): void {
    const { world, random, injector } = this.#parts;
    const { candidate, leader, shut, untilMs } = lostVote;
    const leftMs = untilMs - world.clock.nowMs();
    const later = world.machines
      .map(({ slot }) => slot)
      .filter((slot) => slot !== candidate && slot !== leader && slot !== first);
    let atMs = logUniform(random, 20, 1_500);
    for (const slot of shuffled(random, later)) {
      const open = injector.cut([{ from: candidate, to: slot }], "vote request delayed", leftMs);
      shut.set(slot, open);
      world.clock.after(atMs, open);
      atMs += logUniform(random, 20, 1_500);
    }
  }

  /** Wipes or kills the first voter. Later voters keep their votes but lose the leader. */
  #promised(lostVote: LostVote, voter: number): void {
    const { world, random, injector } = this.#parts;
    const member = world.machine(voter);
    if (!lostVote.voteLost) {
      lostVote.voteLost = true;
      if (chance(random, 0.5)) {
        injector.wipe(member);
      } else {
        injector.die(member, "process");
      }
    } else {
      const leftMs = Math.max(1, lostVote.untilMs - world.clock.nowMs());
      injector.cut(
        routesBetween([voter], [lostVote.leader]),
        "voter cut off from the leader",
        leftMs,
      );
    }
  }

  #leader(): number | undefined {
    const leaders = this.#parts.world.processes.filter(
      ({ service }) => service.status().role === "leader",
    );
    return leaders.length === 0 ? undefined : pick(this.#parts.random, leaders).slot;
  }
}
