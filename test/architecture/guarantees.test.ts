/** Checks that every guarantee in the docs cites a test, and that every cited test exists. */
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FAULTS } from "../simulation/faults/names.ts";
import { RULES } from "../simulation/invariants/violation.ts";
import { FAULTS as CLUSTER_FAULTS } from "../simulation/partitioned/faults/names.ts";
import { hasTest, testNamesIn } from "./test-names.ts";

const ROOT = join(import.meta.dir, "../..");
const INDEX = readPage("guarantee-tests");
const SUMMARY = readPage("guarantees");
const DETAILS = ["group", "features", "partitioned"].map((name) => readPage(`guarantees-${name}`));
const SUMMARY_LINES_MAX = 80;

function readPage(name: string): string {
  return readFileSync(join(ROOT, `docs/${name}.md`), "utf8");
}

/** The part of a page that states guarantees: from its first section up to "Not guaranteed". */
function guaranteesIn(page: string): string {
  return page.slice(page.indexOf("\n## ")).split("\n## Not guaranteed\n")[0] ?? "";
}

const CITATION = /\[†\]\(guarantee-tests\.md#([a-z0-9-]+)\)/g;
const ENTRY = /^- <a id="([a-z0-9-]+)"><\/a>`([^`]+)` › (.+)$/;
/** A citation of a simulator test also names the rule it checks or the fault it injects. */
const WITH_PART = /^(.+), (?:rule|fault) `([a-zA-Z]+)`$/;

/** The rule and fault names that a citation of this test file may use. */
function partsOf(file: string): string[] {
  const faults = file.includes("/partitioned/") ? CLUSTER_FAULTS : FAULTS;
  return [...Object.keys(RULES), ...Object.keys(faults)];
}

interface Reference {
  readonly id: string;
  readonly file: string;
  readonly name: string;
  readonly part: string | undefined;
}

const references = INDEX.split("\n").flatMap((line): Reference[] => {
  const [, id = "", file = "", rest = ""] = ENTRY.exec(line) ?? [];
  const [, name = rest, part] = WITH_PART.exec(rest) ?? [];
  return id === "" ? [] : [{ id, file, name, part }];
});

/** Splits prose into sentences with their citations, ignoring headings, tables and inline code. */
function sentencesOf(text: string): string[] {
  const items = text.split(/\n\n|\n(?=- )/).filter((item) => !/^\s*[#|]/.test(item));
  return items.flatMap((item) => {
    const plain = item
      .replaceAll(/`[^`]*`/g, "X")
      .replaceAll(CITATION, "†")
      .replaceAll(/\s+/g, " ")
      .trim();
    return plain.split(/(?<=[.:]†*) (?=[A-Z*])/).filter(Boolean);
  });
}

describe("the guarantees", () => {
  test("have a summary that fits on two screens", () => {
    expect(SUMMARY.split("\n").length).toBeLessThanOrEqual(SUMMARY_LINES_MAX);
  });

  test("cite only tests that exist", () => {
    expect(references.length).toBeGreaterThan(40);
    const missing = references.filter(({ file, name, part }) => {
      const path = join(ROOT, file);
      const exists = existsSync(path) && hasTest(readFileSync(path, "utf8"), name);
      return !exists || (part !== undefined && !partsOf(file).includes(part));
    });
    expect(missing).toEqual([]);
  });

  test("cite a test at the end of every sentence", () => {
    const summary = sentencesOf(guaranteesIn(SUMMARY));
    const details = DETAILS.map(guaranteesIn).flatMap(sentencesOf);
    expect(summary.length).toBeGreaterThan(10);
    expect(details.length).toBeGreaterThan(40);
    const sentences = [...summary, ...details];
    expect(sentences.filter((sentence) => !sentence.endsWith("†"))).toEqual([]);
  });

  test("use every entry of the index, which has no duplicates", () => {
    const ids = references.map(({ id }) => id);
    expect(ids).toEqual([...new Set(ids)]);
    const pages = [SUMMARY, ...DETAILS, readPage("limitations")].join("\n");
    const used = [...pages.matchAll(CITATION)].map(([, id]) => id as string);
    expect([...new Set(used)].toSorted()).toEqual(ids.toSorted());
  });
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
    expect(testNamesIn(source)).toEqual([
      "a store › keeps what it is given",
      `a store › keeps \${many} keys, %s`,
      "a store › %s",
      "a store › on disk › keeps more",
    ]);
  });

  test("match only as written in the source or as printed by a run", () => {
    const known = ["keeps what it is given", "keeps 12 keys, twice", "is closed twice"];
    expect(known.filter((name) => !hasTest(source, `a store › ${name}`))).toEqual([]);
    const unknown = ["keeps 12 keys", "keeps", "is closed", "%s keeps more"];
    expect(unknown.filter((name) => hasTest(source, `a store › ${name}`))).toEqual([]);
    expect(hasTest(source, "keeps more")).toBe(false);
  });
});
