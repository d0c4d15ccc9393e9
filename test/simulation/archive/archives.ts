/** The archive of a run: its writer, its client and its checks. See "Archives" in ../DESIGN.md. */
import type { LateStage } from "../world/late-writer.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";
import { CommittedStates } from "./committed-states.ts";
import { areSame, TTL_UNIT_MS } from "./contents.ts";
import { Ending } from "./ending.ts";
import { LeaderStreams } from "./leader-streams.ts";
import { MarkChecks } from "./mark-checks.ts";
import type { ArchiveParameters } from "./parameters.ts";
import type { ArchiveParts } from "./parts.ts";
import { simulateRuntime } from "./runtime.ts";
import { SimulatedWriter } from "./simulated-writer.ts";
import { NO_ARCHIVE } from "./sums.ts";
import { ArchiveWorkload, OWN_KEYS } from "./workload.ts";

/** The time limit for the archive to reach the group's state, once nothing disturbs it. */
const CAUGHT_UP_MS = 30_000;

export class Archives implements ArchiveParts, Disposable {
  readonly sums = { ...NO_ARCHIVE, archives: 1 };
  readonly world: World;
  readonly states: CommittedStates;
  readonly checks: MarkChecks;
  readonly streams: LeaderStreams;
  readonly undoStreams: LeaderStreams;
  readonly writer: SimulatedWriter;
  readonly workload: ArchiveWorkload;
  readonly #runtime: Disposable;

  /** Create it before any node starts. */
  constructor(world: World, parameters: ArchiveParameters) {
    // A wall clock may be wrong by years, so such a run checks only which keys have a TTL.
    const checksTtls = world.parameters.rates.wrongWallClock === 0;
    const ttlText = (ms: number) => (checksTtls ? `${Math.round(ms / TTL_UNIT_MS)}` : "any");
    this.world = world;
    this.states = new CommittedStates(world, ttlText);
    this.checks = new MarkChecks(world, this.states, this.sums);
    this.#runtime = simulateRuntime(world);
    this.streams = new LeaderStreams(world, parameters, "archive's writer");
    this.undoStreams = new LeaderStreams(world, parameters, "undo");
    this.writer = new SimulatedWriter(this, parameters);
    this.workload = new ArchiveWorkload(world, parameters);
    world.committedStates = this.states;
    world.collections.otherKeys = OWN_KEYS;
  }

  start(): void {
    this.streams.isDisturbed = true;
    this.undoStreams.isDisturbed = true;
    this.writer.start();
  }

  catchUp(): void {
    const { world, states, checks } = this;
    const earlier = checks.marks.at(-1);
    this.streams.isDisturbed = false;
    const isCurrent = () => {
      const [last, newest] = [checks.marks.at(-1), states.all.at(-1)];
      return (
        last !== earlier && !!last && !!newest && areSame(last.state.contents, newest.contents)
      );
    };
    if (world.pollUntil(isCurrent, CAUGHT_UP_MS)) return;
    world.broken("archive", `the archive did not reach the group's state in ${CAUGHT_UP_MS} ms`);
  }

  /** Call it after the final checks of all other clients, because it changes their keys. */
  playEnding(stage: LateStage<Member>): void {
    if (this.world.violation === undefined) new Ending(this, stage).play();
  }

  [Symbol.dispose](): void {
    this.checks[Symbol.dispose]();
    this.#runtime[Symbol.dispose]();
  }
}
