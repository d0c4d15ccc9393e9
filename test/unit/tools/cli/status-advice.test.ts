/** The advice of `kvnode status` in words. status-recovery.test.ts follows it. */
import { expect, test } from "bun:test";
import type { ControllerStatus, StatusAnswer } from "#core/contracts/api/status.ts";
import { quorumRisk } from "#server/contracts/quorum-risk.ts";
import { adviceOf } from "#server/diagnosis/cluster-notes.ts";
import type { Member } from "#server/diagnosis/group.ts";
import {
  notesOf,
  quorumWarning,
  recoveryAdvice,
  sharedNameWarnings,
  slowLeaderAdvice,
  upgradeNote,
} from "#server/diagnosis/group-advice.ts";

const ADDRESSES = ["http://a", "http://b", "http://c"];
type Own = Partial<StatusAnswer> | undefined;

function adviceFor(shared: Own, ...nodes: readonly Own[]): string | undefined {
  const base = { members: ADDRESSES, leader: "http://a", writeQuorum: 1, durable: true, epoch: 1 };
  const members = nodes.map((own, at) => {
    const status = own && { ...base, watermark: 0, followers: [], ...shared, ...own };
    return { address: ADDRESSES[at], url: ADDRESSES[at], status } as Member;
  });
  const advice = recoveryAdvice({ members, leader: undefined, reportedLeader: "http://a" }, {});
  return advice && [advice.message, ...advice.commands].join(" ");
}

const AUTOMATIC = { automaticFailover: true };
const DOWN = undefined;
const ROLLED_BACK = { blank: true, rolledBack: true } as const;
const HEARD = {
  removed: true,
  cause: { reporter: "http://d", otherSide: ["http://d", "http://a"] },
};
const MISPLACED = { cause: { empty: "its own address" } };

test.each<[string, Own, Own[], RegExp]>([
  ["the newest node", {}, [DOWN, {}, { watermark: 5 }], /Start http:..a again.*http:..c$/],
  ["too few respond", {}, [DOWN, {}, DOWN], /start any one of .*b --force-unclean .* 0 .*force$/],
  ["a catch-up", {}, [DOWN, { node: "b", catchingUp: true }, DOWN], /lost\. b was in the middle/],
  ["an empty node", {}, [DOWN, { blank: true }, {}], /start http:..a\..*c --force-unclean/],
  ["a failed disk", { writeQuorum: 2 }, [DOWN, { storageFailed: true }, {}], /a, and restore/],
  ["lost disks", { writeQuorum: 0 }, [{ blank: true }, {}, {}], /restore .*--force-unclean$/],
  ["no disks", { writeQuorum: 0, durable: false }, [{ blank: true }, {}, {}], /may be lost.*b$/],
  ["only a rolled-back node", {}, [DOWN, ROLLED_BACK, DOWN], /b --force-unclean .* 0 .*force$/],
  ["all restored", {}, [ROLLED_BACK, ROLLED_BACK, {}], /may be lost.*promote.*c$/],
  ["an election", AUTOMATIC, [DOWN, {}, {}], /enough nodes are running/],
  ["no election", { ...AUTOMATIC, writeQuorum: 2 }, [DOWN, {}, {}], /need more nodes: start/],
  ["a wrong secret", {}, [DOWN, { refusals: { "http://a": "why" } }, {}], /can't be linked[^:]*$/],
  ["two groups", {}, [DOWN, { groupId: "1" }, { groupId: "2" }], /different groups.*--stale.*c$/],
  ["a wrong directory", AUTOMATIC, [DOWN, MISPLACED, {}], /advice above for http:..b, and run/],
  ["a reported removal", {}, [DOWN, {}, HEARD], /restart http:..c, and run[^:]*$/],
  ["a side that needs the node", {}, [{}, DOWN, HEARD], /promote --node http:..a --force/],
  ["a spare wrong directory", AUTOMATIC, [MISPLACED, {}, {}], /enough nodes are running.*b$/],
])("%s", (_, shared, nodes, expected) => {
  expect(adviceFor(shared, ...nodes)).toMatch(expected);
});

test.each([
  [{ isLoading: true }, /^Wait for http:..a to finish loading, and run kvnode status again\.$/, 0],
  [{ isHostUnknown: true }, /^Nodes whose hosts are not found here may be running/, 2],
])("forcing is not the first advice if a node is %j", (silent, message, commands) => {
  const status = { members: ADDRESSES, writeQuorum: 1, durable: true, epoch: 1, followers: [] };
  const members = [silent, {}, { status }].map((own, at) => {
    return { address: ADDRESSES[at], url: ADDRESSES[at], ...own } as unknown as Member;
  });
  expect(recoveryAdvice({ members, leader: undefined, reportedLeader: null }, {})).toEqual({
    message: expect.stringMatching(message),
    commands: Array(commands).fill(expect.stringContaining("--force")),
  });
});

test("a read-only member does not count when the quorum must be lowered", () => {
  const followers = [{ connected: false }, { connected: true, learner: true }];
  const status = { members: ADDRESSES.slice(0, 2), writeQuorum: 1, durable: true, followers };
  const leader = { address: "http://a", url: "http://a", status } as unknown as Member;
  const advice = recoveryAdvice({ members: [leader], leader, reportedLeader: "http://a" }, {});
  expect(advice?.commands).toEqual(["kvnode quorum 0 --node http://a --force"]);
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

test("a safer quorum is advised only if enough followers are synced for it", () => {
  const commandsFor = (writeQuorum: number, synced: number) => {
    const followers = [0, 1].map((at) => ({ connected: at < synced, synced: true }));
    const status = { ...AUTOMATIC, members: ADDRESSES, writeQuorum, followers };
    const leader = { url: "http://a", status } as unknown as Member;
    return quorumWarning({ members: [leader], leader, reportedLeader: null }, {})?.commands;
  };
  const fix = ["kvnode quorum 1 --node http://a"];
  expect([commandsFor(0, 0), commandsFor(0, 1)]).toEqual([[], fix]);
  expect([commandsFor(2, 1), commandsFor(2, 2)]).toEqual([[], fix]);
});

test("a quorum that tolerates fewer failures than the group could is corrected", () => {
  const commandsFor = (nodes: number, writeQuorum: number) => {
    const followers = Array(nodes - 1).fill({ connected: true, synced: true });
    const status = { ...AUTOMATIC, members: Array(nodes).fill(""), writeQuorum, followers };
    const leader = { url: "http://a", status } as unknown as Member;
    return quorumWarning({ members: [leader], leader, reportedLeader: null }, {})?.commands[0];
  };
  const fix = "kvnode quorum 2 --node http://a";
  expect([1, 2, 3].map((quorum) => commandsFor(5, quorum))).toEqual([fix, undefined, fix]);
  expect([commandsFor(4, 1), commandsFor(4, 2)]).toEqual([undefined, undefined]);
});

test("leadership is moved off a slow disk only to a faster one, and only if that is safe", () => {
  const commandsFor = (writeQuorum: number, ...slow: (boolean | undefined)[]) => {
    const base = { members: ADDRESSES, writeQuorum, durable: true, ready: true, followers: [] };
    const members = slow.map((is, at) => {
      const status = is === undefined ? is : { ...base, epoch: 1, disk: { slow: is } };
      return { address: ADDRESSES[at], url: ADDRESSES[at], status } as unknown as Member;
    });
    return slowLeaderAdvice({ members, leader: members[0], reportedLeader: null }, {})?.commands;
  };
  expect(commandsFor(1, true, true, false)).toEqual(["kvnode promote --node http://c"]);
  expect(commandsFor(1, true, true, true)).toBeUndefined();
  expect(commandsFor(0, true, false, DOWN)).toBeUndefined();
});

test("the advice for lost partitions depends on the workers' disks", () => {
  const status = {
    advice: "Start any one of a and b with their existing data.",
    workers: ["a", "b"].map((id) => ({ id, status: "down" })),
    partitions: [{ state: "lost", missing: ["a", "b"], needed: 1 }],
  } as unknown as ControllerStatus;
  const adviceWith = (durable: boolean, ...loading: string[]) =>
    adviceOf(status, { loading, statuses: new Map([["c", { durable } as never]]) });
  expect(adviceWith(true)).toMatch(/any one of a and b .* restore a backup/);
  expect(adviceWith(true, "b")).toContain("Wait for b to finish loading");
  expect(adviceWith(false)).toContain("Start or reconnect a and b.");
});

test("the command that adds a waiting node gets its own line", () => {
  const cause = { summary: "It is not a member.", joinAt: "http://a.x" };
  const own = { node: "d", address: "http://d.x", ready: false, reason: "Reworded.", cause };
  const status = { ...own, possibleLoss: [], members: [], blank: true };
  const members = [{ address: "http://d.x", url: "http://d.x", status } as unknown as Member];
  expect(notesOf({ members, leader: undefined, reportedLeader: null }, { ca: "c" })[0]).toEqual({
    message: "not ready: It is not a member. (reported by d) To add it:",
    commands: ["kvnode member add http://d.x --node http://a.x --ca c"],
  });
});

const PREVIOUS = { featureLevel: 7, featureLevelMax: 7 };
const UPGRADED = { featureLevel: 7, featureLevelMax: 8 };

test("an incomplete upgrade names the members that are old or down", () => {
  const noteFor = (...nodes: readonly Own[]) => {
    const members = nodes.map((status, at) => ({ address: ADDRESSES[at], status }) as Member);
    return upgradeNote({ members, leader: undefined, reportedLeader: null })?.message;
  };
  expect(noteFor(UPGRADED, PREVIOUS, DOWN)).toContain("upgrade or start http://b and http://c");
  expect(noteFor({ ...UPGRADED, featureLevel: 8 }, UPGRADED, DOWN)).toBeUndefined();
  expect(noteFor(PREVIOUS, PREVIOUS, DOWN)).toBeUndefined();
  expect(noteFor({ ...UPGRADED, refusals: { "http://b": "b is old" } }, PREVIOUS)).toBeUndefined();
  expect(noteFor({ ...UPGRADED, blank: true }, DOWN)).toBeUndefined();
});

test("an upgraded node that is not connected is awaited only if the leader is upgraded too", () => {
  const noteFor = (ofLeader: Own) => {
    const members = [
      { address: "http://a", status: ofLeader },
      { address: "http://b", status: UPGRADED, follower: { connected: false } },
    ] as Member[];
    return upgradeNote({ members, leader: members[0], reportedLeader: null })?.message;
  };
  expect(noteFor(PREVIOUS)).toContain("upgrade or start http://a.");
  expect(noteFor(UPGRADED)).toContain("upgrade or start http://b.");
});

test("members that share a name get a warning, unless it is that of their role", () => {
  const warningsFor = (...names: string[]) => {
    const members = names.map((node, at) => ({ address: ADDRESSES[at], status: { node } }));
    const group = { members: members as Member[], leader: undefined, reportedLeader: null };
    return sharedNameWarnings(group).map(({ message }) => message);
  };
  expect(warningsFor("node2", "node3", "node3")).toEqual([
    "warning: http://b and http://c share the name node3. Restart one with an unused NODE_ID.",
  ]);
  expect(warningsFor("node1", "node2", "node3")).toEqual([]);
  expect(warningsFor("leader", "follower", "follower")).toEqual([]);
});
