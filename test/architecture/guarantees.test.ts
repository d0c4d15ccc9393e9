/** Checks that every test in the index of the guarantees exists. */
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FAULTS } from "../simulation/faults/names.ts";
import { RULES } from "../simulation/invariants/violation.ts";
import { FAULTS as CLUSTER_FAULTS } from "../simulation/partitioned/faults/names.ts";
import { hasTest, testNamesIn } from "./test-names.ts";

const ROOT = join(import.meta.dir, "../..");
const INDEX = readFileSync(join(ROOT, "test/guarantee-tests.md"), "utf8");

const ENTRY = /^- `([^`]+)` › (.+)$/;
/** A citation of a simulator test also names the rule it checks or the fault it injects. */
const WITH_PART = /^(.+), (?:rule|fault) `([a-zA-Z]+)`$/;

/** The rule and fault names that a citation of this test file may use. */
function partsOf(file: string): string[] {
  const faults = file.includes("/partitioned/") ? CLUSTER_FAULTS : FAULTS;
  return [...Object.keys(RULES), ...Object.keys(faults)];
}

interface Reference {
  readonly file: string;
  readonly name: string;
  readonly part: string | undefined;
}

const references = INDEX.split("\n")
  .filter((line) => line.startsWith("- "))
  .map((line): Reference => {
    const [, file = line, rest = ""] = ENTRY.exec(line) ?? [];
    const [, name = rest, part] = WITH_PART.exec(rest) ?? [];
    return { file, name, part };
  });

describe("the guarantees", () => {
  test("cite only tests that exist", () => {
    expect(references.length).toBeGreaterThan(40);
    const missing = references.filter(({ file, name, part }) => {
      const path = join(ROOT, file);
      const exists = existsSync(path) && hasTest(readFileSync(path, "utf8"), name);
      return !exists || (part !== undefined && !partsOf(file).includes(part));
    });
    expect(missing).toEqual([]);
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
