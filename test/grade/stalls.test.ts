/** `kvnode grade` accuses no correct submission whose nodes all stall at random. */
import { expect, test } from "bun:test";
import { randomInt } from "node:crypto";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { SUBMISSIONS, type Submission, type SubmissionName } from "./catalog.ts";
import { checksWith } from "./results.ts";
import { canRun, RunningSubmission } from "./running.ts";

/** The runs of one submission go side by side, because they mostly wait. */
const RUNS = 5;
const HANG_MS = 300_000;
/** The longer stalls make a request look stuck, and the sends of `send-deadline` expire. */
const STALL_MS = [200, 2_500] as const;
const BETWEEN_STALLS_MS = [300, 6_000] as const;

async function gradeWithStalls(name: SubmissionName): Promise<void> {
  await using system = new RunningSubmission(name);
  await system.startAll();
  const flags = system.flags("freeze", "thaw", "kill", "start");
  const grading = runKvnode(["grade", "--json", ...flags]);
  while (!(await Promise.race([grading, Bun.sleep(randomInt(...BETWEEN_STALLS_MS))]))) {
    await system.stall(randomInt(...STALL_MS));
  }
  const run = await grading;
  expect(checksWith("fail", run), run.stdout).toEqual([]);
  // A run that tests nothing would accuse nobody either.
  expect(checksWith("pass", run), run.stdout).not.toEqual([]);
  expect(system.leftovers()).toEqual([]);
}

for (const name of Object.keys(SUBMISSIONS) as SubmissionName[]) {
  const submission: Submission = SUBMISSIONS[name];
  if (submission.fails) continue;
  test.if(has("curl") && canRun(submission))(
    `${name} is not accused in ${RUNS} runs with stalls`,
    async () => {
      const runs = Array.from({ length: RUNS }, () => gradeWithStalls(name));
      // Every run stops its nodes before the next test begins.
      await Promise.allSettled(runs);
      await Promise.all(runs);
    },
    HANG_MS,
  );
}
