/** A grade of a class stays until a newer one replaces it. */
import { expect, test } from "bun:test";
import { cpSync, mkdirSync, realpathSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { basisOf } from "#tools/lab/grade/class/basis.ts";
import { fingerprintOf } from "#tools/lab/grade/class/fingerprint.ts";
import { ReportDirectory } from "#tools/lab/grade/class/report-directory.ts";
import { enroll, type Flags } from "#tools/lab/grade/class/roster.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const OPTIONS = { timeout: 1_000, wait: 1_000, playground: "" };
const GRADE = { checks: [], assumptions: [], latency: [], notes: [], date: "2026-01-01" };
const CURRENT = { ana: "passed", bob: "passed" };
const MISSING = "passed The folder is missing.";

/** Ana and Bob have passed in course/labs, and their reports are in course/reports. */
function gradedClass() {
  const root = realpathSync(newDirectory());
  const at = (path: string) => join(root, path);

  function submit(folder: string, code: string): void {
    mkdirSync(at(folder), { recursive: true });
    writeFileSync(at(`${folder}/main.py`), code);
  }

  function open({
    labs = "course/labs",
    reports = "course/reports",
    names = ["ana", "bob"],
    flags = {} as Flags,
  }) {
    const directory = new ReportDirectory(at(reports));
    const folders = names.map((name) => at(`${labs}/${name}`));
    const roster = directory.readRoster(folders);
    enroll(roster, { folders, options: { ...OPTIONS, ...flags }, flags }, directory.path);
    for (const row of roster.rows) directory.review(row);
    directory.saveIndex(roster);
    return { directory, roster };
  }

  /** Each row's verdict and mark, after a run that ends before it has graded anybody. */
  function reopen(request: Parameters<typeof open>[0] = {}): Record<string, string> {
    const entries = open(request).roster.rows.map(({ name, report, outdated = "" }) => [
      name,
      `${report?.verdict ?? "new"} ${outdated}`.trim(),
    ]);
    return Object.fromEntries(entries);
  }

  for (const name of ["ana", "bob"]) submit(`course/labs/${name}`, name);
  const { directory, roster } = open({});
  for (const row of roster.rows) {
    row.report = { ...GRADE, verdict: "passed" };
    row.basis = basisOf(row, directory.path);
    directory.savePage(row);
  }
  directory.saveIndex(roster);
  return { at, submit, reopen, directory, roster };
}

test("a grade is out of date only while the options or the files differ", () => {
  const { submit, reopen } = gradedClass();
  expect(reopen({ flags: { timeLimit: 600_000 } }).ana).toBe("passed The options have changed.");
  submit("course/labs/bob", "fixed");
  expect(reopen()).toEqual({ ana: "passed", bob: "passed The files have changed." });
});

test.each([
  ["course", { labs: "moved/labs", reports: "moved/reports" }],
  ["course/labs", { labs: "moved" }],
  ["course/labs", { labs: "moved", names: ["bob"] }],
  ["course/reports", { reports: "moved" }],
])("grades stay current if %s moves: %j", (from, request) => {
  const { at, reopen } = gradedClass();
  renameSync(at(from), at("moved"));
  expect(reopen(request)).toEqual(CURRENT);
});

test("grades follow a copy of the whole course, even if all its folders have changed", () => {
  const { at, submit, reopen } = gradedClass();
  cpSync(at("course"), at("copy"), { recursive: true });
  for (const name of ["ana", "bob"]) submit(`copy/labs/${name}`, "fixed");
  const changed = "passed The files have changed.";
  expect(reopen({ labs: "copy/labs", reports: "copy/reports" })).toEqual({
    ana: changed,
    bob: changed,
  });
});

test("another group with the same names takes nobody's row", () => {
  const { at, submit, reopen } = gradedClass();
  rmSync(at("course/labs"), { recursive: true });
  for (const name of ["ana", "bob"]) submit(`course/other/${name}`, "other");
  expect(reopen({ labs: "course/other" })).toMatchObject({
    "labs/ana": MISSING,
    "other/ana": "new",
  });
});

test("a row is removed only once both its folder and its page are deleted", () => {
  const { at, reopen } = gradedClass();
  rmSync(at("course/labs/bob"), { recursive: true });
  rmSync(at("course/reports/ana.html"));
  expect(reopen({ names: ["ana"] })).toEqual({ ana: "passed Its page was deleted.", bob: MISSING });
  rmSync(at("course/reports/bob.html"));
  expect(reopen({ names: ["ana"] })).not.toHaveProperty("bob");
});

test("a folder keeps its grade while its subfolder has none", () => {
  expect(gradedClass().reopen({ names: ["ana/lab4", "bob/lab4"] })).toMatchObject(CURRENT);
});

test("the grades of release 0.8 stay, and follow their folders", () => {
  const { at, reopen, directory, roster } = gradedClass();
  const rows = roster.rows.map(({ basis, ...row }) => {
    const settings = { ...OPTIONS, target: row.target };
    return { ...row, fingerprint: fingerprintOf(row.path, settings, directory.path, "0.8.0") };
  });
  directory.save("index.json", JSON.stringify({ flags: {}, rows }));
  renameSync(at("course/labs"), at("moved"));
  const old = "passed It was graded by kvnode 0.8.0.";
  expect(reopen({ labs: "moved" })).toEqual({ ana: old, bob: old });
});
