/** Connections to the leader's real stream of changes. They stall, and break within a write. */
import type { Random } from "#base/random.ts";
import { type ChangesHead, isMarkLine, type Mark } from "#core/contracts/api/changes.ts";
import type { ChangeLines } from "#core/contracts/requests/watch.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { changeLines } from "#server/http/kv/backup-lines.ts";
import type { LeaderStream } from "#tools/cli/archive/leader-changes.ts";
import { between, chance, logUniform, pick, untilNextMs } from "../draw.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";
import type { ArchiveParameters } from "./parameters.ts";
import { request } from "./runtime.ts";

const RETRY_MS = 200;

/** Where the lines of a stream come from. */
export interface Origin {
  readonly machine: Member;
  /** A true time. */
  readonly openedAtMs: number;
}

export class LeaderStreams {
  isDisturbed = false;
  /** While this is set, no stream is open. */
  isPaused = false;
  /** Makes the next change pause the streams, after its lines and before its mark. */
  pausesInChange = false;
  readonly #world: World;
  readonly #parameters: ArchiveParameters;
  readonly #name: string;
  readonly #random: Random;
  #stallAtMs = 0;
  #breakAtMs = 0;

  constructor(world: World, parameters: ArchiveParameters, name: string) {
    this.#world = world;
    this.#parameters = parameters;
    this.#name = name;
    this.#random = createStream(world.parameters.seed, name);
    this.#stallAtMs = this.#nextMs(parameters.stallsPerSecond);
    this.#breakAtMs = this.#nextMs(parameters.breaksPerSecond);
  }

  /** Waits for a leader. Like a load balancer, it may reach one that has been replaced. */
  async open(after: Mark | undefined): Promise<LeaderStream & Origin> {
    const world = this.#world;
    const options = { after, linesOf: changeLines, shrink: this.#parameters.shrink };
    for (; ; await Bun.sleep(RETRY_MS)) {
      const leaders = world.processes.filter(({ node }) => node.group.leader !== undefined);
      if (leaders.length === 0 || this.isPaused) continue;
      const process = pick(this.#random, leaders);
      const origin = { machine: world.machine(process.slot), openedAtMs: world.trueMs };
      world.trace.log(`the ${this.#name} follows ${process.name} after ${JSON.stringify(after)}`);
      const stream = await this.#ask(process, () => process.service.streamChanges(options));
      const [head, ...first] = (stream && (await this.#next(process, stream))) ?? [];
      if (stream === undefined || head === undefined) continue;
      const { group } = JSON.parse(head) as ChangesHead;
      return { ...origin, group, lines: this.#portions(process, stream, first) };
    }
  }

  async *#portions(process: SimulatedProcess, stream: ChangeLines, first: string[]) {
    const [{ clock, trace }, random] = [this.#world, this.#random];
    const { stallsPerSecond, breaksPerSecond } = this.#parameters;
    const isDue = (atMs: number) => this.isDisturbed && clock.nowMs() >= atMs;
    let awayMs = 0;
    try {
      let lines: string[] | undefined = first;
      for (; lines !== undefined; lines = await this.#next(process, stream)) {
        const change = this.pausesInChange ? lines.findIndex((line) => !isMarkLine(line)) : -1;
        if (change >= 0) {
          [this.isPaused, this.pausesInChange] = [true, false];
          const mark = lines.findIndex((line, at) => at > change && isMarkLine(line));
          yield mark < 0 ? lines : lines.slice(0, mark);
          break;
        }
        if (isDue(this.#breakAtMs) && (lines.length > 1 || chance(random, 0.3))) {
          yield lines.slice(0, between(random, 0, lines.length));
          trace.log(`the ${this.#name} loses its connection`);
          awayMs = logUniform(random, 1, 3_000);
          this.#breakAtMs = awayMs + this.#nextMs(breaksPerSecond);
          break;
        }
        yield lines;
        if (!isDue(this.#stallAtMs)) continue;
        trace.log(`the ${this.#name} stalls`);
        await Bun.sleep(logUniform(random, 50, 3_000));
        this.#stallAtMs = this.#nextMs(stallsPerSecond);
      }
    } finally {
      process.gate.run(() => stream.close());
    }
    await Bun.sleep(awayMs);
  }

  /** Resolves with undefined if the stream has ended, or has been silent for too long. */
  async #next(process: SimulatedProcess, stream: ChangeLines): Promise<string[] | undefined> {
    const text = await this.#ask(process, () => stream.next());
    if (text !== undefined && !this.isPaused) return text.split("\n").filter((it) => it !== "");
    process.gate.run(() => stream.close());
    return undefined;
  }

  async #ask<Answer>(process: SimulatedProcess, perform: () => Promise<Answer>) {
    const end = await request(this.#world, process, this.#random, perform);
    return typeof end === "object" && "answer" in end ? end.answer : undefined;
  }

  #nextMs(perSecond: number): number {
    return this.#world.clock.nowMs() + untilNextMs(this.#random, perSecond);
  }
}
