/** A whole run, which takes one group after another through several rounds each. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSeededRandom } from "../../../src/base/random.ts";
import type { Counts } from "./counts.ts";
import { FillableDisk } from "./fillable-disk.ts";
import type { TortureOptions } from "./options.ts";
import { describePlan, drawPlans, type RoundPlan } from "./plan.ts";
import { Tally } from "./tally.ts";
import { TorturedGroup } from "./tortured-group.ts";

/** Even, so that half of a group's rounds kill the leader. */
const ROUNDS_PER_GROUP_MAX = 20;
/** The minimum number of groups, given enough rounds. Every fourth group is in memory mode. */
const GROUPS_MIN = 4;
/** The distance between the seeds of consecutive groups. */
const SEED_STEP = 1_000_003;

export interface TortureEvents {
  /** Called when a round starts. `done` is the number of completed rounds. */
  round(done: number, description: string): void;
  /** Called when this machine does not support a fault. */
  skipped(what: string): void;
}

export interface Verdict {
  readonly tally: Counts;
  /** The violations of the round that ended the run; empty if there were none. */
  readonly violations: readonly string[];
  /** The description of that round, and the directory with its files. */
  readonly description: string | undefined;
  readonly kept: string | undefined;
}

/** Runs until a round fails, all rounds are complete, or `stop` is aborted. */
export function torture(
  options: TortureOptions,
  events: TortureEvents,
  stop: AbortSignal,
): Promise<Verdict> {
  return new Torture(options, events, stop).run();
}

class Torture {
  readonly #options: TortureOptions;
  readonly #events: TortureEvents;
  readonly #stop: AbortSignal;
  readonly #tally = new Tally();
  readonly #draws = new Map<string, () => RoundPlan>();
  #fillable = true;
  #description = "";

  constructor(options: TortureOptions, events: TortureEvents, stop: AbortSignal) {
    this.#options = options;
    this.#events = events;
    this.#stop = stop;
  }

  async run(): Promise<Verdict> {
    const tally = this.#tally;
    for (let number = 0; this.#shouldContinue; number++) {
      const directory = mkdtempSync(join(tmpdir(), "kvnode-torture-"));
      const violations = await this.#group(number, directory);
      // Ctrl-C may have stopped the nodes too, which is not a violation.
      if (violations.length > 0 && !this.#stop.aborted)
        return { tally, violations, description: this.#description, kept: directory };
    }
    return { tally, violations: [], description: undefined, kept: undefined };
  }

  get #shouldContinue(): boolean {
    return this.#tally.rounds < this.#options.rounds && !this.#stop.aborted;
  }

  /** Returns the violations. If there are none, the directory is removed. */
  async #group(number: number, directory: string): Promise<readonly string[]> {
    const { mode, rounds, seed } = this.#options;
    const inMemory = mode === "memory" || (mode === "both" && number % GROUPS_MIN === 3);
    const durable = !inMemory;
    const disk = durable ? this.#mount() : undefined;
    const random = createSeededRandom((seed + (number + 1) * SEED_STEP) | 0);
    const group = new TorturedGroup({ directory, durable, random, tally: this.#tally, disk });
    const draw = this.#drawFor(durable);
    const half = Math.ceil(rounds / GROUPS_MIN / 2);
    this.#description = "starting a group";
    let violations: readonly string[] = [];
    try {
      await group.start();
      for (let left = Math.min(ROUNDS_PER_GROUP_MAX, half * 2); left > 0; left--) {
        if (!this.#shouldContinue) break;
        const plan = draw();
        this.#description = `${durable ? "disk" : "memory"}: ${describePlan(plan)}`;
        this.#events.round(this.#tally.rounds, this.#description);
        violations = await group.round(plan);
        if (violations.length > 0) break;
        this.#tally.rounds += 1;
      }
    } catch (error) {
      violations = [error instanceof Error ? error.message : String(error)];
    } finally {
      await group.end(violations.length > 0 && !this.#stop.aborted);
    }
    return violations;
  }

  #mount(): FillableDisk | undefined {
    if (!this.#fillable) return undefined;
    const disk = FillableDisk.mount();
    if (typeof disk !== "string") return disk;
    this.#fillable = false;
    this.#events.skipped(`full disks: cannot mount a small file system (${disk})`);
    return undefined;
  }

  /** Groups of the same mode share a deck, so that each fault occurs before any is repeated. */
  #drawFor(durable: boolean): () => RoundPlan {
    const kind = durable ? "disk" : "memory";
    const known = this.#draws.get(kind);
    if (known !== undefined) return known;
    const random = createSeededRandom(this.#options.seed + (durable ? 0 : 1));
    const draw = drawPlans(random, { durable, fillable: durable && this.#fillable });
    this.#draws.set(kind, draw);
    return draw;
  }
}
