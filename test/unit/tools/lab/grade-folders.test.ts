/** What `kvnode grade` reads from a folder, and how it reports on a program that it runs. */
import { expect, test } from "bun:test";
import { realpathSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fingerprintOf } from "#tools/lab/grade/class/fingerprint.ts";
import { csvOf, indexOf } from "#tools/lab/grade/class/overview.ts";
import type { Row } from "#tools/lab/grade/class/roster.ts";
import { commitOf } from "#tools/lab/grade/commit.ts";
import { findSubmission } from "#tools/lab/grade/compose-file.ts";
import { execute } from "#tools/lab/grade/docker.ts";
import { reportOf } from "#tools/lab/grade/report.ts";
import { withFiles } from "../../../support/data/directories.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const COMMIT = "0123456789".repeat(4);

const folderWith = (files: Record<string, string>) =>
  withFiles(realpathSync(newDirectory()), files);

test("the search for a Compose file skips tools, links and deep folders", () => {
  const others = [".git", "node_modules/x", "env/lib", "a/b/c/d/e", "labs/4/tests"];
  const files = ["labs/4", ...others].map((name) => [`${name}/compose.yml`, ""]);
  const folder = folderWith({ ...Object.fromEntries(files), "env/pyvenv.cfg": "" });
  symlinkSync("labs", join(folder, "link"));
  expect(findSubmission(folder)).toEqual({ folder, composeFolder: join(folder, "labs/4") });
});

test("several Compose files are listed", () => {
  const folder = folderWith({ "lab3/compose.yml": "", "lab4/src/docker-compose.yaml": "" });
  expect(() => findSubmission(folder)).toThrow("in lab3 and lab4/src. Name the subfolder");
});

test.each<[string, Record<string, string>]>([
  ["a detached head", { ".git/HEAD": `${COMMIT}\n` }],
  ["a branch", { ".git/HEAD": "ref: refs/heads/a\n", ".git/refs/heads/a": `${COMMIT}\n` }],
  [
    "a packed branch of a worktree",
    {
      ".git": "gitdir: main/trees/a\n",
      "main/trees/a/HEAD": "ref: refs/heads/a\n",
      "main/trees/a/commondir": "../..\n",
      "main/packed-refs": `${"f".repeat(40)} refs/heads/ab\n${COMMIT} refs/heads/a\n`,
    },
  ],
])("the commit of %s is read", (_, files) => {
  expect(commitOf(folderWith(files))).toBe(COMMIT);
});

test("a folder has no commit if it is only inside a repository, or its head is other text", () => {
  expect(commitOf(join(folderWith({ ".git/HEAD": COMMIT, "ana/a": "" }), "ana"))).toBeUndefined();
  expect(commitOf(folderWith({ ".git/HEAD": "<b>" }))).toBeUndefined();
});

test("a fingerprint follows the files and flags, but not the reports or the flags' order", () => {
  const printOf = (files: Record<string, string>, flags: object = { quorum: 3, wait: 1 }) => {
    const folder = folderWith(files);
    return fingerprintOf(folder, flags, join(folder, "reports"));
  };
  const original = printOf({ "src/a": "1" });
  expect(printOf({ "src/a": "1", "reports/x": "" }, { wait: 1, quorum: 3 })).toBe(original);
  expect(printOf({ "src/a": "2" })).not.toBe(original);
  expect(printOf({ "src/b": "1" })).not.toBe(original);
  expect(printOf({ "src/a": "1" }, { quorum: 2, wait: 1 })).not.toBe(original);
});

test("a program that ignores SIGTERM is stopped at its time limit, with its children", async () => {
  const command = ["sh", "-c", "trap '' TERM; sleep 3600 & wait"];
  const running = execute("The build", command, { timeoutMs: 200, timeoutAdvice: "Wait." });
  await expect(running).rejects.toThrow("The build was stopped at its time limit of 200 ms. Wait.");
});

test("a program that prints without end is stopped", async () => {
  await expect(execute("The build", ["yes"])).rejects.toThrow("stopped after 16 MiB of output");
});

test("only the end of a progress display is quoted", async () => {
  const running = execute("It", ["sh", "-c", "seq 100 | tr '\\n' '\\r'; exit 1"]);
  await expect(running).rejects.toThrow(/^It failed:\n89\n90\n/);
});

test("a page has the commit and date, the notes at the verdict, and no empty task", () => {
  const failure = { summary: "", evidence: [], cause: "A cause.", fix: "A fix." };
  const page = reportOf({
    folder: "ana",
    commit: COMMIT,
    date: "2026-05-04T03:02:01.000Z",
    verdict: "failed",
    checks: [{ name: "writes", required: true, result: "fail", ...failure }],
    notes: ["A note."],
    assumptions: [],
    latency: [],
  });
  expect(page).toContain("Commit 012345678901, 2026-05-04 03:02 UTC");
  expect(page).toContain("writes.<p>A note.</p>");
  expect(page).toContain("A fix.");
  expect(page).not.toContain("Try it");
});

test("the index and the CSV show that a pass has notes", () => {
  const grade = { checks: [], assumptions: [], latency: [], notes: ["The machine is busy."] };
  const report = { ...grade, verdict: "passed", date: "2026-01-01" } as const;
  const options = { timeout: 1_000, wait: 1_000, playground: "" };
  const place = { path: "/lab", target: "/lab", name: "lab", page: "lab.html" };
  const row: Row = { ...place, ownFlags: {}, options, report };
  expect(indexOf([row], undefined)).toContain("<b>passed</b> <small>1 note</small>");
  expect(csvOf([row])).toContain('"1",,"2026-01-01"');
  expect(csvOf([{ ...row, name: "07" }])).toContain(`"'07",`);
  expect(csvOf([{ ...row, name: "a;=6*7" }])).toContain(`"a;'=6*7",`);
});
