/** `kvnode grade` finds exactly the bug of each submission. TEST_GRADE_RUNS repeats every run. */
import { expect, test } from "bun:test";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { byTier } from "../support/runner/tier.ts";
import { SUBMISSIONS, type Submission, type SubmissionName } from "./catalog.ts";
import { expectResults } from "./results.ts";
import { PYTHON, RunningSubmission } from "./running.ts";

const RUNS = Number(process.env.TEST_GRADE_RUNS ?? 1);
/** The command promises an answer within three minutes. */
const RUN_MS_MAX = 180_000;

const NAMES = byTier<readonly SubmissionName[]>({
  all: ["node", "counts-leader", "loses-slashes"],
  long: Object.keys(SUBMISSIONS) as SubmissionName[],
});

const OTHER_QUORUMS = byTier<"restart"[]>({ all: [], long: ["restart"] });

function canRun({ program }: Submission): boolean {
  if (program === "node" || program === "kvnode") return true;
  const modules = program === "flask" ? "flask" : "aiohttp, fastapi, uvicorn";
  return has(program, succeeds(PYTHON, "-c", `import ${modules}`));
}

async function grade(name: SubmissionName): Promise<void> {
  const submission: Submission = SUBMISSIONS[name];
  await using system = new RunningSubmission(name);
  await system.startAll();
  const flags = system.flags("freeze", "thaw", "kill", "start", ...OTHER_QUORUMS);
  for (let run = 0; run < RUNS; run++) {
    const finished = await runKvnode(["grade", "--json", ...flags]);
    expect(system.leftovers()).toEqual([]);
    expectResults(finished, submission);
  }
}

for (const [index, name] of NAMES.entries()) {
  const submission: Submission = SUBMISSIONS[name];
  // A serial test divides the concurrent ones. All at once, they would overload two cores.
  const declare = index % 5 === 4 ? test.serial : test.concurrent;
  const title = `${name} fails ${submission.fails?.join(" and ") ?? "no check"}`;
  declare.if(has("curl") && canRun(submission))(title, () => grade(name), RUNS * RUN_MS_MAX);
}
