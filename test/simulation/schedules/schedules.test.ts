/** Each injected bug is detected by the schedule that was written for it. */
import { afterAll, expect, test } from "bun:test";
import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { Workers } from "../command/workers.ts";
import { ARCHIVE_BUGS, CARELESS_BUGS, CLUSTER_BUGS, INJECTED_BUGS } from "../injected-bugs.ts";
import { QUICKLY_FOUND } from "../transactions/quickly-found.ts";
import { SCHEDULES } from "./schedules.ts";

const WITH_BUG = Object.entries(SCHEDULES).flatMap(([name, { finds }]) =>
  finds === undefined ? [] : [[name, finds] as const],
);

const workers = new Workers({ size: 1 });
afterAll(() => workers[Symbol.dispose]());

async function violationOf(schedule: string, bug?: InjectedBug) {
  const job = { schedule, bug, partitioned: false, skipsEpilogue: !LONG_SUITE };
  return (await workers.run(job)).violation;
}

test.each(Object.keys(SCHEDULES))("the schedule %s holds without an injected bug", async (name) => {
  expect(await violationOf(name)).toBeUndefined();
});

/** See transactions/injected-bugs.test.ts and partitioned/schedules. */
const ELSEWHERE: readonly string[] = [
  ...QUICKLY_FOUND,
  ...Object.keys({ ...CLUSTER_BUGS, ...CARELESS_BUGS, ...ARCHIVE_BUGS }),
];

test("every injected bug has a schedule that detects it", () => {
  const found: readonly InjectedBug[] = WITH_BUG.map(([, finds]) => finds);
  const names = Object.keys(INJECTED_BUGS) as InjectedBug[];
  const inGroups = names.filter((name) => !ELSEWHERE.includes(name));
  expect(found.toSorted()).toEqual(inGroups.toSorted());
});

const RULES = [
  ...["backwards", "held", "lost", "linearizable", "equal", "batch", "calm", "downtime"],
  ...["busy", "prefers", "order", "collection", "settled", "blocked", "forwarded", "confirmed"],
  ...["cached", "file", "counted", "absolute", "flush", "returned", "rejoined", "saved"],
  ...["fresh", "priority"],
];

test.each(WITH_BUG)("the schedule %s detects its injected bug", async (name, finds) => {
  expect(RULES).toContain((await violationOf(name, finds))?.rule ?? "none");
});
