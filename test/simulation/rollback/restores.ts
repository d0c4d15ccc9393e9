/**
 * Ends some runs by restoring disks from copies, in groups and clusters alike. Unlike the other
 * faults this may lose acknowledged writes, so it comes after the final checks and has its own:
 * every acknowledged write is kept, or else reported and saved.
 */

import type { Random } from "#base/random.ts";
import type { Group } from "#core/replication/group/group.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import type { InspectedDisk } from "../world/inspected-disk.ts";
import { type Acknowledged, type LateStage, LateWriter } from "../world/late-writer.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";

/** The fraction of the runs with disks that end this way. */
const SHARE = 0.3;
/** Long enough for the leader to tell every follower what the members have confirmed. */
export const SPREAD_MS = 2_500;

export function restoreDisks<S extends NodeMachine>(stage: LateStage<S>): void {
  const random = createStream(stage.world.parameters.seed, "restores");
  const hasDisks = stage.sites.every(({ disk }) => disk !== undefined);
  if (hasDisks && stage.world.violation === undefined && chance(random, SHARE)) {
    new Restores(stage, random).play();
  }
}

class Restores<S extends NodeMachine> {
  readonly #stage: LateStage<S>;
  readonly #world: SimulatedWorld;
  readonly #random: Random;
  readonly #writer: LateWriter<S>;

  constructor(stage: LateStage<S>, random: Random) {
    this.#stage = stage;
    this.#world = stage.world;
    this.#random = random;
    this.#writer = new LateWriter(stage, random);
  }

  play(): void {
    this.#world.restoring = true;
    const early = this.#writer.write(2);
    this.#stage.converge();
    this.#wait(SPREAD_MS);
    const leader = this.#writer.leader();
    const quorum = leader && this.#groupOf(leader)?.quorum;
    if (leader === undefined || !quorum) return;
    if (quorum.elections === 0 || quorum.writes !== quorum.elections) return;
    const members = this.#stage.sites.filter((site) => this.#groupOf(site)?.empty === false);
    const others = members.filter((site) => site !== leader);
    pick(this.#random, [
      () => this.#restoreOne(members, early),
      () => this.#restoreUnseen(leader, others, quorum.writes),
      () => this.#restoreAll(members, early),
    ])();
  }

  /** The others know that it had confirmed more, even if all of them restart. */
  #restoreOne(members: readonly S[], early: readonly Acknowledged[]): void {
    const site = pick(this.#random, members);
    const { incarnation } = this.#groupOf(site)?.record ?? {};
    const copy = this.#copy(site);
    const writes = [
      ...this.#writer.write(between(this.#random, 0, 5)),
      ...this.#writer.delete(early),
    ];
    this.#stage.converge();
    this.#wait(SPREAD_MS);
    const restarted = this.#stage.sites.filter((one) => one === site || chance(this.#random, 0.5));
    for (const one of restarted) one.kill("process");
    site.restoreDisk(copy);
    for (const one of restarted) one.start();
    this.#recover();
    if (writes.length > 0 && this.#groupOf(site)?.record.incarnation === incarnation) {
      this.#world.broken("rollback", `node ${site.slot} was rolled back and still counts`);
    }
    this.#check(writes, false);
  }

  /** Only the leader knows, and the others elect a new one without it. */
  #restoreUnseen(leader: S, others: readonly S[], writeQuorum: number): void {
    const copy = this.#groupOf(leader)?.record.copy;
    const holders = others.slice(0, writeQuorum);
    for (const away of others.slice(writeQuorum)) away.kill("process");
    const early = this.#writer.write(between(this.#random, 0, 2));
    const copies = holders.map((site) => [site, this.#copy(site)] as const);
    const writes = [
      ...this.#writer.write(between(this.#random, 1, 20)),
      ...this.#writer.delete(early),
    ];
    this.#wait(logUniform(this.#random, 0.1, 1_000));
    const stillLeads = this.#writer.leader() === leader;
    for (const site of [leader, ...holders]) site.kill("process");
    const { commitWatermark: committed = 0, horizon = 0 } = leader.disk?.recordOf(0) ?? {};
    for (const [site, disk] of copies) site.restoreDisk(disk);
    for (const site of others) site.start();
    this.#writer.write(between(this.#random, 1, 30), 15_000);
    if (chance(this.#random, 0.3)) {
      const next = this.#writer.leader();
      next?.kill("process");
      next?.start();
      this.#writer.write(1, 15_000);
    }
    leader.start();
    this.#recover();
    // No node can tell a lost write from an uncommitted one unless it had stored the commit.
    const isKnown = writes.some(({ sequence }) => sequence <= committed);
    if (stillLeads && isKnown && this.#groupOf(leader)?.record.copy === copy) {
      const isPurged = ({ value, sequence }: Acknowledged) => !value && sequence <= horizon;
      const warnings = this.#groupOf(leader)?.possibleLoss.join() ?? "";
      const isReported = warnings.includes("tombstones were purged");
      this.#check(isReported ? writes.filter((write) => !isPurged(write)) : writes, true);
    }
  }

  /** The copies are taken one after another. The group must recover without being forced. */
  #restoreAll(members: readonly S[], early: readonly Acknowledged[]): void {
    const copies = members.map((site) => {
      this.#writer.write(between(this.#random, 0, 3));
      this.#wait(logUniform(this.#random, 1, 1_500));
      return [site, this.#copy(site)] as const;
    });
    for (const site of members) site.kill("process");
    for (const [site, disk] of copies) site.restoreDisk(disk);
    for (const site of members) site.start();
    this.#recover();
    this.#check(early, false);
  }

  #check(writes: readonly Acknowledged[], mayBeSaved: boolean): void {
    const { sites } = this.#stage;
    const leader = this.#writer.leader();
    const warnings = sites.flatMap((site) => this.#groupOf(site)?.possibleLoss ?? []).join();
    const files = sites.flatMap(({ disk }) => [...(disk?.files ?? [])]);
    const saved = files.flatMap(([name, text]) => (warnings.includes(name) ? text : [])).join("");
    for (const { key, value } of writes) {
      const isKept =
        leader !== undefined && this.#groupOf(leader)?.reads.read(key)?.value === value;
      const field = value === undefined ? '"deleted":true' : `"value":${value}`;
      const line = `{"key":"${key}",${field}}`;
      if (!isKept && !(mayBeSaved && saved.includes(line))) {
        this.#world.broken("saved", `the acknowledged write ${line} is neither kept nor saved`);
      }
    }
  }

  #recover(): void {
    if (this.#writer.write(1).length === 0) {
      this.#world.broken("progress", "no write succeeded after disks were restored");
    }
    this.#stage.converge();
  }

  #groupOf(site: S): Group | undefined {
    return this.#stage.running(site)?.group;
  }

  #copy({ slot, disk }: S): InspectedDisk {
    this.#world.trace.log(`the disk of node ${slot} is copied`);
    return (disk as InspectedDisk).copy();
  }

  #wait(ms: number): void {
    this.#world.clock.advanceNow(ms);
  }
}
