/** The Activity view's choice of node, and its words for where the time went. */
import { expect, test } from "bun:test";
import type { OverviewNode } from "#core/contracts/api/overview.ts";
import { selectionOf } from "#server/console/activity/selection.ts";
import { adviceFor, describeShares, sharesOf } from "#server/console/activity/time-split.ts";

const NONE = { queueMs: 0, diskMs: 0, followersMs: 0, leaderMs: 0, otherMs: 0 };

function overviewOf(leader: string | null, ...nodes: string[]) {
  const parsed = nodes.map((text) => {
    const [name, role, state = "up"] = text.split(" ");
    return { name, role, state } as OverviewNode;
  });
  return { leader, nodes: parsed };
}

test("a member shows the leader, or itself while there is none", () => {
  const member = { kind: "member", node: "a" } as const;
  const nodes = ["a follower", "b leader"];
  expect(selectionOf(member, overviewOf("b", ...nodes), undefined).base).toBe("/via/b");
  expect(selectionOf(member, overviewOf(null, ...nodes), undefined).base).toBe("");
  expect(selectionOf(member, overviewOf("b", ...nodes), "x/y").base).toBe("/via/x%2Fy");
});

test("a controller offers only workers, and starts with one that is up", () => {
  const overview = overviewOf("c", "c controller", "w1 worker down", "w2 worker");
  const { node, options } = selectionOf({ kind: "controller", node: "c" }, overview, undefined);
  expect([node, ...options.map(({ label }) => label)]).toEqual(["w2", "w1 (down)", "w2"]);
});

test("the split leaves out empty parts, and the advice follows the largest sum", () => {
  const queued = { ...NONE, queueMs: 30, diskMs: 20 };
  expect(describeShares(sharesOf([queued]))).toBe("queue 30 ms, disk 20 ms");
  expect(adviceFor([queued, { ...NONE, diskMs: 50 }])).toStartWith(
    "70% of their time went to commits.",
  );
  expect(adviceFor([NONE])).toBe("");
});
