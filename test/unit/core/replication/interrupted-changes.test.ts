/** A change of members meets a failure, a move or another change. */
import { describe, expect, test } from "bun:test";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import type { Member } from "../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { FULL_SUITE } from "../../../support/runner/tier.ts";
import { Changing } from "./changing-cluster.ts";

const VOTER = { readOnly: false };

function revisionAt({ node }: Member): number {
  return node.group.roster.recorded?.revision ?? 0;
}

/** Discards the messages from leaders and candidates for which `drops` returns true. */
function dropAt({ node: { group } }: Member, drops: (type: string, from: string) => boolean): void {
  const receive = group.message.bind(group);
  group.message = (link, address, message) => {
    if (!drops(message.type, address)) receive(link, address, message);
  };
}

const SIZES = FULL_SUITE ? [3, 4] : [3];

describe.each(SIZES)("a group of %i that adds a member survives its leader", (voters) => {
  /** Bit i of `reached` says whether the i-th other node receives the entry of this revision. */
  async function failAt(revision: number, reached: number): Promise<Changing> {
    const group = await Changing.start(voters, {}, { seed: reached + 1 });
    const { leader } = group;
    await group.outcome(group.write("before", "1"));
    const others = [...group.followers, group.startNew("added")];
    const hasProposed = () => !leader.running || revisionAt(leader) >= revision;
    others.forEach((member, index) => {
      const isReached = () => (reached >> index) % 2 === 1 && revisionAt(member) < revision;
      dropAt(member, (_, from) => from === "http://leader" && hasProposed() && !isReached());
    });
    leader.service.members.add("http://added", VOTER).catch(() => {});
    await group.untilHolds(hasProposed);
    await group.clock.advance(20);
    leader.stop();
    return group;
  }

  test.each([
    ["learner", 1],
    ["joint", 2],
    ["final", 3],
  ])("whichever nodes have the %s entry", async (_, revision) => {
    for (let reached = 0; reached < 2 ** voters; reached++) {
      const group = await failAt(revision, reached);
      await group.untilLed();
      await group.untilHolds(() => group.list().changing === null);
      await group.outcome(putAt(group.leading.service, "after", "1"));
      expect(group.leading.service.status().keys).toBe(2);
      // Only a request that no other node has heard of is lost.
      const isLost = revision === 1 && reached % 2 ** (voters - 1) === 0;
      expect(group.roles().includes("added"), `reached ${reached}`).toBe(!isLost);
    }
  });

  test("and can elect the new member as soon as that has the joint entry", async () => {
    const group = await failAt(2, 2 ** (voters - 1));
    await group.outcome((group.all.at(-1) as Member).service.promote({ force: false }));
    await group.untilHolds(() => group.list().changing === null);
    expect(group.roles()).toContain("added:leader");
    expect(group.leading.service.status().keys).toBe(1);
  });
});

describe("a node is not added again", () => {
  test("if it has received data since it was checked", async () => {
    const group = await Changing.start(3);
    const { node, service } = group.leader;
    const added = group.startNew("added");
    const probe = node.probe.bind(node);
    const late = Promise.withResolvers<void>();
    node.probe = (address) => {
      node.probe = probe;
      return probe(address).then((probed) => late.promise.then(() => probed));
    };
    const slow = service.members.add("http://added", VOTER);
    await group.clock.advance(100);
    await group.outcome(service.members.add("http://added", VOTER));
    await group.untilHolds(() => added.service.readiness().ready);
    await group.remove("added");
    late.resolve();
    expect((await kvErrorOf(() => group.outcome(slow))).message).toContain("holds old data");
    expect(group.list().members).toHaveLength(3);
  });

  test("while data from its canceled addition may still arrive", async () => {
    const group = await Changing.start(3);
    const { members } = group.leader.service;
    const added = group.startNew("added");
    const { group: replica } = added.node;
    let isCanceled = false;
    dropAt(added, (type) => !isCanceled && type !== "preVote" && type !== "lead");
    await group.outcome(members.add("http://added", VOTER));
    await group.untilHolds(() => replica.follower.leadership !== undefined);
    // It does not notice yet that the leader closes the link.
    const closed = replica.linkClosed.bind(replica);
    const held: Parameters<typeof closed>[] = [];
    replica.linkClosed = (...event) => {
      held.push(event);
      return false;
    };
    await group.remove("added");
    isCanceled = true;
    const refused = await kvErrorOf(() => group.outcome(members.add("http://added", VOTER)));
    expect(refused.message).toContain("is still following");
    for (const event of held) closed(...event);
    await group.outcome(members.add("http://added", VOTER));
    await group.untilHolds(() => group.roles().includes("added:voter"));
  });
});

describe("the leader of a group that has never changed", () => {
  const newStorages = keptStorages();

  test("is readmitted at the address that it has moved to", async () => {
    const storages = newStorages();
    const group = await Changing.start(3, {}, { createStorage: storages.create });
    const moved = { address: "http://moved" };
    await group.outcome(group.write("a", "1"));
    group.leader.restart(moved);
    await group.untilLed();
    expect(group.leading).toBe(group.leader);
    await group.clock.advance(1_000);
    group.leader.stop();
    await group.untilLed();
    storages.lose("leader");
    group.leader.start(moved);
    await group.untilHolds(() => group.leader.service.readiness().ready);
    expect(group.leader.service.readLocal("a")?.value).toBe("1");
  });
});
