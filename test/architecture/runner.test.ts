/** The runner's own rules: the tiers and durations of files, and what counts as a failure. */
import { expect, test } from "bun:test";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { withFiles } from "../support/data/directories.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const ROOT = join(import.meta.dir, "../..");
const PASSES = 'import { test } from "bun:test"; test("passes", () => {});';
const { readDurations, updateDurations } = await import(join(ROOT, "scripts/durations.mjs"));
const { shardOf } = await import(join(ROOT, "scripts/shards.mjs"));
const newDirectory = temporaryDirectories();

/** Creates a project that has only these files. */
function projectWith(files: Record<string, string>): string {
  const cwd = newDirectory();
  symlinkSync(join(ROOT, "node_modules"), join(cwd, "node_modules"));
  withFiles(cwd, files);
  return cwd;
}

/** Evaluates an expression over a script's exports, in a project or in one with these files. */
async function evaluate(
  script: string,
  expression: string,
  project: string | Record<string, string>,
) {
  const cwd = typeof project === "string" ? project : projectWith(project);
  const module = JSON.stringify(join(ROOT, "scripts", script));
  const value = `await (await import(${module})).${expression}`;
  const code = `console.log(JSON.stringify((${value}) ?? null))`;
  const env = { PATH: process.env.PATH };
  const child = Bun.spawn([process.execPath, "-e", code], { cwd, env, stderr: "ignore" });
  return JSON.parse((await child.stdout.text()).trim().split("\n").at(-1) ?? "");
}

test("every entry in scripts/tiers.mjs exists", async () => {
  const { LISTED } = await import(join(ROOT, "scripts/tiers.mjs"));
  const entries = Object.values<string[]>(LISTED).flat();
  expect(entries.filter((entry) => !existsSync(join(ROOT, "test", entry)))).toEqual([]);
});

test("every file in scripts/durations.json exists", () => {
  const { all, long } = readDurations();
  const deleted = Object.keys({ ...all, ...long }).filter((file) => !existsSync(join(ROOT, file)));
  expect(deleted, "npm run test:durations removes these entries").toEqual([]);
});

test("reports update the durations, and deleted files lose theirs", async () => {
  const stored = { "test/a.test.ts": 90, "test/kept.test.ts": 7, "test/deleted.test.ts": 5 };
  const project = projectWith({
    "scripts/durations.json": JSON.stringify({ all: stored, long: stored }),
    "test/a.test.ts": 'require("bun:test").test("sleeps", () => Bun.sleep(200));',
    "test/kept.test.ts": PASSES,
    "test/new.test.ts": PASSES,
  });
  for (const run of [
    { name: "all", files: ["test/a.test.ts"] },
    { name: "long", files: ["test/new.test.ts"] },
  ]) {
    await evaluate("tests.mjs", `runTests(${JSON.stringify(run)})`, project);
  }
  const reports = JSON.stringify(["dist/reports/all.xml", "dist/reports/long.xml"]);
  await evaluate("durations.mjs", `updateDurations(${reports})`, project);
  const updated = await Bun.file(join(project, "scripts/durations.json")).json();
  expect(updated.all["test/a.test.ts"]).toBeWithin(0.2, 90);
  expect(updated).toEqual({
    all: { "test/a.test.ts": expect.any(Number), "test/kept.test.ts": 7 },
    long: { "test/a.test.ts": 90, "test/kept.test.ts": 7, "test/new.test.ts": expect.any(Number) },
  });
});

test.each([
  ["dist/reports/quick.xml", "name all.xml or long.xml"],
  ["absent/all.xml", "npm run test:all writes it"],
])("the durations are not updated from %s", (report, advice) => {
  expect(() => updateDurations([report])).toThrow(advice);
});

test("a file that has not been measured gets the estimate of its tier", async () => {
  const files = {
    "test/unit/a.test.ts": "",
    "test/model/a.test.ts": "",
    "test/model/measured.test.ts": "",
  };
  const project = projectWith({
    ...files,
    "scripts/durations.json": JSON.stringify({ all: { "test/model/measured.test.ts": 7 } }),
  });
  const secondsIn = (suite: string) => {
    const expected = `expectedSecondsOf(${JSON.stringify(Object.keys(files))}, "${suite}")`;
    return evaluate("durations.mjs", `${expected}.map(({ seconds }) => seconds)`, project);
  };
  expect(await secondsIn("all")).toEqual([1, 30, 7]);
  expect(await secondsIn("long")).toEqual([120, 120, 127]);
});

test.each(["2", "0/3", "4/3", "1/0", "-1/3", "1.5/3", "a/b", "1/3/5", "1/99999999999"])(
  "TEST_SHARD=%s is refused",
  (name) => {
    expect(() => shardOf("all", name)).toThrow(`TEST_SHARD=${name} selects no files; use a value`);
  },
);

test("a new file is quick unless it can start nodes", async () => {
  const quick = await evaluate("tiers.mjs", 'filesOf("quick")', {
    "test/support/processes/kvnode-process.ts": "",
    "test/support/helper.ts": 'import { startNode } from "./processes/kvnode-process.ts";',
    "test/unit/nodes.test.ts": 'import {\n  start,\n} from "../support/helper.ts";',
    "test/unit/types.test.ts": 'import type { Helper } from "../support/helper.ts";',
  });
  expect(quick).toEqual(["test/unit/types.test.ts"]);
});

test("a parallel run starts with its longest file", async () => {
  const waits = `require("bun:test").test("waits", async () => {
    while (!(await Bun.file("started").exists())) await Bun.sleep(5);
  });`;
  const files = {
    ...Object.fromEntries([..."abcdefghijklmnop"].map((at) => [`test/unit/${at}.test.ts`, waits])),
    "test/upgrade/last.test.ts": `await Bun.write("started", ""); ${PASSES}`,
  };
  const run = JSON.stringify({ name: "run", files: Object.keys(files) });
  const totals = await evaluate("tests.mjs", `runInParallel(${run})`, files);
  expect(totals).toMatchObject({ passed: 17, failed: 0 });
});

test.each([
  ["does not load", 'import "./absent.ts";', 1],
  ["ends the run early", "process.exit(0);", 2],
  ["throws outside of a test", `${PASSES} require("bun:test").describe("d", () => no());`, 1],
])("a file that %s fails the run", async (_, text, failed) => {
  const files = { "a.test.ts": PASSES, "b.test.ts": text };
  const run = JSON.stringify({ name: "run", files: Object.keys(files) });
  expect(await evaluate("tests.mjs", `runTests(${run})`, files)).toMatchObject({ failed });
});

test.each([
  [{}, "zsh", 0],
  [{ TEST_STRICT: "1" }, "zsh", 1],
  [{ TEST_STRICT: "1", TEST_WITHOUT: "root,zsh" }, "zsh", 0],
  [{ TEST_STRICT: "1", TEST_WITHOUT: "tools" }, "zsh", 0],
  [{ TEST_STRICT: "1", TEST_WITHOUT: "tools" }, "docker", 1],
])("with %j, a test that lacks %s has %d failures", async (env, need, failed) => {
  const needs = JSON.stringify(join(ROOT, "test/support/runner/needs.ts"));
  const files = { "a.test.ts": `import { has } from ${needs}; has("${need}", false); ${PASSES}` };
  const run = JSON.stringify({ name: "run", files: ["a.test.ts"], env });
  expect(await evaluate("tests.mjs", `runTests(${run})`, files)).toMatchObject({ failed });
});
