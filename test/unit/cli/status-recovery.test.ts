/**
 * Follows the advice of `kvnode status` on real nodes in virtual time, for every combination of
 * lost nodes. Each command must succeed, and the group must accept writes afterwards.
 */
import { expect, test } from "bun:test";
import type { Group, Member as Seen } from "../../../src/cli/group.ts";
import { recoveryAdvice } from "../../../src/cli/status/advice.ts";
import { votersOf } from "../../../src/cli/status/recovery.ts";
import { readinessFields, statusFields } from "../../../src/http/admin/status.ts";
import { KeptStorages } from "../../support/kept-storages.ts";
import { type Member, MemoryCluster } from "../../support/memory-cluster.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/temporary-directory.ts";
import { FULL_SUITE } from "../../support/tier.ts";
import { putAt } from "../../support/writes.ts";

type Fate = "up" | "down" | "emptied" | "disk failed";

interface Setup {
  readonly nodes: number;
  readonly writeQuorum: number;
  readonly durable: boolean;
  readonly automatic: boolean;
}

const newDirectory = temporaryDirectories(FAST_ROOT);
/** Long enough for every election and admission that can happen without help. */
const SETTLE_MS = 8_000;

class Scenario {
  readonly cluster: MemoryCluster;
  readonly members: readonly Member[];
  readonly #disks: KeptStorages | undefined;

  constructor({ nodes, writeQuorum, durable, automatic }: Setup) {
    this.#disks = durable ? new KeptStorages(newDirectory()) : undefined;
    this.cluster = new MemoryCluster({
      ...{ followers: nodes - 1, writeQuorum },
      ...(automatic && { failoverMs: 2_000 }),
      ...(this.#disks && { createStorage: this.#disks.create }),
    });
    this.members = [this.cluster.leader, ...this.cluster.followers];
  }

  /** The first fate is the leader's. */
  async suffer(fates: readonly Fate[]): Promise<void> {
    const having = (...some: Fate[]) =>
      this.members.filter((_, at) => some.includes(fates[at] ?? "up"));
    for (const { settings } of having("disk failed")) this.#disks?.fail(settings.nodeId);
    await this.cluster.outcome(
      Promise.try(() => this.cluster.write("before", "1")).catch(() => {}),
    );
    await this.cluster.clock.runUntil(() => false, 100);
    for (const member of having("down", "emptied")) member.stop();
    for (const member of having("emptied")) {
      this.#disks?.lose(member.settings.nodeId);
      member.start();
    }
    await this.settle();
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
        expect(await unforced.then(() => `needless: ${command}`).catch(() => "")).toBe("");
      }
      await this.#run(command);
      await this.settle();
    }
    // With a quorum of 0, a write would succeed even if an empty node were still shut out.
    if (lowers) expect(this.group.members.filter(isShutOut).map(({ url }) => url)).toEqual([]);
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
    this.#disks?.closeAll();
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

const SETUPS = (FULL_SUITE ? [2, 3, 4, 5] : [3])
  .flatMap((nodes) =>
    [...Array(nodes).keys()].flatMap((writeQuorum) =>
      [false, true].flatMap((durable) =>
        [false, true].map((automatic) => ({ nodes, writeQuorum, durable, automatic })),
      ),
    ),
  )
  .filter(({ nodes, writeQuorum, durable }) => {
    // Runs with files are ten times slower.
    return !durable || writeQuorum === Math.floor(nodes / 2) || (FULL_SUITE && nodes <= 3);
  });

test.each(SETUPS)("the advice restores writes: %j", async (setup) => {
  const fates: Fate[] = ["up", "down", "emptied"];
  if (setup.durable && setup.nodes <= 3) fates.push("disk failed");
  const failures: string[] = [];
  for (const ofLeader of fates) {
    for (const ofFollowers of combinations(fates, setup.nodes - 1)) {
      using scenario = new Scenario(setup);
      await scenario.cluster.start();
      await scenario.suffer([ofLeader, ...ofFollowers]);
      if (votersOf(scenario.group.members).length === 0) continue;
      await scenario.followAdvice().catch((error: Error) => {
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
