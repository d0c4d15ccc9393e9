/** Each injected bug is detected by the schedule that was written for it. */
import { expect, test } from "bun:test";
import type { InjectedBug } from "../../../src/api/injected-bug.ts";
import { CLUSTER_BUGS, INJECTED_BUGS } from "../../../src/simulation/injected-bugs.ts";
import { QUICKLY_FOUND } from "../transactions/quickly-found.ts";
import { outputOf } from "./play-alone.ts";
import { SCHEDULES } from "./schedules.ts";

const WITH_BUG = Object.entries(SCHEDULES).flatMap(([name, { finds }]) =>
  finds === undefined ? [] : [[name, finds] as const],
);

/** Runs these schedules in a new process, and returns the rule that each one violates. */
const play = (names: readonly string[], bug?: InjectedBug) =>
  outputOf(`${import.meta.dir}/play.ts`, names, bug);

const NAMES = Object.keys(SCHEDULES);
const PARTS = Object.values(Object.groupBy(NAMES, (_, index) => Math.floor(index / 12)));

test.each([...PARTS.keys()])(
  "every schedule holds without an injected bug, part %d",
  async (at) => {
    const names = PARTS[at] ?? [];
    expect((await play(names)).trim().split("\n")).toEqual(names.map((name) => `${name}: ok`));
  },
);

/** See transactions/injected-bugs.test.ts and partitioned/schedules. */
const ELSEWHERE: readonly string[] = [...QUICKLY_FOUND, ...Object.keys(CLUSTER_BUGS)];

test("every injected bug has a schedule that detects it", () => {
  const found: readonly InjectedBug[] = WITH_BUG.map(([, finds]) => finds);
  const names = Object.keys(INJECTED_BUGS) as InjectedBug[];
  const inGroups = names.filter((name) => !ELSEWHERE.includes(name));
  expect(found.toSorted()).toEqual(inGroups.toSorted());
});

const RULES = [
  ...["backwards", "held", "lost", "linearizable", "equal", "batch", "calm", "downtime"],
  ...["busy", "prefers", "order", "collection", "settled", "blocked", "forwarded"],
];

test.each(WITH_BUG)("the schedule %s detects its injected bug", async (name, finds) => {
  expect(await play([name], finds)).toMatch(new RegExp(`^[a-z-]+: (${RULES.join("|")})$`, "m"));
});
