/** The flags of `kvnode grade`, and runs that cannot start or are disturbed. */
import { describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { checksWith, expectResults, resultsOf } from "./results.ts";
import { FOLDER, flagsFor, RunningSubmission } from "./running.ts";

const newDirectory = temporaryDirectories();
const NOBODY = flagsFor(freePorts(6));

test("kvnode grade --help groups the flags by the kind of system", async () => {
  const { stdout } = await runKvnode(["grade", "--help"]);
  const [common, folder, running] = stdout.split(/For a folder:|For a running system:/);
  expect(common).toMatch(/--report.*--help/s);
  expect(folder).toContain("--quorum-variable");
  expect(running).toMatch(/--freeze.*Commands run in a shell/s);
});

describe.concurrent("kvnode grade cannot start", () => {
  test.each([
    ["--thaw", [...NOBODY, "--freeze", "echo {port}"]],
    ["{quorum}", [...NOBODY, "--restart", "true"]],
    ["{value}", [...NOBODY, "--write", "POST /set/{key}"]],
    ["--followers", NOBODY.slice(0, 2)],
    ["MIN,MAX", ["one", "other", "--delay-variables", "DELAY"]],
    ["a directory", ["one", "other", "--report", "grade.html"]],
  ])("without %s", async (missing, flags) => {
    const run = await runKvnode(["grade", ...flags]);
    expect(run).toMatchObject({ code: 2, stdout: "", stderr: expect.stringContaining(missing) });
  });

  test("with both a folder and commands for faults", async () => {
    const run = await runKvnode(["grade", newDirectory(), "--restart", "true {quorum}"]);
    const stderr = expect.stringContaining("are for a running system: give --leader URL");
    expect(run).toMatchObject({ code: 2, stderr });
  });

  test("without Docker", async () => {
    const run = await runKvnode(["grade", join(FOLDER, "node")], { env: { PATH: newDirectory() } });
    expect(run).toMatchObject({ code: 3, stderr: expect.stringMatching(/Docker.*--leader/s) });
  });

  test("without a Compose file", async () => {
    const run = await runKvnode(["grade"], { cwd: newDirectory() });
    expect(run).toMatchObject({ code: 3, stderr: expect.stringContaining("Compose file") });
  });

  test("and replaces the old report with the reason, which --json prints too", async () => {
    const folder = newDirectory();
    const file = join(newDirectory(), "report.html");
    writeFileSync(file, "All required checks pass.");
    const { code, stdout } = await runKvnode(["grade", folder, "--json", "--report", file]);
    const reason = expect.stringContaining("has no Compose file");
    expect(code).toBe(3);
    expect(JSON.parse(stdout)).toMatchObject({ folder, verdict: "untested", reason, checks: [] });
    expect(Date.parse(JSON.parse(stdout).date)).toBeWithin(Date.now() - 600_000, Date.now() + 1);
    const report = readFileSync(file, "utf8");
    expect(report).toMatch(/Nothing was tested.*has no Compose file/);
    expect(report).toContain(folder);
  });

  test("if nothing listens", async () => {
    const run = await runKvnode(["grade", ...NOBODY, "--wait", "1s"]);
    expect(run).toMatchObject({ code: 3, stderr: expect.stringContaining(NOBODY[1]!) });
  });
});

describe.concurrent.if(has("curl"))("kvnode grade", () => {
  test("waits for a slow start, takes templates, and says what would decide a check", async () => {
    await using system = new RunningSubmission("node", { api: "unusual" });
    const write = ["--write", "POST /lab4/save?name={key}&text={value}"];
    const read = ["--read", "/lab4/load?name={key}"];
    const running = runKvnode(["grade", "--json", ...system.flags(), ...write, ...read]);
    for (const port of system.ports) {
      await Bun.sleep(500);
      system.start(port);
    }
    const run = await running;
    expectResults(run, { undecided: ["quorum", "early-answer", "concurrency", "catch-up"] });
    for (const { result, summary } of resultsOf(run).checks) {
      if (result === "undecided") expect(summary).toMatch(/--freeze|--kill/);
    }
  });

  test("says once that it reached --time-limit, and which quorums were left", async () => {
    await using system = await new RunningSubmission("node").startAll();
    // The checks pause for the stated delay, so the first quorum can't finish.
    const flags = [...system.flags("restart"), "--delay", "2s", "--time-limit", "10s"];
    const { code, stdout } = await runKvnode(["grade", ...flags]);
    expect(stdout).toContain("Quorums 3, 1, 5, 2, 4 were not fully tested.");
    expect(stdout.match(/--time-limit/g)).toHaveLength(1);
    expect(code).toBe(4);
  });

  const interruptions = [
    ["SIGINT", "freeze"],
    ["SIGINT", "kill"],
    ["SIGINT", "restart"],
    ["SIGTERM", "freeze"],
  ] as const;
  test.each(interruptions.slice(0, byTier({ all: 1, long: 4 })))(
    "undoes its faults after %s during --%s",
    async (signal, during) => {
      await using system = await new RunningSubmission("node").startAll();
      const flags = system.flags("freeze", "thaw", "kill", "start", "restart");
      const grader = startKvnode(["grade", ...flags]);
      system.afterAction = (action) => action === during && grader.kill(signal);
      expect((await grader.finished).code).toBeOneOf([130, 143]);
      expect(system.leftovers()).toEqual([]);
    },
  );

  test.if(LONG_SUITE).each([
    ["the leader", 0],
    ["a follower", 2],
  ])("blames no other bug if %s crashes halfway", async (_, index) => {
    await using system = await new RunningSubmission("node").startAll();
    system.afterAction = () => system.kill(system.ports[index]!);
    const run = await runKvnode(["grade", "--json", ...system.flags("freeze", "thaw")]);
    expect(checksWith("fail", run), run.stdout).toEqual([]);
    expect(run.code).toBe(4);
    expect(system.leftovers()).toEqual([`${system.ports[index]} is stopped`]);
  });

  test.if(LONG_SUITE).each([
    ["fails", "false {port}"],
    ["freezes nothing", "true {port}"],
  ])("accuses nobody if --freeze %s", async (_, freeze) => {
    await using system = await new RunningSubmission("node").startAll();
    const run = await runKvnode(["grade", "--json", ...system.flags("thaw"), "--freeze", freeze]);
    expect(checksWith("fail", run), run.stdout).toEqual([]);
    expect(checksWith("undecided", run)).toContain("quorum");
  });

  test.if(LONG_SUITE)(
    "plots the latency of each quorum in a page that needs no server",
    async () => {
      await using system = await new RunningSubmission("node").startAll();
      const file = join(newDirectory(), "report.html");
      const run = await runKvnode([
        "grade",
        "--json",
        "--report",
        file,
        ...system.flags("restart"),
      ]);
      const { latency } = resultsOf(run);
      expect(latency.map(({ quorum }) => quorum)).toEqual([1, 2, 3, 4, 5]);
      // The kth of five delays of 0 to 100 ms has a mean of 100 k / 6.
      expect(latency.map(({ theoryMs }) => Math.round(theoryMs))).toEqual([17, 33, 50, 67, 83]);
      for (const { meanMs, theoryMs } of latency) expect(meanMs).toBeGreaterThan(theoryMs / 3);
      const report = readFileSync(file, "utf8");
      expect(report).toContain("<figure");
      expect(report).not.toMatch(/ src=|<link[^>]*http|@import/);
    },
  );
});
