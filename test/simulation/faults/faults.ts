/** Injects the faults listed in names.ts, each at its own rate, and heals them all at the end. */
import type { Random } from "../../../src/base/random.ts";
import { stepWallClock, switchOff } from "../downtime/outage.ts";
import { between, chance, createStream, logUniform, pick, untilNextMs } from "../draw.ts";
import { Interruptions } from "../members/interruptions.ts";
import { MemberOperators } from "../members/member-operators.ts";
import { isKnownRollback } from "../rollback/known-rollback.ts";
import { type Route, routesBetween } from "../world/cuts.ts";
import type { Death, Member } from "../world/member.ts";
import type { World } from "../world/world.ts";
import { halves, narrowed, off, oneWay, pairs } from "./cut-patterns.ts";
import { FAULTS, type FaultName } from "./names.ts";
import { Operators } from "./operators.ts";
import { type ScenarioParts, Scenarios } from "./scenarios.ts";
import { TargetedFaults } from "./targeted.ts";
import { Victims } from "./victims.ts";

/** How often dead processes are restarted once the faults have healed. */
const REVIVE_EVERY_MS = 50;

export class Faults {
  /** The members that are not restarted although the faults have healed. */
  readonly keptDown = new Set<Member>();
  readonly memberOperators: MemberOperators;
  readonly #world: World;
  readonly #random: Random;
  readonly #victims: Victims;
  readonly #operators: Operators;
  readonly #scenarios: Scenarios;
  readonly #interruptions: Interruptions;
  /** Functions that end the faults that are still active. */
  readonly #ends = new Set<() => void>();
  readonly #actions: Record<FaultName, () => void>;
  #working = true;
  #count = 0;

  constructor(world: World) {
    this.#world = world;
    this.#random = createStream(world.parameters.seed, "misfortunes");
    this.#victims = new Victims(world, this.#random);
    this.#operators = new Operators(world, this.#random, this.#victims);
    const parts: ScenarioParts = {
      world,
      random: this.#random,
      victims: this.#victims,
      operators: this.#operators,
      die: (member, death) => this.#die(member, death),
      wipe: (member) => this.#wipe(member),
      cut: (routes, what, forMs) => this.#cut(routes, what, forMs),
      lasting: (forMs, end) => this.#lasting(forMs, end),
    };
    this.#scenarios = new Scenarios(parts);
    this.memberOperators = new MemberOperators(parts);
    this.#interruptions = new Interruptions(parts, this.memberOperators);
    this.#actions = this.#createActions();
  }

  /** The number of faults injected so far. */
  get count(): number {
    return this.#count;
  }

  start(): void {
    this.#world.network.noisy = true;
    for (const name of Object.keys(FAULTS) as FaultName[]) {
      if (this.#world.parameters.rates[name] > 0) {
        this.#later(name);
      }
    }
    if (this.#world.parameters.membership !== undefined) {
      this.#ends.add(this.memberOperators.start()).add(this.#interruptions.start());
    }
    const targeting = new TargetedFaults(this.#world, {
      victims: this.#victims,
      die: (member, death) => this.#die(member, death),
      wipe: (member) => this.#wipe(member),
      pause: (member) => this.#pause(member),
      cut: (routes, what) => this.#cut(routes, what),
    });
    this.#world.listeners.push((message, from, to) => {
      if (this.#working) {
        targeting.sent(message.type, from, to);
        this.#scenarios.sent(message.type, from, to);
      }
    });
  }

  /**
   * Ends all faults: restarts dead nodes, repairs disks and reconnects the network. Nodes that die
   * later are also restarted, until the returned function is called.
   */
  heal(): () => void {
    this.#working = false;
    const { trace, clock, network, members } = this.#world;
    trace.log("all faults heal");
    for (const end of [...this.#ends]) {
      end();
    }
    network.noisy = false;
    // This repeats because a process that was stopped while paused exits only after it resumes.
    const stopReviving = clock.every(REVIVE_EVERY_MS, () => {
      for (const member of members.filter(({ process }) => process === undefined)) {
        if (!this.keptDown.has(member)) member.start();
      }
    });
    network.breakLinks(() => true, 0);
    return stopReviving;
  }

  #later(name: FaultName): void {
    const { clock, parameters } = this.#world;
    clock.after(untilNextMs(this.#random, parameters.rates[name]), () => {
      if (this.#working) {
        this.#count += 1;
        this.#actions[name]();
        this.#later(name);
      }
    });
  }

  #createActions(): Record<FaultName, () => void> {
    const random = this.#random;
    const slots = this.#world.members.map(({ slot }) => slot);
    return {
      crash: () => this.#die(this.#victims.anyThatMayDie(), "process"),
      powerCut: () => this.#die(this.#victims.anyThatMayDie(), "machine"),
      restart: () => this.#restart(this.#victims.anyThatMayDie()),
      crashAtCommit: () => this.#crashAtCommit(this.#victims.anyThatMayDie()),
      diskLoss: () => this.#wipe(this.#victims.anyThatMayLoseData()),
      rollback: () => this.#rollBack(this.#victims.anyRunning()),
      diskFull: () => this.#fillDisk(this.#victims.anyRunning()),
      slowDisk: () => this.#slowDisk(this.#victims.anyRunning()),
      pause: () => this.#pause(this.#victims.anyRunning()),
      clockJump: () => this.#clockJump(this.#victims.anyRunning()),
      breakLinks: () => this.#breakLinks(),
      cutHalves: () => this.#cut(halves(random, slots), "network split in two"),
      cutPairs: () => this.#cut(pairs(random, slots), "cut between pairs"),
      cutOneWay: () => this.#cut(oneWay(random, slots), "one-way cuts"),
      cutRivals: () => this.#cutRivals(),
      cutOff: () => this.#cut(off(random, slots), "one node cut off"),
      promote: () => this.#operators.promoteOne(),
      promoteTwo: () => this.#operators.promoteTwo(),
      lostVote: () => this.#scenarios.loseVote(),
      isolateLeader: () => this.#scenarios.isolateLeader(),
      laggingFailover: () => this.#scenarios.laggingFailover(),
      slowLeader: () => this.#scenarios.slowLeader(),
      wrongAddress: () => this.#scenarios.wrongAddress(),
      changeQuorum: () => this.#operators.changeQuorum(),
      changeDelay: () => this.#operators.changeDelay(),
      dropLargeMessages: () => this.#narrow(narrowed(random, slots)),
      outage: () => {
        for (const member of switchOff(this.#world, random)) this.#startLater(member);
      },
      wrongWallClock: () => stepWallClock(this.#world, random),
      addMember: () => this.memberOperators.add({ readOnly: false }),
      addReadOnly: () => this.memberOperators.add({ readOnly: true }),
      removeMember: () => this.memberOperators.remove(),
      replaceMember: () => this.memberOperators.replace(),
      moveMember: () => this.memberOperators.move(),
    };
  }

  /** Calls `end` after `forMs`, or earlier if all faults heal. */
  #lasting(forMs: number, end: () => void): () => void {
    const once = () => {
      if (this.#ends.delete(once)) {
        end();
      }
    };
    this.#ends.add(once);
    this.#world.clock.after(forMs, once);
    return once;
  }

  #die(member: Member | undefined, death: Death): void {
    if (member !== undefined && this.#victims.mayDie(member)) {
      member.kill(death);
      this.#startLater(member);
    }
  }

  #wipe(member: Member | undefined): void {
    if (member === undefined || !this.#victims.mayLoseData(member)) {
      return;
    }
    member.kill(chance(this.#random, 0.5) ? "process" : "machine");
    if (member.disk !== undefined) {
      member.loseDisk();
    }
    this.#startLater(member);
  }

  #rollBack(member: Member | undefined): void {
    const copy = member?.disk?.copy();
    if (member === undefined || copy === undefined) {
      return;
    }
    this.#world.clock.after(logUniform(this.#random, 500, 4_000), () => {
      const isCovered = this.#working && this.#victims.mayLoseData(member);
      if (isCovered && isKnownRollback(this.#world, member, copy)) {
        member.kill("machine");
        member.restoreDisk(copy);
        this.#startLater(member);
      }
    });
  }

  /** A paused process cannot shut down gracefully, so it is killed. */
  #restart(member: Member | undefined): void {
    if (member?.process?.gate.running === true) {
      member.stopGracefully();
      this.#startLater(member);
    } else {
      this.#die(member, "process");
    }
  }

  /** The process survives if it does not commit in time. */
  #crashAtCommit(member: Member | undefined): void {
    const conditions = member?.disk?.conditions;
    if (member !== undefined && conditions !== undefined) {
      conditions.crash = pick(this.#random, ["before", "after"]);
      this.#world.trace.log(`node${member.slot} will crash ${conditions.crash} its next commit`);
      this.#startLater(member);
      this.#lasting(logUniform(this.#random, 10, 1_000), () => {
        conditions.crash = undefined;
      });
    }
  }

  /** Half of the nodes restart almost at once, so that they are admitted during other faults. */
  #startLater(member: Member): void {
    const random = this.#random;
    const downMs = chance(random, 0.5) ? logUniform(random, 1, 50) : logUniform(random, 50, 4_000);
    const { clock } = this.#world;
    clock.after(downMs, () => {
      if (this.#working && member.process === undefined) {
        member.start();
      }
    });
  }

  #fillDisk(member: Member | undefined): void {
    const conditions = member?.disk?.conditions;
    if (member !== undefined && conditions !== undefined) {
      conditions.full = true;
      this.#world.trace.log(`node${member.slot}'s disk is full`);
      this.#lasting(logUniform(this.#random, 10, 3_000), () => {
        conditions.full = false;
      });
    }
  }

  #slowDisk(member: Member | undefined): void {
    const conditions = member?.disk?.conditions;
    if (member !== undefined && conditions !== undefined) {
      conditions.syncMs = logUniform(this.#random, 1, 300);
      const syncText = `${conditions.syncMs.toFixed(0)} ms`;
      this.#world.trace.log(`node${member.slot}'s disk takes ${syncText} per commit`);
      this.#lasting(logUniform(this.#random, 50, 3_000), () => {
        conditions.syncMs = 0;
      });
    }
  }

  #pause(member: Member | undefined): void {
    const process = member?.process;
    if (process !== undefined) {
      process.gate.stop();
      this.#world.trace.log(`${process.name} is paused`);
      this.#lasting(logUniform(this.#random, 5, 5_000), () => {
        process.gate.resume();
        this.#world.trace.log(`${process.name} resumes`);
      });
    }
  }

  #clockJump(member: Member | undefined): void {
    const process = member?.process;
    if (process === undefined) {
      return;
    }
    if (chance(this.#random, 0.5)) {
      process.clock.jump(logUniform(this.#random, 1, 20_000));
    } else {
      process.clock.changeRate(logUniform(this.#random, 0.5, 2));
    }
    this.#world.trace.log(`${process.name}'s clock jumps or changes speed`);
  }

  #breakLinks(): void {
    const random = this.#random;
    const slot = between(random, 0, this.#world.members.length - 1);
    const share = chance(random, 0.5) ? 1 : 0.3;
    const lateMs = chance(random, 0.5) ? 0 : logUniform(random, 1, 6_000);
    this.#world.trace.log(`links of node${slot} break`);
    const picks = (one: number, other: number) =>
      (one === slot || other === slot) && chance(random, share);
    this.#world.network.breakLinks(picks, lateMs);
  }

  #narrow(routes: readonly Route[]): void {
    const bytesMax = logUniform(this.#random, 50, 2_000);
    const text = routes.map(({ from, to }) => `${from}→${to}`).join(" ");
    this.#world.trace.log(`messages over ${bytesMax.toFixed(0)} bytes are dropped: ${text}`);
    const heal = this.#world.network.narrow(routes, bytesMax);
    this.#lasting(logUniform(this.#random, 50, 8_000), () => {
      heal();
      this.#world.trace.log(`large messages pass again: ${text}`);
    });
  }

  /** Cuts leaders and candidates off from each other, but not from the followers. */
  #cutRivals(): void {
    const rivals = this.#world.processes.flatMap(({ slot, service }) =>
      service.status().role === "follower" ? [] : [slot],
    );
    this.#cut(routesBetween(rivals, rivals), "cut between leaders and candidates");
  }

  /** Cuts these routes. The returned function heals them early. */
  #cut(routes: readonly Route[], what: string, forMs = this.#cutMs()): () => void {
    if (routes.length === 0) {
      return () => {};
    }
    const text = routes.map(({ from, to }) => `${from}→${to}`).join(" ");
    this.#world.trace.log(`${what}: ${text}`);
    const heal = this.#world.network.cuts.cut(routes);
    return this.#lasting(forMs, () => {
      heal();
      this.#world.trace.log(`healed: ${text}`);
    });
  }

  #cutMs(): number {
    return logUniform(this.#random, 5, 5_000);
  }
}
