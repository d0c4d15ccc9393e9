/** Common mistakes in setting up a group, and entries that were inserted manually. */

import { describe, expect, test } from "bun:test";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { helloOf } from "../../../support/data/hello.ts";
import { MemoryCluster, startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";

describe("a follower that is listed under two names", () => {
  test("counts once: a quorum of two needs two nodes", async () => {
    const group = new MemoryCluster({ followers: 2, writeQuorum: 2 });
    const first = group.follower(0);
    first.start();
    group.network.listen("http://alias", (link) => first.node.accept(link));
    const followers = [first.settings.address, "http://alias"];
    group.leader.start({ followers });
    await group.clock.advance(10_000);
    const error = await kvErrorOf(() => group.write("key", "1"));
    expect(error).toMatchObject({ code: "not_enough_replicas", outcome: "refused" });
    expect(error.details).toMatchObject({ connected: 1, required: 2 });
    expect(error.message).toEndWith("list the node only once in FOLLOWERS.");
    expect(error.message).not.toContain("start");
  });

  test("is used under its second name when the first stops working", async () => {
    const group = new MemoryCluster({ followers: 1, writeQuorum: 1 });
    const first = group.follower(0);
    first.start();
    group.network.listen("http://alias", (link) => first.node.accept(link));
    group.leader.start({ followers: [first.settings.address, "http://alias"] });
    await group.untilHolds(() => group.synced === 1);
    first.stop();
    await group.untilHolds(() => group.synced === 0);
    first.start({ address: "http://elsewhere" });
    await group.untilHolds(() => group.synced === 1, 10_000);
    await group.outcome(group.write("key", "1"));
  });
});

describe("a manually inserted entry", () => {
  test("survives the first sync of an empty follower", async () => {
    const group = new MemoryCluster({ followers: 1, writeQuorum: 1 });
    const follower = group.follower(0);
    follower.start();
    await group.outcome(follower.service.replicateManually({ key: "mine", value: "1" }));
    await group.outcome(follower.service.replicateManually({ key: "theirs", value: "1" }));
    group.leader.start();
    await group.untilHolds(() => group.synced === 1);
    await group.outcome(group.write("theirs", "2"));
    expect(follower.service.readLocal("mine")).toMatchObject({ epoch: 0, value: "1" });
    expect(follower.service.readLocal("theirs")).toMatchObject({ epoch: 1, value: "2" });
  });
});

describe("an unknown node that sends a generation to a group without a controller", () => {
  test("does not disturb the leader", async () => {
    const group = await startMemoryCluster({ followers: 1, writeQuorum: 1 });
    const link = group.network.connect(group.leader.settings.address, {
      opened: () => {
        link.send(helloOf("x"));
        link.send({ type: "preVote", group: 0, copy: 0, generation: 9 });
      },
      message: () => {},
      closed: () => {},
    });
    for (let round = 0; round < 20; round++) {
      await group.clock.advance(10);
      await group.outcome(group.write("key", String(round)));
    }
  });
});
