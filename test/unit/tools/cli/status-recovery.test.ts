/**
 * Follows the advice of `kvnode status` on real nodes in virtual time, for every combination of
 * lost nodes. Each command must succeed, and the group must accept writes afterwards.
 */
import { expect, test } from "bun:test";
import type { Group, Member as Seen } from "#server/diagnosis/group.ts";
import { recoveryAdvice } from "#server/diagnosis/group-advice.ts";
import { rolledBackOf, votersOf } from "#server/diagnosis/recovery.ts";
import { readinessFields, statusFields } from "#server/http/admin/status.ts";
import { InspectedDisk } from "../../../simulation/world/inspected-disk.ts";
import { type Member, MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { VirtualDisks } from "../../../support/in-process/virtual-disks.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { FULL_SUITE } from "../../../support/runner/tier.ts";

type Fate = "up" | "down" | "emptied" | "disk failed" | "rolled back";

interface Setup {
  readonly nodes: number;
  readonly writeQuorum: number;
  readonly durable: boolean;
  readonly automatic: boolean;
}

/** Long enough for every election and admission that can happen without help. */
const SETTLE_MS = 8_000;

class Scenario {
  readonly cluster: MemoryCluster;
  readonly members: readonly Member[];
  readonly #disks = new VirtualDisks();

  constructor({ nodes, writeQuorum, durable, automatic }: Setup) {
    this.cluster = new MemoryCluster({
      followers: nodes - 1,
      writeQuorum,
      ...(automatic && { failoverMs: 2_000 }),
      ...(durable && { createStorage: this.#disks.createStorage }),
      createFile: this.#disks.createFile,
    });
    this.members = [this.cluster.leader, ...this.cluster.followers];
  }

  /** The first fate is the leader's. */
  async suffer(fates: readonly Fate[]): Promise<void> {
    const having = (...some: Fate[]) =>
      this.members.filter((_, at) => some.includes(fates[at] ?? "up"));
    const diskOf = ({ settings }: Member) => this.#disks.of(settings.nodeId);
    const replacements = new Map([
      ...having("rolled back").map((member) => [member, diskOf(member).copy()] as const),
      ...having("emptied").map((member) => [member, new InspectedDisk()] as const),
    ]);
    await this.#tryToWrite();
    for (const member of having("disk failed")) diskOf(member).conditions.full = true;
    await this.#tryToWrite();
    for (const member of [...having("down"), ...replacements.keys()]) member.stop();
    for (const [member, disk] of replacements) {
      this.#disks.set(member.settings.nodeId, disk);
      member.start();
    }
    await this.settle();
  }

  async #tryToWrite(): Promise<void> {
    await this.cluster.outcome(Promise.try(() => this.cluster.write("a", "1")).catch(() => {}));
    await this.cluster.clock.runUntil(() => false, 1_000);
  }

  async settle(): Promise<void> {
    await this.cluster.clock.runUntil(() => false, SETTLE_MS);
  }

  /** The group as `kvnode status` finds it. */
  get group(): Group {
    const members = this.members.map((member) => {
      const { address } = member.settings;
      const service = member.running ? member.service : undefined;
      const status = service && {
        ...statusFields(service.status(), address),
        ...readinessFields(service.readiness()),
      };
      return { address, url: address, status } as Seen;
    });
    const leader = members.find(({ status }) => status?.role === "leader");
    return { members, leader, reportedLeader: null };
  }

  async followAdvice(): Promise<void> {
    const commands = recoveryAdvice(this.group, {})?.commands ?? [];
    const lowers = commands.some((command) => command.startsWith("kvnode quorum"));
    for (const command of commands) {
      if (command.includes("--force")) {
        const unforced = this.#run(command.replace(/ --force.*/, ""));
        if (
          await unforced.then(
            () => true,
            () => false,
          )
        )
          throw new Error(`needless: ${command}`);
      }
      await this.#run(command);
      await this.settle();
    }
    // With a quorum of 0, a write would succeed even if an empty node were still shut out.
    if (lowers && this.group.members.some(isShutOut)) throw new Error("a node is still empty");
    const leader = this.#serviceAt(this.group.leader?.address);
    await this.cluster.outcome(putAt(leader, "after", "1"));
  }

  async #run(command: string): Promise<void> {
    const service = this.#serviceAt(/--node (\S+)/.exec(command)?.[1]);
    const force = command.includes("--force");
    const [, quorum] = /^kvnode quorum (\d+)/.exec(command) ?? [];
    await this.cluster.outcome<unknown>(
      quorum === undefined
        ? service.promote({ force })
        : service.configure({ writeQuorum: Number(quorum) }, { force }),
    );
  }

  #serviceAt(address: string | undefined) {
    const member = this.members.find(({ settings }) => settings.address === address);
    if (member === undefined) throw new Error("there is no leader");
    return member.service;
  }

  [Symbol.dispose](): void {
    for (const member of this.members) if (member.running) member.stop();
  }
}

function isShutOut({ status }: Seen): boolean {
  return status?.blank === true;
}

/** Every way to give fates to this many interchangeable followers. */
function combinations(fates: readonly Fate[], followers: number): Fate[][] {
  if (followers === 0) return [[]];
  return fates.flatMap((fate, at) =>
    combinations(fates.slice(at), followers - 1).map((rest) => [fate, ...rest]),
  );
}

const SETUPS = (FULL_SUITE ? [2, 3, 5] : [3])
  .flatMap((nodes) =>
    [...Array(nodes).keys()].flatMap((writeQuorum) =>
      [false, true].flatMap((durable) =>
        [false, true].map((automatic) => ({ nodes, writeQuorum, durable, automatic })),
      ),
    ),
  )
  .filter(({ nodes, writeQuorum, durable }) => {
    // Disks multiply the combinations, so most sizes have them only at the default quorum.
    return !durable || writeQuorum === Math.floor(nodes / 2) || (FULL_SUITE && nodes <= 3);
  });

test.each(SETUPS)("the advice restores writes: %j", async (setup) => {
  const fates: Fate[] = ["up", "down", "emptied"];
  if (setup.durable && setup.nodes <= 3) fates.push("disk failed", "rolled back");
  const failures: string[] = [];
  for (const ofLeader of fates) {
    for (const ofFollowers of combinations(fates, setup.nodes - 1)) {
      using scenario = new Scenario(setup);
      await scenario.cluster.start();
      await scenario.suffer([ofLeader, ...ofFollowers]);
      const { members } = scenario.group;
      if (votersOf(members).length + rolledBackOf(members).length === 0) continue;
      const known = rolledBackOf(members).length;
      const followed = scenario.followAdvice().catch(async (error: Error) => {
        // Without FAILOVER_TIMEOUT, the election may be the first contact that reveals a rollback.
        if (rolledBackOf(scenario.group.members).length <= known) throw error;
        await scenario.followAdvice();
      });
      await followed.catch((error: Error) => {
        failures.push(`leader ${ofLeader}, followers ${ofFollowers}: ${error.message}`);
      });
    }
  }
  expect(failures).toEqual([]);
});

test("the advice allows for a quorum change that is still pending", async () => {
  using scenario = new Scenario({ nodes: 3, writeQuorum: 1, durable: true, automatic: false });
  const { cluster } = scenario;
  await cluster.start();
  cluster.follower(1).stop();
  await cluster.outcome(cluster.leader.service.configure({ writeQuorum: 2 }));
  await scenario.suffer(["down"]);
  expect(recoveryAdvice(scenario.group, {})?.commands[0]).toEndWith("--force-unclean");
  await scenario.followAdvice();
});
