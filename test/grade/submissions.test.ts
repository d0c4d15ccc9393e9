/** `kvnode grade` finds exactly the bug of each submission. TEST_GRADE_RUNS repeats every run. */
import { expect, test } from "bun:test";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { byTier } from "../support/runner/tier.ts";
import { SUBMISSIONS, type Submission, type SubmissionName } from "./catalog.ts";
import { expectResults } from "./results.ts";
import { canRun, RunningSubmission } from "./running.ts";

const RUNS = Number(process.env.TEST_GRADE_RUNS ?? 1);
/** The command ends itself within three minutes, and then leaves the remaining checks undecided. */
const HANG_MS = 240_000;
/** More systems at once would overload two cores. */
const CONCURRENT_MAX = 5;

const NAMES = byTier<readonly SubmissionName[]>({
  all: ["node", "two-phase", "counts-leader", "counts-dead-followers", "loses-slashes"],
  long: Object.keys(SUBMISSIONS) as SubmissionName[],
});

const OTHER_QUORUMS = byTier<"restart"[]>({ all: [], long: ["restart"] });

/** Each run has its own processes, so that it inherits no keys, backlog or stuck request. */
async function gradeOnce(name: SubmissionName): Promise<void> {
  await using system = new RunningSubmission(name);
  await system.startAll();
  const flags = system.flags("freeze", "thaw", "kill", "start", ...OTHER_QUORUMS);
  const finished = await runKvnode(["grade", "--json", ...flags]);
  expect(system.leftovers()).toEqual([]);
  expectResults(finished, SUBMISSIONS[name] as Submission);
}

async function grade(name: SubmissionName): Promise<void> {
  for (let run = 0; run < RUNS; run++) await gradeOnce(name);
}

for (const [index, name] of NAMES.entries()) {
  const submission: Submission = SUBMISSIONS[name];
  // A serial test divides the concurrent ones.
  const declare = index % (CONCURRENT_MAX + 1) === CONCURRENT_MAX ? test.serial : test.concurrent;
  const title = `${name} fails ${submission.fails?.join(" and ") ?? "no check"}`;
  declare.if(has("curl") && canRun(submission))(title, () => grade(name), RUNS * HANG_MS);
}
