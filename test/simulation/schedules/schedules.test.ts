/** Each mistake that can be switched on is found by the schedule that was written for it. */
import { expect, test } from "bun:test";
import { CLUSTER_BUGS, INJECTED_BUGS, type InjectedBug } from "../../../src/api/injected-bug.ts";
import { SOON_FOUND } from "../transactions/soon-found.ts";
import { outputOf } from "./play-alone.ts";
import { SCHEDULES } from "./schedules.ts";

const WITH_SHORTCUT = Object.entries(SCHEDULES).flatMap(([name, { finds }]) =>
  finds === undefined ? [] : [[name, finds] as const],
);

/** Which rule the schedule breaks with this shortcut: sooner or later the harm is plain. */
const play = (names: readonly string[], shortcut?: InjectedBug) =>
  outputOf(`${import.meta.dir}/play.ts`, names, shortcut);

test("without a mistake every schedule keeps every promise", async () => {
  const output = await play([]);
  expect(output.trim().split("\n")).toEqual(Object.keys(SCHEDULES).map((name) => `${name}: kept`));
});

/** See transactions/shortcuts.test.ts and partitioned/schedules. */
const ELSEWHERE: readonly string[] = [...SOON_FOUND, ...Object.keys(CLUSTER_BUGS)];

test("every shortcut has a schedule that finds it", () => {
  const found: readonly InjectedBug[] = WITH_SHORTCUT.map(([, finds]) => finds);
  const names = Object.keys(INJECTED_BUGS) as InjectedBug[];
  const inGroups = names.filter((name) => !ELSEWHERE.includes(name));
  expect(found.toSorted()).toEqual(inGroups.toSorted());
});

test.each(WITH_SHORTCUT)("the schedule %s finds its shortcut", async (name, finds) => {
  expect(await play([name], finds)).toMatch(
    /^[a-z-]+: (backwards|held|lost|linearizable|equal|batch|calm)$/m,
  );
});
