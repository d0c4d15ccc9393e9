/** Checks that every guarantee, and every check of roles and tokens, is tested on each push. */
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FAULTS } from "../simulation/faults/names.ts";
import { RULES } from "../simulation/invariants/violation.ts";
import { FAULTS as CLUSTER_FAULTS } from "../simulation/partitioned/faults/names.ts";
import { findTest, testsIn } from "./test-names.ts";

const ROOT = join(import.meta.dir, "../..");
const read = (file: string) => readFileSync(join(ROOT, file), "utf8");
const { filesOf, EXTENDED } = await import(join(ROOT, "scripts/tiers.mjs"));
const LONG_FILES: string[] = filesOf("long");

const ENTRY = /^- `([^`]+)` › (.+)$/;
/** A citation of a simulator test also names the rule it checks or the fault it injects. */
const WITH_PART = /^(.+), (?:rule|fault) `([a-zA-Z]+)`$/;

/** The rule and fault names that a citation of this test file may use. */
function partsOf(file: string): string[] {
  const faults = file.includes("/partitioned/") ? CLUSTER_FAULTS : FAULTS;
  return [...Object.keys(RULES), ...Object.keys(faults)];
}

/** Says why an entry of the list proves nothing on a push, or returns undefined if it does. */
function flawOf(entry: string): string | undefined {
  const [, file = "", rest = ""] = ENTRY.exec(entry) ?? [];
  const [, name = rest, part] = WITH_PART.exec(rest) ?? [];
  const found = file !== "" && existsSync(join(ROOT, file)) && findTest(read(file), name);
  if (!found) return "There is no such test";
  if (part !== undefined && !partsOf(file).includes(part)) return "There is no such rule or fault";
  if (LONG_FILES.includes(file)) return "The file is in the long tier";
  return found.isDeferred ? "The test is disabled or depends on the long tier" : undefined;
}

/** Splits a page at the headings that match, and omits the text before the first. */
function sectionsOf(page: string, marker: RegExp) {
  const sections = page.split(marker).slice(1);
  return sections.map((text) => ({ heading: text.split("\n", 1)[0] ?? "", text }));
}

/** Each list item and paragraph is a guarantee, except for definitions and the limitations. */
function guaranteesOf(page: string) {
  const chapters = sectionsOf(page, /^## /m).filter(({ heading }) => heading !== "Limitations");
  const sections = chapters.flatMap((chapter) =>
    chapter.text.includes("\n### ") ? sectionsOf(chapter.text, /^### /m) : [chapter],
  );
  return sections.flatMap(({ heading, text }) =>
    text
      .split(/\n\n(?:- )?|\n- /)
      .slice(1)
      .map((block) => block.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, "$1").replaceAll(/\s+/g, " "))
      .filter((statement) => /^[^| ]/.test(statement))
      .map((statement) => ({ section: heading, statement })),
  );
}

/** Compares the guarantees with their list, which quotes the first words of each as a heading. */
function gapsBetween(page: string, list: string): string[] {
  const guarantees = guaranteesOf(page);
  const unlisted = new Set(guarantees);
  const gaps: string[] = [];
  for (const { heading, text } of sectionsOf(list, /^## /m)) {
    for (const quote of sectionsOf(text, /^### /m)) {
      const words = quote.heading.replace(/ …$/, "");
      const [match, other] = guarantees.filter(
        ({ section, statement }) => heading.includes(`[${section}]`) && statement.startsWith(words),
      );
      if (match === undefined || other !== undefined) gaps.push(`Not one guarantee: ${words}`);
      else if (quote.text.includes("\n- ")) unlisted.delete(match);
    }
    if (!text.includes("\n- ")) gaps.push(`No test: ${heading}`);
  }
  return [...gaps, ...[...unlisted].map((it) => `No test: ${it.section}: ${it.statement.trim()}`)];
}

describe("the list of the guarantees' tests", () => {
  const list = read("test/guarantee-tests.md");

  test("has a test for every guarantee", () => {
    const page = read("docs/reference/guarantees.md");
    expect(guaranteesOf(page).length).toBeGreaterThan(80);
    expect(gapsBetween(page, list)).toEqual([]);
  });

  test("has only tests that run on each push", () => {
    const entries = new Set(list.match(/^- .*/gm));
    const flaws = [...entries].map((entry) => ({ entry, flaw: flawOf(entry) }));
    expect(flaws.filter(({ flaw }) => flaw !== undefined)).toEqual([]);
  });

  test.each([
    ["a guarantee", "- One [holds](x.md).\n- Two\n  holds.", "No test: A: Two holds."],
    ["a section", "One holds.\n\n## B\n\nOne holds.", "No test: B: One holds."],
    ["a change of wording", "| a table |", "Not one guarantee: One holds"],
  ])("is incomplete if it misses %s", (_, text, gap) => {
    const partial = "## [A](a.md)\n\n### One holds …\n\n- a test";
    expect(gapsBetween(`## A\n\n${text}`, partial)).toEqual([gap]);
  });
});

test("every test of roles, tokens and secrets runs on each push", () => {
  const deferred = [...LONG_FILES, ...EXTENDED].flatMap((file) =>
    testsIn(read(file))
      .filter(({ isDeferred }) => isDeferred || LONG_FILES.includes(file))
      .map(({ name }) => `${file} › ${name}`),
  );
  const isAboutAccess = /\/security[/.]|\b(?:tokens?|secrets?|passwords?|the role)\b/;
  expect(deferred.filter((name) => isAboutAccess.test(name))).toEqual([]);
});

test("the long tier runs every file that reserves something for it", () => {
  const reserving = filesOf("quick", "slow").filter(
    (file: string) =>
      !file.startsWith("test/architecture/") &&
      /\bLONG_SUITE\b|byTier\([^;]*\blong:/.test(read(file)),
  );
  expect(reserving.filter((file: string) => !EXTENDED.includes(file))).toEqual([]);
});

test.each([
  ['test.if(FULL_SUITE)("t", () => run(LONG_SUITE ? 9 : 1));', false],
  ['test.each(byTier({ quick: [], all: [1], long: [1, 2] }))("t", run);', false],
  ['test.each(byTier({ quick: [], all: [], long: [1] }))("t", run);', true],
  ['test.if(LONG_SUITE && has("spin"))("t", run);', true],
  ['describe.skipIf(!LONG_SUITE)("d", () => test("t", run));', true],
  ['const isLong = LONG_SUITE; const runs = isLong; if (runs) test("t", run);', true],
  ['for (const row of LONG_SUITE ? rows : []) test("t", run);', true],
  ['test.skip("t", run);', true],
])("%s is deferred: %p", (source, isDeferred) => {
  expect(testsIn(source)).toMatchObject([{ isDeferred }]);
});

describe("test names", () => {
  const source = [
    'const table = [["is closed twice"]];',
    'describe("a store", () => {',
    '  test("keeps what it is given", () => {});',
    `  test.each([1, 2])(\`keeps \${many} keys, %s\`, () => {});`,
    '  test.each(table)("%s", () => {});',
    '  describe.if(disk)("on disk", () => { test("keeps more", () => {}); });',
    "});",
  ].join("\n");

  test("include the names of the enclosing describe blocks", () => {
    expect(testsIn(source).map(({ name }) => name)).toEqual([
      "a store › keeps what it is given",
      `a store › keeps \${many} keys, %s`,
      "a store › %s",
      "a store › on disk › keeps more",
    ]);
  });

  test("match only as written in the source or as printed by a run", () => {
    const known = ["keeps what it is given", "keeps 12 keys, twice", "is closed twice"];
    expect(known.filter((name) => !findTest(source, `a store › ${name}`))).toEqual([]);
    const unknown = ["keeps 12 keys", "keeps", "is closed", "%s keeps more"];
    expect(unknown.filter((name) => findTest(source, `a store › ${name}`))).toEqual([]);
    expect(findTest(source, "keeps more")).toBeUndefined();
  });
});
