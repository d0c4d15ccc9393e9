/** The advice of `kvnode status` for each way in which a group of three can lack a leader. */
import { expect, test } from "bun:test";
import { quorumRisk } from "../../../src/api/quorum-risk.ts";
import type { StatusAnswer } from "../../../src/api/status.ts";
import type { Member } from "../../../src/cli/group.ts";
import { leaderAdvice, upgradeNote } from "../../../src/cli/status-advice.ts";

const ADDRESSES = ["http://a", "http://b", "http://c"];
type Own = Partial<StatusAnswer> | undefined;

function adviceFor(shared: Own, ...nodes: readonly Own[]): string | undefined {
  const base = { members: ADDRESSES, leader: "http://a", writeQuorum: 1, durable: true, epoch: 1 };
  const members = nodes.map((own, at) => {
    const status = own && { ...base, watermark: 0, ...shared, ...own };
    return { address: ADDRESSES[at], url: ADDRESSES[at], status } as Member;
  });
  return leaderAdvice({ members, leader: undefined, reportedLeader: "http://a" }, {});
}

const AUTOMATIC = { automaticFailover: true };
const DOWN = undefined;

test.each<[string, Own, Own[], RegExp]>([
  ["the newest node", {}, [DOWN, {}, { watermark: 5 }], /Start http:..a again.*http:..c$/],
  ["too few respond", {}, [DOWN, {}, DOWN], /start any one of .*http:..b --force-unclean$/],
  ["an empty node", {}, [DOWN, { blank: true }, {}], /start http:..a\..*c --force-unclean$/],
  ["a failed disk", { writeQuorum: 2 }, [DOWN, { storageFailed: true }, {}], /node http:..c$/],
  ["lost disks", { writeQuorum: 0 }, [{ blank: true }, {}, {}], /Restore .*--force-unclean$/],
  ["no disks", { writeQuorum: 0, durable: false }, [{ blank: true }, {}, {}], /Promote .*b$/],
  ["an election", AUTOMATIC, [DOWN, {}, {}], /enough nodes are running/],
  ["no election", { ...AUTOMATIC, writeQuorum: 2 }, [DOWN, {}, {}], /needs more nodes: start/],
])("%s", (_, shared, nodes, expected) => {
  expect(adviceFor(shared, ...nodes)).toMatch(expected);
});

test("nothing is advised if no node has data", () => {
  expect(adviceFor({ blank: true }, DOWN, {}, {})).toBeUndefined();
});

test("only quorums that rule out a safe failover cause a warning", () => {
  const risky = (nodes: number, automaticFailover: boolean) =>
    [...Array(nodes).keys()].filter((writeQuorum) =>
      quorumRisk({ nodes, writeQuorum, automaticFailover }),
    );
  expect([risky(1, true), risky(2, true), risky(5, true), risky(5, false)]).toEqual([
    [],
    [0, 1],
    [0, 4],
    [0],
  ]);
});

test("an incomplete upgrade names the members that are old or down", () => {
  const noteFor = (...nodes: readonly Own[]) => {
    const members = nodes.map((status, at) => ({ address: ADDRESSES[at], status }) as Member);
    return upgradeNote({ members, leader: undefined, reportedLeader: null });
  };
  expect(noteFor({ upgraded: false }, {}, DOWN)).toContain(
    "upgrade or start http://b and http://c",
  );
  expect(noteFor({ upgraded: true }, { upgraded: false }, DOWN)).toBeUndefined();
  expect(noteFor({}, {}, {})).toBeUndefined();
});
