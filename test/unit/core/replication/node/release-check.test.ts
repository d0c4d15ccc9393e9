/** What a node without a stored level finds out before it joins. test/upgrade has real releases. */
import { expect, test } from "bun:test";
import { CHECK_MS } from "#core/contracts/protocol/old-release.ts";
import { FEATURE_LEVEL_MIN } from "#core/contracts/protocol/protocol.ts";
import { ReleaseCheck } from "#core/replication/node/release-check.ts";
import { type Member, MemoryCluster } from "../../../../support/in-process/memory-cluster.ts";

const TOO_OLD = { featureLevelMax: FEATURE_LEVEL_MIN - 1 };
const PREVIOUS = { featureLevelMax: FEATURE_LEVEL_MIN };

function newGroup() {
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1 });
  const addresses = group.members.map(({ settings }) => settings.address);
  /** Creates the member's node behind a check, and reports the check's result so far. */
  const checked = (member: Member) => {
    let check!: ReleaseCheck;
    member.create({}, (node) => {
      check = new ReleaseCheck({ ...group, node });
      return (link) => check.accept(link);
    });
    const seen = { check, result: "open" };
    check.outcome.then(
      () => (seen.result = "passed"),
      (error: Error) => (seen.result = error.message),
    );
    return seen;
  };
  return { group, addresses, checked };
}

test("nodes that start together pass without waiting for each other", async () => {
  const { group, addresses, checked } = newGroup();
  const all = [group.leader, group.follower(0)].map(checked);
  for (const { check } of all) void check.run(addresses);
  await group.clock.advance(50);
  expect(all.map(({ result }) => result)).toEqual(["passed", "passed"]);
});

test("nodes that start together do not vouch for each other beside an old member", async () => {
  const { group, addresses, checked } = newGroup();
  group.follower(1).start(TOO_OLD);
  const all = [group.leader, group.follower(0)].map(checked);
  for (const { check } of all) void check.run(addresses);
  await group.clock.advance(CHECK_MS + 1);
  for (const { result } of all) expect(result).toStartWith("follower2 (http://follower2) runs");
});

test("a member at the lowest supported level outweighs an old one", async () => {
  const { group, addresses, checked } = newGroup();
  group.follower(0).start(TOO_OLD);
  group.follower(1).start(PREVIOUS);
  const seen = checked(group.leader);
  void seen.check.run(addresses);
  await group.clock.advance(50);
  expect(seen.result).toBe("passed");
});

test("a silent member delays the node for a limited time", async () => {
  const { group, addresses, checked } = newGroup();
  group.network.listen("http://follower1", () => ({ message() {}, closed() {} }));
  const seen = checked(group.leader);
  void seen.check.run(addresses);
  await group.clock.advance(CHECK_MS - 1);
  expect(seen.result).toBe("open");
  await group.clock.advance(2);
  expect(seen.result).toBe("passed");
});

test("an empty follower checks when it is dialed, and then answers that link", async () => {
  const { group, checked } = newGroup();
  const seen = checked(group.follower(0));
  group.follower(0).node.start();
  await group.clock.advance(2 * CHECK_MS);
  expect(seen.result).toBe("open");
  group.leader.start(PREVIOUS);
  group.follower(1).start();
  await group.clock.advance(500);
  expect([seen.result, group.synced]).toEqual(["passed", 2]);
});

test("an empty follower refuses an old leader without having stored anything", async () => {
  const { group, checked } = newGroup();
  const seen = checked(group.follower(0));
  const { node } = group.follower(0);
  let commits = 0;
  node.journal.observer = { committed: () => commits++, failed() {} };
  node.start();
  group.leader.start(TOO_OLD);
  await group.clock.advance(2 * CHECK_MS);
  expect([seen.result, commits]).toEqual([expect.stringMatching(/^leader \(/), 0]);
});
