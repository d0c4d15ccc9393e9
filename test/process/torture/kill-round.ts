/** A round in which a node of a group is killed, and an additional fault is injected. */

import { randomBelow } from "#base/random.ts";
import { pick, shuffled } from "../../simulation/draw.ts";
import { watchBlockFiles } from "../../support/checks/block-file-watch.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { writeBallast, writeManyEntries } from "./ballast.ts";
import { type Fixture, GroupRound } from "./group-round.ts";
import { randomSleep } from "./load.ts";
import { MemberChange } from "./member-change.ts";
import { type Member, WRITE_QUORUM } from "./members.ts";
import { describePlan, type FollowerEnd, type LeaderEnd, type RoundPlan } from "./plan.ts";
import type { Scenario } from "./tortured.ts";

const RECOVERY_MS_MAX = 20_000;
const PROGRESS_MS_MAX = 10_000;
/** In memory mode, how long to wait before promoting a node after the leader lost its data. */
const LEADERLESS_MS_MAX = 3_000;
const DEATHS_IN_CATCH_UP = 3;
const NOTICE_MS_MAX = 1_500;

export function killScenario(plan: RoundPlan): Scenario<Fixture> {
  return {
    description: describePlan(plan),
    begin: (fixture, label) => new KillRound(fixture, plan, label),
  };
}

class KillRound extends GroupRound {
  readonly #plan: RoundPlan;
  readonly #label: string;
  /** The member that is removed and added again in this round, if any. */
  #changing: Member | undefined;
  /** Reverts the additional fault. */
  #undo: () => Promise<void> | void = () => {};

  constructor(fixture: Fixture, plan: RoundPlan, label: string) {
    super(fixture, { label, progressMsMax: PROGRESS_MS_MAX, recoveryMsMax: RECOVERY_MS_MAX });
    this.#plan = plan;
    this.#label = label;
  }

  protected async inject(): Promise<void> {
    await this.#extraFault(await this.leader());
    if (this.#changing === undefined) await randomSleep(this.fixture.random, 150);
    await this.#kill(await this.leader());
    await this.#undo();
  }

  /** Restarts all nodes, and restores the write quorum. */
  protected override recover(): Promise<void> {
    const { members } = this.fixture;
    const startedAtMs = performance.now();
    return super.recover(async () => {
      members.start();
      const leader = await members.leader();
      if (leader === undefined) {
        const late = performance.now() - startedAtMs > LEADERLESS_MS_MAX;
        if (late && !members.durable) this.expected ??= await this.operator.promote();
        throw new Error("there is no leader");
      }
      if (!(await this.operator.setQuorum(leader, WRITE_QUORUM))) {
        throw new Error(`${leader.id} is leader, but the write quorum is not ${WRITE_QUORUM}`);
      }
    });
  }

  #followers(leader: Member): Member[] {
    return this.fixture.members.awake.filter((member) => member !== leader);
  }

  /** The node whose disk is full in this round. */
  get #full(): Member | undefined {
    return this.#plan.extraFault === "a disk is full" ? this.fixture.fillable?.member : undefined;
  }

  #anyOf(members: readonly Member[]): Member {
    return pick(this.fixture.random, members);
  }

  async #extraFault(leader: Member): Promise<void> {
    const { members, fillable, random, tally } = this.fixture;
    this.expected = leader;
    switch (this.#plan.extraFault) {
      case "nothing":
        return;
      case "a follower is paused": {
        const stopped = this.#anyOf(this.#followers(leader));
        stopped.pause();
        this.#undo = () => stopped.resume();
        return;
      }
      case "the leader is paused and replaced":
        await this.#replaceStopped(leader);
        return;
      case "the quorum changes": {
        // In memory mode, the quorum must cover the number of nodes that can be lost at once.
        const least = members.durable ? 1 : 2;
        const change = this.operator.setQuorum(leader, least + randomBelow(random, 6 - least));
        this.#undo = async () => {
          if (await change) tally.quorumChanges += 1;
        };
        return;
      }
      case "a member is being removed":
      case "a member is being added":
        await this.#changeMembers(leader);
        return;
      case "all nodes restart cleanly":
        await this.#restartAll(leader);
        return;
      case "a disk is full":
        if (fillable === undefined) return;
        members.logs.mayExit = fillable.member.id;
        fillable.disk.fill();
        tally.fullDisks += 1;
        this.#undo = () => fillable.disk.free();
        if (await reportsStorageFailure(fillable.member)) tally.noticedFullDisks += 1;
        return;
    }
  }

  async #restartAll(leader: Member): Promise<void> {
    const { members, ledger, tally } = this.fixture;
    await writeBallast(leader, ledger, `${this.#label}-image`);
    await Promise.all(members.all.map((member) => member.stop()));
    await this.recover();
    for (const member of members.all) {
      if (await member.usedImage(RECOVERY_MS_MAX)) tally.imageStarts += 1;
    }
    await this.progress();
  }

  /** Starts a change that the kill interrupts. The group is back to six members afterwards. */
  async #changeMembers(leader: Member): Promise<void> {
    const { members, random, tally } = this.fixture;
    const adds = this.#plan.extraFault === "a member is being added";
    // That plan needs one leader throughout.
    const mayLead = this.#plan.end !== "crashes again during catch-up";
    const member = mayLead && random.next() < 0.5 ? leader : this.#anyOf(this.#followers(leader));
    const change = new MemberChange(members, member, this.operator);
    this.#changing = member;
    if (adds) await change.remove();
    await change.request();
    this.#undo = async () => {
      if (!adds) await change.remove();
      await change.add();
      this.expected = undefined;
      tally.replacedMembers += 1;
    };
    await randomSleep(random, 30);
  }

  /** Pauses the leader, promotes another node, and waits for the old leader to step down. */
  async #replaceStopped(leader: Member): Promise<void> {
    leader.pause();
    const promoted = await this.operator.promote([leader]);
    // Clients move to the new leader. The old one finds queued requests when it resumes.
    if (promoted !== undefined) await this.progress(20);
    await randomSleep(this.fixture.random, 600);
    leader.resume();
    this.expected = promoted;
    if (promoted === undefined) return;
    await waitUntil(
      async () => {
        const status = await leader.status();
        return status?.role === "follower" && status.leader === promoted.url;
      },
      {
        what: `the former leader ${leader.id} to follow ${promoted.id}`,
        timeoutMs: PROGRESS_MS_MAX,
      },
    );
  }

  async #kill(leader: Member): Promise<void> {
    const { tally } = this.fixture;
    if (this.#plan.victim === "leader") {
      tally.leaderKills += 1;
      await this.#killLeader(leader, this.#plan.end);
    } else {
      tally.followerKills += 1;
      await this.#killFollower(leader, this.#plan.end);
    }
  }

  async #killLeader(leader: Member, end: LeaderEnd): Promise<void> {
    const { members, random, tally } = this.fixture;
    // A node with neither stored data nor ROLE=leader restarts as a follower.
    this.expected = members.durable || leader.number === 0 ? leader : undefined;
    switch (end) {
      case "returns":
        await leader.kill();
        await randomSleep(random, 400);
        leader.start();
        return;
      case "is replaced":
        await leader.kill();
        await this.#replace(leader);
        await randomSleep(random, 400);
        leader.start();
        return;
      case "races a promotion":
        await leader.kill();
        leader.start();
        await randomSleep(random, 1_500);
        await this.#replace(leader);
        this.expected = undefined;
        return;
      case "crashes with a follower": {
        const other = this.#anyOf(this.#followers(leader));
        await Promise.all([leader.kill(), other.kill()]);
        tally.followerKills += 1;
        await randomSleep(random, 400);
        members.start();
        return;
      }
      case "crashes with all followers":
        await Promise.all(members.all.map((member) => member.kill()));
        tally.followerKills += members.all.length - 1;
        for (const member of shuffled(random, members.all)) {
          member.start();
          await randomSleep(random, 80);
        }
        return;
      case "loses its disk":
        await leader.kill();
        // The node with ROLE=leader becomes leader using the other replicas. Any other node
        // follows.
        if (leader.number !== 0 || random.next() < 0.5) {
          if ((await this.#replace(leader)) === undefined) return;
        }
        leader.loseDisk();
        leader.start();
        return;
    }
  }

  async #killFollower(leader: Member, end: FollowerEnd): Promise<void> {
    const { members, random, tally } = this.fixture;
    // A node cannot catch up with a full disk, or while it is not a member.
    const unfit = end === "crashes again during catch-up" ? [this.#full, this.#changing] : [];
    const victim = this.#anyOf(this.#followers(leader).filter((each) => !unfit.includes(each)));
    switch (end) {
      case "returns":
        await victim.kill();
        await randomSleep(random, 400);
        victim.start();
        return;
      case "crashes again during catch-up":
        await victim.kill();
        await this.#dieInCatchUp(leader, victim);
        victim.start();
        return;
      case "crashes with another follower": {
        const other = this.#anyOf(this.#followers(leader).filter((each) => each !== victim));
        await Promise.all([victim.kill(), other.kill()]);
        tally.followerKills += 1;
        await randomSleep(random, 400);
        members.start();
        return;
      }
      case "loses its disk":
        return this.#refill(leader, victim);
      case "misses a promotion":
        await victim.kill();
        await this.#replace(leader);
        victim.start();
        return;
    }
  }

  /** Promotes another node. */
  async #replace(leader: Member): Promise<Member | undefined> {
    const promoted = await this.operator.promote([leader, this.#full]);
    this.expected = promoted ?? this.expected;
    return promoted;
  }

  async #refill(leader: Member, victim: Member): Promise<void> {
    const { random, tally } = this.fixture;
    await writeManyEntries(leader);
    await victim.kill();
    victim.loseDisk();
    await randomSleep(random, 400);
    // Another fault may keep it from catching up.
    if (this.#plan.extraFault !== "nothing") return victim.start();
    using files = watchBlockFiles(victim.directory as string);
    await this.recover();
    if (files.appeared) tally.bulkTransfers += 1;
  }

  async #dieInCatchUp(leader: Member, victim: Member): Promise<void> {
    const { ledger, tally, random } = this.fixture;
    await writeBallast(leader, ledger, this.#label);
    for (let death = 0; death < DEATHS_IN_CATCH_UP; death++) {
      victim.start();
      await waitUntil(async () => (await leader.follower(victim.url))?.connected, {
        what: `${victim.id} to connect to its leader`,
        timeoutMs: PROGRESS_MS_MAX,
        intervalMs: 1,
      });
      await randomSleep(random, 20);
      const synced = (await leader.follower(victim.url))?.synced;
      await victim.kill();
      tally.followerKills += 1;
      if (synced !== false) return;
      tally.deathsInCatchUp += 1;
    }
  }
}

/** Whether /ready soon reports the full disk. It may not, if the commit log still has room. */
async function reportsStorageFailure(member: Member): Promise<boolean> {
  const asked = async () =>
    (await (await member.ask("GET", "/ready")).text()).includes('"storage_failed"');
  const options = { what: "the full disk to be detected", timeoutMs: NOTICE_MS_MAX };
  return await waitUntil(asked, options).catch(() => false);
}
