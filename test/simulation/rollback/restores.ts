/**
 * Ends some runs by restoring disks from copies, in groups and clusters alike. Unlike the other
 * faults this may lose acknowledged writes, so it comes after the final checks and has its own:
 * every acknowledged write is kept, or else reported and saved.
 */

import type { Random } from "#base/random.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import type { Group } from "#core/replication/group/group.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { ProcessGate } from "#playground/simulation/process-gate.ts";
import { deleteAt, putAt } from "../../support/in-process/writes.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import type { InspectedDisk } from "../world/inspected-disk.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";

/** The fraction of the runs with disks that end this way. */
const SHARE = 0.3;
/** Long enough for the leader to tell every follower what the members have confirmed. */
export const SPREAD_MS = 2_500;
const PROGRESS_MS = 60_000;
const NUDGE_EVERY_MS = 2_000;

/** A site's process, with its replica of group 0. */
export interface Running {
  readonly gate: ProcessGate;
  readonly service: Writes;
  readonly group: Group | undefined;
}

export interface RestoreStage<S extends NodeMachine> {
  readonly world: SimulatedWorld;
  readonly sites: readonly S[];
  running(site: S): Running | undefined;
  /** Returns a key of group 0 with this prefix. */
  keyOf(name: string): string;
  /** Does what an operator would do if there is no leader, short of forcing an election. */
  nudge(random: Random): void;
  /** Waits until all replicas are equal. */
  converge(): void;
}

interface Acknowledged {
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: string | undefined;
  readonly sequence: number;
}

export function restoreDisks<S extends NodeMachine>(stage: RestoreStage<S>): void {
  const random = createStream(stage.world.parameters.seed, "restores");
  const hasDisks = stage.sites.every(({ disk }) => disk !== undefined);
  if (hasDisks && stage.world.violation === undefined && chance(random, SHARE)) {
    new Restores(stage, random).play();
  }
}

class Restores<S extends NodeMachine> {
  readonly #stage: RestoreStage<S>;
  readonly #world: SimulatedWorld;
  readonly #random: Random;
  #keys = 0;

  constructor(stage: RestoreStage<S>, random: Random) {
    this.#stage = stage;
    this.#world = stage.world;
    this.#random = random;
  }

  play(): void {
    this.#world.restoring = true;
    const early = this.#write(2);
    this.#stage.converge();
    this.#wait(SPREAD_MS);
    const leader = this.#leader();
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
    const writes = [...this.#write(between(this.#random, 0, 5)), ...this.#delete(early)];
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
    const early = this.#write(between(this.#random, 0, 2));
    const copies = holders.map((site) => [site, this.#copy(site)] as const);
    const writes = [...this.#write(between(this.#random, 1, 20)), ...this.#delete(early)];
    this.#wait(logUniform(this.#random, 0.1, 1_000));
    const stillLeads = this.#leader() === leader;
    for (const site of [leader, ...holders]) site.kill("process");
    const { commitWatermark: committed = 0, horizon = 0 } = leader.disk?.recordOf(0) ?? {};
    for (const [site, disk] of copies) site.restoreDisk(disk);
    for (const site of others) site.start();
    this.#write(between(this.#random, 1, 30), 15_000);
    if (chance(this.#random, 0.3)) {
      const next = this.#leader();
      next?.kill("process");
      next?.start();
      this.#write(1, 15_000);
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
      this.#write(between(this.#random, 0, 3));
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
    const leader = this.#leader();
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
    if (this.#write(1).length === 0) {
      this.#world.broken("progress", "no write succeeded after disks were restored");
    }
    this.#stage.converge();
  }

  #write(count: number, timeoutMs = PROGRESS_MS): Acknowledged[] {
    const writes: Acknowledged[] = [];
    while (writes.length < count) {
      const value = String(this.#keys++);
      const write = this.#change(this.#stage.keyOf(`restored${value}`), value, timeoutMs);
      if (write === undefined) break;
      writes.push(write);
    }
    return writes;
  }

  #delete(writes: readonly Acknowledged[]): Acknowledged[] {
    return writes.flatMap(({ key }) => this.#change(key, undefined, PROGRESS_MS) ?? []);
  }

  /** Retries at the current leader until the change is acknowledged. */
  #change(key: string, value: string | undefined, timeoutMs: number): Acknowledged | undefined {
    const { clock } = this.#world;
    const endMs = clock.nowMs() + timeoutMs;
    let nudgeAtMs = clock.nowMs() + NUDGE_EVERY_MS;
    while (clock.nowMs() < endMs && this.#world.violation === undefined) {
      const leader = this.#leader();
      const running = leader && this.#stage.running(leader);
      const sequence = running && this.#attempt(running, key, value);
      if (sequence !== undefined) return { key, value, sequence };
      if (leader === undefined && clock.nowMs() >= nudgeAtMs) {
        nudgeAtMs = clock.nowMs() + NUDGE_EVERY_MS;
        this.#stage.nudge(this.#random);
      }
      this.#wait(200);
    }
    return undefined;
  }

  /** Returns the sequence number if the change is acknowledged. */
  #attempt({ gate, service }: Running, key: string, value: string | undefined): number | undefined {
    let [ended, sequence] = [false, undefined as number | undefined];
    const change = async () =>
      value === undefined ? deleteAt(service, key) : putAt(service, key, value);
    gate.run(() => {
      change().then(
        ({ entry }) => {
          [ended, sequence] = [true, entry?.sequence ?? Number.POSITIVE_INFINITY];
        },
        () => {
          ended = true;
        },
      );
    });
    this.#world.runUntil(() => ended, PROGRESS_MS);
    return sequence;
  }

  #leader(): S | undefined {
    const epochOf = (site: S) => this.#groupOf(site)?.leader?.epoch ?? 0;
    const leaders = this.#stage.sites.filter((site) => epochOf(site) > 0);
    return leaders.sort((one, other) => epochOf(other) - epochOf(one))[0];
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
