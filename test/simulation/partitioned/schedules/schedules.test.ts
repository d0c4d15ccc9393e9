/** Each mistake that a cluster can make is found by the schedule that was written for it. */
import { expect, test } from "bun:test";
import { CLUSTER_BUGS, type InjectedBug } from "../../../../src/api/injected-bug.ts";
import { outputOf } from "../../schedules/play-alone.ts";
import { CLUSTER_SCHEDULES } from "./schedules.ts";

const WITH_SHORTCUT = Object.entries(CLUSTER_SCHEDULES).flatMap(([name, { finds }]) =>
  finds === undefined ? [] : [[name, finds] as const],
);

/** Which rule the schedule breaks with this shortcut: sooner or later the harm is plain. */
const play = (names: readonly string[], shortcut?: InjectedBug) =>
  outputOf(`${import.meta.dir}/play.ts`, names, shortcut);

test("without a mistake every schedule of a cluster keeps every promise", async () => {
  const output = await play([]);
  expect(output.trim().split("\n")).toEqual(
    Object.keys(CLUSTER_SCHEDULES).map((name) => `${name}: kept`),
  );
});

test("every shortcut of a cluster has a schedule that finds it", () => {
  const found: readonly InjectedBug[] = WITH_SHORTCUT.map(([, finds]) => finds);
  const names = Object.keys(CLUSTER_BUGS) as InjectedBug[];
  expect(names.filter((name) => !found.includes(name))).toEqual([]);
});

test.each(WITH_SHORTCUT)("the schedule %s finds its shortcut", async (name, finds) => {
  expect(await play([name], finds)).toMatch(
    /^[a-z-]+: (backwards|held|lost|linearizable|placement|generation)$/m,
  );
});
