/**
 * Random schedules. Uniform faults rarely expose election bugs, so they are biased: nodes whose
 * vote is in flight or counted lose their data, and leaders and candidates are cut off from each
 * other but not from the other members.
 */

import { type Random, randomBelow } from "../../../src/base/random.ts";
import { nextEpoch } from "../../../src/entries/epoch.ts";
import { isStable } from "../../../src/entries/quorum-entry.ts";
import { chance, pick } from "../../../src/simulation/draw.ts";
import { createSeededRandom } from "../../../src/simulation/seeded-random.ts";
import { Group } from "./group.ts";
import { Violation } from "./invariants.ts";
import type { LeaderState } from "./leader-state.ts";
import type { Member } from "./member.ts";

export interface RunOptions {
  readonly size: number;
  readonly writeQuorum: number;
  readonly seed: number;
  readonly steps: number;
  readonly trace?: (line: string) => void;
}

export interface Outcome {
  /** The violation, or undefined if all invariants held. */
  readonly violation: string | undefined;
  readonly acknowledged: number;
  readonly elections: number;
}

const KEYS = ["a", "b", "c"] as const;
/** The group counts as stuck if it has no leader after this many rounds. */
const HEAL_ROUNDS = 60;

/** One run: a period of faults, after which the group must recover and make progress. */
export function run(options: RunOptions): Outcome {
  const schedule = new Schedule(options);
  let violation: string | undefined;
  try {
    schedule.injectFaults(options.steps);
    schedule.heal();
  } catch (error) {
    if (!(error instanceof Violation)) {
      throw error;
    }
    violation = error.message;
  }
  const { acknowledged, elections } = schedule.group.invariants;
  return { violation, acknowledged, elections };
}

class Schedule {
  readonly group: Group;
  readonly #random: Random;
  readonly #size: number;
  /** The probability that a candidate skips ahead when it chooses an epoch. */
  readonly #leap: number;

  constructor({ size, writeQuorum, seed, trace }: RunOptions) {
    this.#random = createSeededRandom(Math.imul(seed + 1, 0x9e3779b1) ^ (size * 8 + writeQuorum));
    this.#random.next();
    this.#size = size;
    this.#leap = this.#random.next();
    const some = chance(this.#random, 0.3) ? randomBelow(this.#random, writeQuorum + 1) : 0;
    const absent = Math.min(some, size - 1 - writeQuorum);
    this.group = new Group({
      size,
      writeQuorum,
      absent: Array.from({ length: absent }, (_, index) => size - 1 - index),
      ...(trace === undefined ? {} : { trace }),
    });
  }

  injectFaults(steps: number): void {
    const draw = (low: number, high: number) => {
      return 10 ** (low + this.#random.next() * (high - low));
    };
    const actions: [weight: number, act: () => void][] = [
      [draw(-2, 0), () => this.#write()],
      [draw(-2, 0) * 0.2, () => this.#loseData()],
      [draw(-2, 0) * 0.2, () => this.#restart()],
      [draw(-2, 0) * 0.2, () => this.#campaign(this.#anyMember())],
      [draw(-2, 0), () => this.#reach()],
      [draw(-2, 0) * 0.2, () => this.#cut()],
      [draw(-2, 0) * 0.2, () => this.#retry()],
      [draw(-3, 0) * 0.2, () => this.#changeQuorum()],
      [draw(-3, 0) * 0.2, () => this.#targeting()],
      [draw(-0.3, 0.7), () => this.group.deliverAny(this.#random)],
      [draw(-2, 0), () => this.#deliverMany()],
    ];
    const sum = actions.reduce((total, [weight]) => total + weight, 0);
    for (let step = 0; step < steps; step++) {
      let left = this.#random.next() * sum;
      const chosen = actions.find(([weight]) => {
        left -= weight;
        return left < 0;
      });
      chosen?.[1]();
    }
  }

  /** Ends the faults. A leader must be elected, sync all members and acknowledge a write. */
  heal(): void {
    const { network } = this.group;
    network.heal();
    this.#deliverMany(400);
    for (let round = 0; round < HEAL_ROUNDS; round++) {
      network.clear();
      const candidate = pick(
        this.#random,
        this.group.members.filter(({ holding }) => !holding.blank),
      );
      this.#campaign(candidate);
      this.#deliverAll();
      this.#reachAll(candidate);
      if (candidate.leading !== undefined) {
        this.#progress(candidate, candidate.leading);
        return;
      }
    }
    throw new Violation("stuck: no member can become leader");
  }

  #reachAll(leader: Member): void {
    for (let round = 0; round < 4; round++) {
      for (const { slot } of this.group.members) {
        leader.reach(slot);
      }
      this.#deliverAll();
    }
  }

  #progress(leader: Member, leading: LeaderState): void {
    const { invariants, members } = this.group;
    const before = invariants.acknowledged;
    leader.write("z");
    this.#deliverAll();
    if (invariants.acknowledged === before) {
      throw new Violation("stuck: a write is not acknowledged although all faults have healed");
    }
    if (!isStable(leading.quorum)) {
      throw new Violation("stuck: the quorum change does not complete");
    }
    invariants.holds(Number.POSITIVE_INFINITY, leader.holding.items);
    const states = new Set(members.map(({ holding }) => stateText(holding.items)));
    if (states.size > 1) {
      throw new Violation(`the final states differ: ${[...states].join(" and ")}`);
    }
  }

  #anyMember(): Member {
    return pick(this.#random, this.group.members);
  }

  #leaders(): Member[] {
    return this.group.members.filter(({ leading }) => leading !== undefined);
  }

  #write(): void {
    const open = this.#leaders().filter(({ leading }) => leading?.isOpen);
    if (open.length > 0) {
      pick(this.#random, open).write(pick(this.#random, KEYS));
    }
  }

  /** A random member, preferably one whose vote is in flight or counted. */
  #victim(): Member {
    const { members, network } = this.group;
    const voters = network.envelopes.flatMap(({ from, message }) => {
      return message.type === "vote" ? [members[from]] : [];
    });
    const counted = members.flatMap(({ election }) => {
      return members.filter(({ slot }) => election?.votes.answerOf(slot) !== undefined);
    });
    const drawn = this.#random.next();
    const from = drawn < 0.5 ? voters : drawn < 0.75 ? counted : [];
    return (from.length > 0 ? pick(this.#random, from) : undefined) ?? this.#anyMember();
  }

  #loseData(): void {
    const member = this.#victim();
    if (this.group.mayLoseData(member)) {
      member.loseData();
      this.group.log(
        `${member.slot} loses its data; new incarnation ${member.holding.record.incarnation}`,
      );
    }
  }

  #restart(): void {
    const member = this.#victim();
    member.restart();
    this.group.log(`${member.slot} restarts`);
  }

  #campaign(member: Member): void {
    const { members } = this.group;
    let seen = member.holding.record.promised;
    if (chance(this.#random, 0.6)) {
      seen = Math.max(seen, ...members.map(({ holding }) => holding.record.promised));
    }
    if (chance(this.#random, this.#leap)) {
      seen += randomBelow(this.#random, 4 * this.#size);
    }
    const epoch = nextEpoch({
      seen,
      slot: member.slot,
      members: this.#size,
      // It may have led an epoch before it lost its data.
      random: this.#random.next(),
    });
    this.group.log(`${member.slot} campaigns for ${epoch}${member.holding.blank ? ", empty" : ""}`);
    member.campaign(epoch);
  }

  /**
   * A slow candidate: a member votes for it and loses its data. While the candidate is cut off, the
   * others admit that member again and continue.
   */
  #targeting(): void {
    const { members, network } = this.group;
    const asked = network.envelopes.find(({ from, message }) => {
      return message.type === "requestVote" && members[from]?.election?.epoch === message.epoch;
    });
    if (asked === undefined) {
      this.#campaign(this.#anyMember());
      return;
    }
    const [candidate, voter] = [members[asked.from], members[asked.to]];
    const envelope = network.takeLast((one) => one === asked);
    if (envelope === undefined || voter === undefined || !this.group.mayLoseData(voter)) {
      return;
    }
    this.group.log(`${candidate?.slot} is slow; ${voter.slot} votes for it and loses its data`);
    this.group.deliver(envelope);
    voter.loseData();
    network.cut((from, to) => from === asked.from || to === asked.from);
    for (let round = 0; round < 4; round++) {
      for (const leader of this.#leaders()) {
        leader.reach(voter.slot);
      }
      this.#deliverMany(2 * this.#size);
    }
    this.#write();
    this.#deliverMany(this.#size);
    const { slot } = this.#anyMember();
    network.cut((from, to) => {
      return (from === asked.from && to === slot) || (from === slot && to === asked.from);
    });
  }

  #retry(): void {
    const candidates = this.group.members.filter(({ election }) => election !== undefined);
    if (candidates.length > 0) {
      pick(this.#random, candidates).retry();
    }
  }

  #reach(): void {
    const leaders = this.#leaders();
    if (leaders.length > 0) {
      pick(this.#random, leaders).reach(this.#anyMember().slot);
    }
  }

  #changeQuorum(): void {
    const leaders = this.#leaders();
    const target = randomBelow(this.#random, this.#size);
    if (leaders.length > 0 && target >= Math.max(1, this.group.blankCount)) {
      const leader = pick(this.#random, leaders);
      this.group.log(`${leader.slot} changes the quorum to ${target}`);
      leader.changeQuorum(target);
    }
  }

  #cut(): void {
    const { network, members } = this.group;
    const how = this.#random.next();
    if (how < 0.4) {
      const side = members.map(() => chance(this.#random, 0.5));
      network.cut((from, to) => side[from] !== side[to]);
    } else if (how < 0.75) {
      const isRival = members.map(({ leading, election }) => {
        return leading !== undefined || election !== undefined;
      });
      network.cut((from, to) => isRival[from] === true && isRival[to] === true);
    } else if (how < 0.9) {
      const share = this.#random.next() * 0.7;
      network.cut(() => chance(this.#random, share));
    } else {
      network.heal();
    }
    this.group.log("the network cuts change");
  }

  #deliverMany(count = 10): void {
    for (let delivered = 0; delivered < count; delivered++) {
      this.group.deliverAny(this.#random);
    }
  }

  #deliverAll(): void {
    for (let delivered = 0; this.group.network.envelopes.length > 0; delivered++) {
      if (delivered > 100_000) {
        throw new Violation("stuck: the members never stop sending messages");
      }
      this.group.deliverAny(this.#random);
    }
  }
}

function stateText(items: Member["holding"]["items"]): string {
  return [...items.values()]
    .map(({ key, epoch, sequence }) => `${key}=${epoch}.${sequence}`)
    .sort()
    .join(" ");
}
