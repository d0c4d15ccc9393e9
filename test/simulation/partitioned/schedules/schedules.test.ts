/** Each injected cluster bug is detected by the schedule that was written for it. */
import { expect, test } from "bun:test";
import type { InjectedBug } from "../../../../src/api/injected-bug.ts";
import { CLUSTER_BUGS } from "../../../../src/simulation/injected-bugs.ts";
import { outputOf } from "../../schedules/play-alone.ts";
import { CLUSTER_SCHEDULES } from "./schedules.ts";

const WITH_BUG = Object.entries(CLUSTER_SCHEDULES).flatMap(([name, { finds }]) =>
  finds === undefined ? [] : [[name, finds] as const],
);

/** Runs these schedules in a new process, and returns the rule that each one violates. */
const play = (names: readonly string[], bug?: InjectedBug) =>
  outputOf(`${import.meta.dir}/play.ts`, names, bug);

test("every cluster schedule holds all invariants without an injected bug", async () => {
  const output = await play([]);
  expect(output.trim().split("\n")).toEqual(
    Object.keys(CLUSTER_SCHEDULES).map((name) => `${name}: ok`),
  );
});

test("every injected cluster bug has a schedule that detects it", () => {
  const found: readonly InjectedBug[] = WITH_BUG.map(([, finds]) => finds);
  const names = Object.keys(CLUSTER_BUGS) as InjectedBug[];
  expect(names.filter((name) => !found.includes(name))).toEqual([]);
});

test.each(WITH_BUG)("the schedule %s detects its injected bug", async (name, finds) => {
  expect(await play([name], finds)).toMatch(
    /^[a-z-]+: (backwards|held|lost|linearizable|placement|generation|forwarded)$/m,
  );
});
