/**
 * Ends a run with an archive. The client goes on through mishaps that may lose archived writes,
 * and an operator restores random times and undoes random windows.
 */
import type { Random } from "#base/random.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { GroupService } from "#playground/simulation/group-service.ts";
import { chance, logUniform, pick } from "../draw.ts";
import { type LateStage, LateWriter } from "../world/late-writer.ts";
import type { Member } from "../world/member.ts";
import { callNode } from "../world/node-call.ts";
import type { World } from "../world/world.ts";
import type { ArchiveParts } from "./parts.ts";
import { checkRestores } from "./restores.ts";
import { runCommand } from "./runtime.ts";
import { undoRandomWindow } from "./undos.ts";

const NUDGE_EVERY_MS = 2_000;
const OPERATOR_MS = 60_000;

export class Ending {
  readonly #archives: ArchiveParts;
  readonly #world: World;
  readonly #stage: LateStage<Member>;
  readonly #random: Random;
  readonly #probe: LateWriter<Member>;

  constructor(archives: ArchiveParts, stage: LateStage<Member>) {
    this.#archives = archives;
    this.#world = archives.world;
    this.#stage = stage;
    this.#random = createStream(archives.world.parameters.seed, "archive ending");
    this.#probe = new LateWriter(stage, this.#random);
  }

  play(): void {
    const [archives, random] = [this.#archives, this.#random];
    this.#world.restoring = true;
    archives.workload.flushesAll = true;
    const mishaps = [this.#rollBack, this.#rollBack, this.#forceElection, this.#stepClock];
    const steps = [
      () => this.#work(),
      () => this.#undo(),
      () => this.#work(),
      () => this.#undo(),
      () => pick(random, mishaps).call(this),
      () => this.#work(),
      () => this.#undo(),
      () => archives.catchUp(),
      () => checkRestores(archives, random),
    ];
    for (const step of steps) if (this.#world.violation === undefined) step();
  }

  /** Lets the client write for a while, beside a writer that stalls. */
  #work(ms = logUniform(this.#random, 300, 2_000)): void {
    const { workload, streams } = this.#archives;
    if (this.#probe.write(1).length === 0) this.#world.broken("progress", "no write succeeded");
    streams.isDisturbed = true;
    workload.start();
    this.#world.clock.advanceNow(ms);
    workload.stop();
  }

  /** The client may go on meanwhile, the archive may lag, and the leader may crash. */
  #undo(): void {
    const [archives, world, random] = [this.#archives, this.#world, this.#random];
    if (archives.checks.marks.length === 0 || chance(random, 0.7)) archives.catchUp();
    if (chance(random, 0.5)) archives.workload.start();
    // The survivor of a forced election could not be elected again.
    const isWhole = this.#stage.sites.every(({ process }) => process !== undefined);
    const crashes = world.parameters.durable && isWhole && chance(random, 0.3);
    const cancelCrash = world.clock.after(logUniform(random, 50, 500), () => {
      const member = crashes && world.leader && world.machine(world.leader.slot);
      if (!member) return;
      member.kill("process");
      member.start();
    });
    const stopNudging = world.clock.every(NUDGE_EVERY_MS, () => {
      if (world.leader === undefined) this.#stage.nudge(random);
    });
    runCommand(world, () => undoRandomWindow(archives, random));
    cancelCrash();
    stopNudging();
    archives.workload.stop();
  }

  /** Puts back a snapshot of all disks. The group may then use the archive's position again. */
  #rollBack(): void {
    const { machines, parameters } = this.#world;
    if (!parameters.durable) return;
    this.#stage.converge();
    this.#archives.catchUp();
    const running = machines.filter(({ process }) => process !== undefined);
    const copies = new Map(running.map((member) => [member, member.disk?.copy()]));
    this.#loseWrites(() => {
      for (const member of running) member.kill("machine");
      for (const [member, copy] of copies) if (copy) member.restoreDisk(copy);
      for (const member of running) member.start();
    });
  }

  /** A voter that has missed archived writes is forced to go on alone. */
  #forceElection(): void {
    const { machines, parameters, leader } = this.#world;
    const others = this.#stage.sites.filter(({ slot }) => slot !== leader?.slot);
    const needed = leader?.node.group.quorum?.writes ?? 0;
    if (!parameters.durable || others.length <= needed) return;
    const survivor = pick(this.#random, others);
    this.#stage.converge();
    survivor.kill("process");
    this.#loseWrites(() => {
      for (const member of machines) member.kill("machine");
      this.#world.trace.log(`${survivor.id} is forced to go on alone`);
      survivor.start();
      this.#ask(survivor, (service) => service.promote({ force: true }));
      this.#ask(survivor, (service) => service.configure({ writeQuorum: 0 }, { force: true }));
    });
  }

  /** The writer has the marks of the writes that `lose` takes back, or only the lines of one. */
  #loseWrites(lose: () => void): void {
    const { streams, states, sums } = this.#archives;
    const fromMs = this.#world.trueMs;
    const hasMarks = chance(this.#random, 0.6);
    streams.pausesInChange = !hasMarks;
    this.#work(logUniform(this.#random, 50, 500));
    if (hasMarks) this.#archives.catchUp();
    [streams.isPaused, streams.pausesInChange] = [true, false];
    states.noteLoss(fromMs);
    lose();
    if (chance(this.#random, 0.8)) this.#work(1_000);
    streams.isPaused = false;
    sums.archivedLosses += 1;
  }

  /** Unlike those of the random faults, this step is so small that the clock soon catches up. */
  #stepClock(): void {
    const { leader } = this.#world;
    if (leader === undefined) return;
    const member = this.#world.machine(leader.slot);
    member.wallErrorMs +=
      Math.round(logUniform(this.#random, 10, 3_000)) * pick(this.#random, [1, -1]);
    member.wallErrorsMs.push(member.wallErrorMs);
    this.#world.trace.log(`${member.id}'s wall clock is off by ${member.wallErrorMs} ms`);
  }

  /** Repeats an operator's request until it succeeds. */
  #ask({ slot }: Member, act: (service: GroupService) => Promise<unknown>): void {
    const world = this.#world;
    let isDone = false;
    const attempt = () =>
      callNode(world, {
        slot,
        latency: 0,
        perform: ({ service }) => act(service),
        ended(end) {
          isDone = typeof end === "object" && "answer" in end;
          if (!isDone) world.clock.after(1_000, attempt);
        },
      });
    attempt();
    if (!world.runUntil(() => isDone, OPERATOR_MS)) {
      world.broken("progress", `node${slot} could not be forced to go on alone`);
    }
  }
}
