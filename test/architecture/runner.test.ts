/** The runner's own rules: which files are quick, and what counts as a failure. */
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const ROOT = join(import.meta.dir, "../..");
const PASSES = 'import { test } from "bun:test"; test("passes", () => {});';
const newDirectory = temporaryDirectories();

/** Evaluates an expression over a script's exports, in a project that has only these files. */
async function evaluate(script: string, expression: string, files: Record<string, string>) {
  const cwd = newDirectory();
  symlinkSync(join(ROOT, "node_modules"), join(cwd, "node_modules"));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  const module = JSON.stringify(join(ROOT, "scripts", script));
  const code = `console.log(JSON.stringify(await (await import(${module})).${expression}))`;
  const env = { PATH: process.env.PATH };
  const child = Bun.spawn([process.execPath, "-e", code], { cwd, env, stderr: "ignore" });
  return JSON.parse((await child.stdout.text()).trim().split("\n").at(-1) ?? "");
}

test("every entry in scripts/tiers.mjs exists", async () => {
  const { LISTED, DURATIONS } = await import(join(ROOT, "scripts/tiers.mjs"));
  const entries = [...Object.values<string[]>(LISTED).flat(), ...Object.keys(DURATIONS)];
  expect(entries.filter((entry) => !existsSync(join(ROOT, "test", entry)))).toEqual([]);
});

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
