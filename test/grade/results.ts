/** Reads and checks the output of `kvnode grade --json`. */
import { expect } from "bun:test";
import type { Finished } from "../support/processes/kvnode-process.ts";
import { CHECKS, type CheckName, type Expected, REQUIRED } from "./catalog.ts";

interface Check {
  readonly name: CheckName;
  readonly result: "pass" | "fail" | "undecided";
  readonly required: boolean;
  readonly summary: string;
  readonly evidence: readonly string[];
  readonly cause?: string;
  readonly fix?: string;
}

interface Results {
  readonly checks: readonly Check[];
  readonly assumptions: readonly string[];
  readonly latency: readonly Readonly<{ quorum: number; meanMs: number; theoryMs: number }>[];
}

export function resultsOf({ stdout, stderr }: Finished): Results {
  expect(stdout, stderr).toStartWith("{");
  return JSON.parse(stdout);
}

export function checksWith(result: Check["result"], run: Finished): readonly CheckName[] {
  return resultsOf(run).checks.flatMap((check) => (check.result === result ? [check.name] : []));
}

function isRequired(name: CheckName): boolean {
  return REQUIRED.some((each) => each === name);
}

/** Checks all nine results, the explanation of each failure, and the exit code. */
export function expectResults(run: Finished, { fails = [], undecided = [] }: Expected): void {
  const { checks } = resultsOf(run);
  const found = { fails: checksWith("fail", run), undecided: checksWith("undecided", run) };
  expect(found, run.stdout).toEqual({ fails, undecided });
  expect(checks.map(({ name }) => name)).toEqual([...CHECKS]);
  for (const { name, result, required, summary, evidence, cause, fix } of checks) {
    expect(required).toBe(isRequired(name));
    const texts = result === "fail" ? [summary, evidence[0], cause, fix] : [summary];
    for (const text of texts) expect(text, name).toMatch(/\w+ \S/);
  }
  const codeWithoutFailure = undecided.some(isRequired) ? 4 : 0;
  expect(run.code).toBe(fails.some(isRequired) ? 1 : codeWithoutFailure);
}
