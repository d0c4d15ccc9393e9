/** Tests `kvnode grade FOLDER…` with real containers. Only `npm run test:compose` runs it. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FOLDER } from "../grade/running.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { composeOrSkip, MINUTES, run } from "./docker.ts";

await composeOrSkip();
setDefaultTimeout(15 * MINUTES);

const cwd = temporaryDirectories()();
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => name.startsWith("DOCKER_")),
) as Record<string, string>;
/** Its number identifies this run's build containers, because others may share the engine. */
const ENDLESS_STEP = `sleep 3600.${process.pid}`;

function addSubmission(path: string, variant = "node"): void {
  cpSync(join(FOLDER, "node"), join(cwd, path), { recursive: true });
  writeFileSync(join(cwd, path, ".env"), `VARIANT=${variant}\n`);
}

function read(file: string): string {
  return readFileSync(join(cwd, file), "utf8");
}

function edit(file: string, from: string, to: string): void {
  writeFileSync(join(cwd, file), read(file).replaceAll(from, to));
}

function start(...args: string[]) {
  const flags = ["--json", "--report", "reports", "--quorum", "3", "--delay", "100ms"];
  return startKvnode(["grade", ...flags, ...args], { cwd, env });
}

function verdictsIn(json: string): Record<string, string> {
  const folders: { folder: string; verdict: string }[] = JSON.parse(json).folders;
  return Object.fromEntries(folders.map(({ folder, verdict }) => [folder, verdict]));
}

async function hasEndlessStep(): Promise<boolean> {
  const commands = await run("docker", "ps", "--all", "--no-trunc", "--format", "{{.Command}}");
  return commands.includes(ENDLESS_STEP);
}

// Each test continues with the reports of the one before it.
test("broken submissions stop no other, and the exit code is that of the worst", async () => {
  addSubmission("bad-build");
  edit("bad-build/Dockerfile", "*.mjs", "missing.mjs");
  addSubmission("buggy", "counts-failures");
  mkdirSync(join(cwd, "empty"));
  addSubmission("few");
  writeFileSync(
    join(cwd, "few/compose.yaml"),
    "services: {leader: {image: x, expose: ['80']}, f1: {image: x}, f2: {image: x}}",
  );
  addSubmission("two/lab3");
  addSubmission("two/lab4");
  // Its build and a mount that it must be able to write are above its Compose file.
  addSubmission("nested");
  cpSync(join(cwd, "nested/compose.yaml"), join(cwd, "nested/deploy/compose.yaml"));
  rmSync(join(cwd, "nested/compose.yaml"));
  edit("nested/deploy/compose.yaml", "build: .", 'build: ..\n    volumes: ["..:/project"]');
  edit(
    "nested/Dockerfile",
    '["bun", "server.mjs"]',
    "touch /project/x && exec bun /project/server.mjs",
  );

  const { code, stdout } = await start("bad-build", "buggy", "empty", "few", "nested", "two")
    .finished;
  expect(verdictsIn(stdout), stdout).toEqual({
    "bad-build": "untested",
    buggy: "failed",
    empty: "untested",
    few: "untested",
    nested: "passed",
    two: "untested",
  });
  expect(code).toBe(1);
  expect(read("reports/bad-build.html")).toContain("missing.mjs");
  expect(read("reports/index.csv")).toMatch(/--quorum exceeds.*lab3 and lab4/s);
  expect(existsSync(join(cwd, "nested/x"))).toBe(false);
});

test("a second run grades only what had no result, and keeps the other rows", async () => {
  const { code, stderr } = await start("empty", "nested").finished;
  expect(stderr.match(/Grading \w+/g)).toEqual(["Grading empty"]);
  expect(code).toBe(3);
  expect(read("reports/index.html")).toContain("6 folders: 1 failed, 4 untested, 1 passed.");
});

test("a build that never ends is stopped, and its page says so", async () => {
  addSubmission("endless");
  edit("endless/Dockerfile", "WORKDIR", `RUN ${ENDLESS_STEP}\nWORKDIR`);
  const grader = start("endless", "--build-limit", "10s");
  await grader.until(hasEndlessStep, { timeoutMs: MINUTES });
  expect((await grader.finished).code).toBe(3);
  expect(read("reports/endless.html")).toMatch(/stopped at its time limit.*--build-limit/);
  await waitUntil(async () => !(await hasEndlessStep()));
});

test("Ctrl-C keeps what is done, and the grade of a changed folder or deleted page", async () => {
  edit("buggy/Dockerfile", "WORKDIR", `RUN ${ENDLESS_STEP}\nWORKDIR`);
  rmSync(join(cwd, "reports/nested.html"));
  mkdirSync(join(cwd, "added"));
  const grader = start("added", "buggy", "nested");
  await grader.until(hasEndlessStep, { timeoutMs: MINUTES });
  const { code, stdout } = await grader.stop("SIGINT");
  expect(code).toBe(130);
  const verdicts = { added: "untested", buggy: "failed", nested: "passed" };
  expect(verdictsIn(stdout)).toEqual(verdicts);
  expect(read("reports/index.html")).toContain(
    "1 failed, 6 untested, 1 passed. 2 are out of date.",
  );
  expect(existsSync(join(cwd, "reports/buggy.html"))).toBe(true);
  await waitUntil(async () => !(await hasEndlessStep()));
});
