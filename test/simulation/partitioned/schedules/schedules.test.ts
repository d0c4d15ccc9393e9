/** Each injected cluster bug is detected by the schedule that was written for it. */
import { afterAll, expect, test } from "bun:test";
import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import { LONG_SUITE } from "../../../support/runner/tier.ts";
import { Workers } from "../../command/workers.ts";
import { CLUSTER_BUGS } from "../../injected-bugs.ts";
import { CLUSTER_SCHEDULES } from "./schedules.ts";

const WITH_BUG = Object.entries(CLUSTER_SCHEDULES).flatMap(([name, { finds }]) =>
  finds === undefined ? [] : [[name, finds] as const],
);

const workers = new Workers({ size: 1 });
afterAll(() => workers[Symbol.dispose]());

async function violationOf(schedule: string, bug?: InjectedBug) {
  const job = { schedule, bug, partitioned: true, skipsEpilogue: !LONG_SUITE };
  return (await workers.run(job)).violation;
}

test.each(Object.keys(CLUSTER_SCHEDULES))(
  "the schedule %s holds without an injected bug",
  async (name) => {
    expect(await violationOf(name)).toBeUndefined();
  },
);

test("every injected cluster bug has a schedule that detects it", () => {
  const found: readonly InjectedBug[] = WITH_BUG.map(([, finds]) => finds);
  const names = Object.keys(CLUSTER_BUGS) as InjectedBug[];
  expect(names.filter((name) => !found.includes(name))).toEqual([]);
});

const RULES = ["backwards", "held", "lost", "linearizable", "placement", "generation", "forwarded"];

test.each(WITH_BUG)("the schedule %s detects its injected bug", async (name, finds) => {
  expect(RULES).toContain((await violationOf(name, finds))?.rule ?? "none");
});
