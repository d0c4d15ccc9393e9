/** Runs one group through many rounds and manages its directory. */
import { cpSync, existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Random, randomBelow } from "../../../src/base/random.ts";
import type { FillableDisk } from "./fillable-disk.ts";
import { Ledger } from "./ledger.ts";
import { Members } from "./members.ts";
import { describePlan, type RoundPlan } from "./plan.ts";
import { type Fixture, Round } from "./round.ts";
import type { Tally } from "./tally.ts";

/** The member whose disk can be filled. */
const SMALL_DISK_AT = 4;

export interface TorturedGroupOptions {
  /** An existing directory for all files of this group. */
  readonly directory: string;
  readonly durable: boolean;
  readonly random: Random;
  readonly tally: Tally;
  /** One node's fillable disk, if there is one. It is unmounted at the end. */
  readonly disk: FillableDisk | undefined;
}

export class TorturedGroup {
  readonly #directory: string;
  readonly #fixture: Fixture;
  #rounds = 0;

  constructor(options: TorturedGroupOptions) {
    const { directory, durable, random, tally, disk } = options;
    this.#directory = directory;
    const elsewhere = new Map(disk === undefined ? [] : [[SMALL_DISK_AT, disk.directory]]);
    const members = new Members({ directory, durable, env: drawSettings(random), elsewhere });
    const member = members.all[SMALL_DISK_AT];
    const fillable = disk !== undefined && member !== undefined ? { member, disk } : undefined;
    this.#fixture = { members, fillable, ledger: new Ledger(), tally, random };
  }

  start(): Promise<void> {
    return this.#fixture.members.begin();
  }

  /** Runs one round of this plan and returns the violations. */
  async round(plan: RoundPlan): Promise<readonly string[]> {
    this.#rounds += 1;
    const label = `round${this.#rounds}`;
    const { violations, history } = await new Round(this.#fixture, plan, label).run();
    if (violations.length > 0) {
      const description = [`round ${this.#rounds}: ${describePlan(plan)}`, ...violations].join(
        "\n",
      );
      writeFileSync(join(this.#directory, "wrong.txt"), `${description}\n`);
      writeFileSync(join(this.#directory, "history.json"), JSON.stringify(history));
    }
    return violations;
  }

  /** Stops all nodes. With `keep`, preserves the directory and the contents of every disk. */
  async end(keep: boolean): Promise<void> {
    const { members, fillable, tally } = this.#fixture;
    await members.end();
    const { elections, deposed } = members.counts();
    tally.elections += elections;
    tally.deposed += deposed;
    if (fillable !== undefined) {
      const { disk, member } = fillable;
      const kept = join(this.#directory, member.id);
      if (keep && existsSync(disk.directory)) cpSync(disk.directory, kept, { recursive: true });
      disk.unmount();
    }
    if (!keep) rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** Draws settings that exercise other paths: reordered entries and links that fall behind. */
function drawSettings(random: Random): Readonly<Record<string, string>> {
  const delays = [{}, { MIN_DELAY: "0.1ms", MAX_DELAY: "3ms" }];
  const queues = [{}, { LINK_QUEUE_BYTES: "64KiB" }];
  return {
    REPLICATION_TIMEOUT: "500ms",
    ...delays[randomBelow(random, delays.length)],
    ...queues[randomBelow(random, queues.length)],
  };
}
