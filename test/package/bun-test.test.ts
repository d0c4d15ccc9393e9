/** `bun test` with the real scripts, in a tiny project. fresh-clone.test.ts uses the whole one. */
import { expect, test } from "bun:test";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isGone } from "../support/processes/kvnode-process.ts";
import { onlyBun } from "../support/runner/only-bun.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const ROOT = join(import.meta.dir, "../..");
const bunfig = await import(join(ROOT, "bunfig.toml"));
const { splitCommandLine } = await import(join(ROOT, "scripts/bun-test-arguments.mjs"));
const newDirectory = temporaryDirectories();
const bun = onlyBun(newDirectory());

const testFile = (name: string, body = "") =>
  `import { test } from "bun:test"; test("${name}", async () => { ${body} }, 120_000);`;
const FAILS = testFile("fails", "throw new Error();");

/** Its pinned Bun is a workspace, which installs without a registry, and sets PINNED. */
function newProject(tests: Record<string, string> = {}, version = Bun.version): string {
  const manifest = { name: "tiny", workspaces: ["pinned"], devDependencies: { bun: version } };
  const pinned = { name: "bun", version, bin: { bun: "run" } };
  const packages = { "": manifest, "node_modules/bun": { resolved: "pinned", link: true }, pinned };
  const files = {
    "package.json": JSON.stringify(manifest),
    "package-lock.json": JSON.stringify({ lockfileVersion: 3, packages }),
    "pinned/package.json": JSON.stringify(pinned),
    "pinned/run": `#!/bin/sh\nPINNED=yes exec "${process.execPath}" "$@"`,
    "bunfig.toml": `[test]\npreload = ["${bunfig.test.preload[0]}"]`,
    "scripts/build.ts": "",
    "src/main.ts": "",
    "test/smoke/quick.test.ts": testFile("is quick"),
    "test/browser/slow.test.ts": testFile("is slow", 'console.log("pinned:", Bun.env.PINNED);'),
    ...tests,
  };
  const project = newDirectory();
  cpSync(join(ROOT, "scripts"), join(project, "scripts"), { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), text, { mode: 0o755 });
  }
  return project;
}

test("plain bun test installs, runs the quick tier, and says what it left out", async () => {
  const { code, stdout, stderr } = await bun(newProject(), "test").finished;
  expect(code, stderr).toBe(0);
  expect(stdout).toContain("Installing dependencies with bun");
  expect(stdout).toMatch(/bun run test:all +1 slow/);
  expect(stdout).toEndWith("\n1 passed, 0 failed\n");
});

test("a failing test fails the run, unless an option leaves it out", async () => {
  const project = newProject({ "test/unit/bad.test.ts": FAILS });
  expect(await bun(project, "test").finished).toMatchObject({ code: 1 });
  const { code, stdout } = await bun(project, "test", "-t", "is (quick|slow)").finished;
  expect(code).toBe(0);
  expect(stdout).toEndWith("\n1 passed, 0 failed\n");
});

test.each([
  ["the pinned Bun runs it directly", Bun.version, "pinned: undefined"],
  ["another Bun still hands it over", "1.0.0", "pinned: yes"],
])("a named path installs first, and afterward %s", async (_, version, output) => {
  const project = newProject({ "test/unit/bad.test.ts": FAILS }, version);
  const first = await bun(project, "test", "test/browser/slow.test.ts").finished;
  expect(first).toMatchObject({ code: 0, stdout: expect.stringContaining("pinned: yes") });
  const second = await bun(project, "test", "test/browser", "test/unit").finished;
  expect(second).toMatchObject({ code: 1, stdout: expect.stringContaining(output) });
});

test("a later shard of test:all runs its files without the checks", async () => {
  const project = newProject({
    ".env": "TEST_SHARD=2/2",
    "test/unit/bad.test.ts": FAILS,
    "test/unit/long.test.ts": testFile("is long"),
    "scripts/durations.json": JSON.stringify({
      all: { "test/unit/long.test.ts": 9_000, "test/unit/bad.test.ts": 5_000 },
    }),
  });
  // The other three files together are shorter than the long one, so they join the checks.
  const { code, stdout } = await bun(project, "scripts/task.mjs", "test:all").finished;
  expect(code).toBe(0);
  expect(stdout).toEndWith("\n1 passed, 0 failed\n");
});

test("SIGINT ends the run and its workers, and reports no failures", async () => {
  const hangs = 'await Bun.write("pid", String(process.pid)); await Bun.sleep(120_000);';
  const project = newProject({ "test/unit/hangs.test.ts": testFile("hangs", hangs) });
  const run = bun(project, "test");
  const worker = await run.until(() => Number(readFileSync(join(project, "pid"), "utf8")));
  const { code, stdout } = await run.stop("SIGINT");
  expect(code).toBe(130);
  expect(stdout).not.toContain("Failed:");
  await waitUntil(() => isGone(worker));
});

test.each([
  [["bun", "test"]],
  [["bun", "test", "-t", "two words", "--bail", "watermark"]],
  [["bun", "test", "--test-name-pattern=two words", "test/unit", "smoke"]],
])("the arguments %j are recovered from the output of ps", (words) => {
  expect(splitCommandLine(`${words.join(" ")}\n`)).toEqual(words);
});
