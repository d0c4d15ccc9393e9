/** A group under torture. */
import type { Random } from "#base/random.ts";
import type { Fixture } from "./group-round.ts";
import { Ledger } from "./ledger.ts";
import { type Member, Members, type MembersOptions } from "./members.ts";
import type { Tally } from "./tally.ts";
import { Tortured, type TorturedOptions } from "./tortured.ts";

/** The member whose disk can be filled. */
const SMALL_DISK_AT = 4;

export interface TorturedGroupOptions extends TorturedOptions, Omit<MembersOptions, "elsewhere"> {
  readonly random: Random;
  readonly tally: Tally;
}

export class TorturedGroup extends Tortured<Fixture> {
  readonly description: string;
  protected readonly fixture: Fixture;
  protected readonly all: readonly Member[];

  constructor(options: TorturedGroupOptions) {
    super(options);
    const { durable, random, tally, disk } = options;
    const elsewhere = new Map(disk === undefined ? [] : [[SMALL_DISK_AT, disk.directory]]);
    const env = { REPLICATION_TIMEOUT: "500ms", ...options.env };
    const members = new Members({ ...options, env, elsewhere });
    const member = members.all[SMALL_DISK_AT];
    const fillable = disk !== undefined && member !== undefined ? { member, disk } : undefined;
    this.description = `${members.all.length} nodes ${durable ? "on disk" : "in memory"}`;
    this.fixture = { members, fillable, ledger: new Ledger(), tally, random };
    this.all = members.all;
  }

  start(): Promise<void> {
    return this.fixture.members.begin();
  }

  protected async stop(): Promise<void> {
    const { members, tally } = this.fixture;
    await members.end();
    const { elections, deposed } = members.counts();
    tally.elections += elections;
    tally.deposed += deposed;
  }
}
