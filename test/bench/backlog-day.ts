/** Declares a test that runs a scenario of `bench:backlog` on real nodes. */
import { expect, test } from "bun:test";
import { LIBRARIES, onKvnode } from "../../bench/backlog/day.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

/** Adding 300,000 jobs alone takes minutes on a busy machine. */
const HANG_MS = 900_000;

export function testBacklog(library: keyof typeof LIBRARIES, jobs: number): void {
  const { title, needs, isInstalled, scenario } = LIBRARIES[library];
  const makeDirectory = temporaryDirectories();
  const run = async () => {
    const steps = await Array.fromAsync(onKvnode(scenario, jobs, makeDirectory()));
    expect(steps.length).toBeGreaterThan(8);
    expect(steps).toEqual(steps.map((step) => ({ ...step, seen: step.expected })));
  };
  const name = `${title} gets through a backlog of ${jobs} jobs without an election`;
  test.if(has(needs, isInstalled()))(name, run, HANG_MS);
}
