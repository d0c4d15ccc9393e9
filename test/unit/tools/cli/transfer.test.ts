/** An import reads an export back unchanged. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { FILE_FORMATS, writeEntries } from "#tools/cli/transfer/formats.ts";
import type { StoredEntry } from "#tools/cli/transfer/operations.ts";
import { importFiles } from "../../../support/in-process/import-files.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { CONVERTED, FORMULAS, RISKY_ENTRIES } from "./spreadsheet-texts.ts";

const { read } = importFiles();

/** Includes the characters that are special in CSV, spreadsheets and JSON. */
const text = fc.string({
  unit: fc.oneof(
    fc.constantFrom(
      ..."=+-@'\"\t\r\n,;| \\".split(""),
      "\u2028",
      "\ufeff",
      "ü",
      "😀",
      "\\x41",
      "\0",
    ),
    fc.string({ minLength: 1, maxLength: 1 }),
  ),
  maxLength: 12,
});
const entry: fc.Arbitrary<StoredEntry> = fc
  .record({
    key: text.filter((key) => key !== ""),
    value: fc.oneof(
      text.map((value) => ({ value: JSON.stringify(value) })),
      fc.json({ maxDepth: 2 }).map((value) => ({ value })),
      fc.uint8Array({ maxLength: 9 }).map((bytes) => ({
        value: JSON.stringify(Buffer.from(bytes).toString("base64")),
        raw: true as const,
      })),
    ),
    ttl: fc.option(
      fc.integer({ min: 1, max: 1e9 }).map((ms) => `${ms}ms`),
      { nil: undefined },
    ),
  })
  .map(({ key, value, ttl }) => ({ key, ...value, ...(ttl !== undefined && { ttl }) }));

test.each([...FILE_FORMATS])("an export as %s is imported as the same store", async (form) => {
  const stores = fc.uniqueArray(entry, { selector: ({ key }) => key, maxLength: 8 });
  await fc.assert(
    fc.property(stores, async (store) => {
      const content = [...writeEntries(form, store)].join("");
      expect(await read(`store.${form}`, content)).toEqual(store);
    }),
    { numRuns: byTier({ quick: 100, all: 300 }) },
  );
});

const exported = (form: "csv" | "tsv", texts: readonly string[]) => {
  const entries = texts.map((key) => ({ key, value: JSON.stringify(key) }));
  return [...writeEntries(form, entries)].join("");
};

test.each([
  ["csv", /[;|\t\r\n]/],
  ["tsv", /[,;|\r\n]/],
] as const)("no formula starts where a spreadsheet may split %s by mistake", (form, others) => {
  const pieces = exported(form, FORMULAS).split(others);
  expect(pieces.filter((piece) => /^[ "]*[=+\-@]/.test(piece))).toEqual([]);
});

test("no formula starts where a spreadsheet splits at spaces", () => {
  expect(exported("csv", ["a =6*7 b", 'a "=6*7', "a, =6*7"])).not.toMatch(/ "*=/);
});

test("a long value is imported whole, and refused if a spreadsheet has cut it", async () => {
  const entries = [{ key: "page", value: JSON.stringify(`=${"x".repeat(40_000)}`) }];
  const content = [...writeEntries("csv", entries)].join("");
  expect(await read("whole.csv", content)).toEqual(entries);
  const cut = content.replace(/x{40000}/, "x".repeat(32_765));
  await expect(read("cut.csv", cut)).rejects.toThrow("32766 characters instead of 40001");
});

test("text that a spreadsheet would convert starts with an apostrophe", () => {
  const rows = exported("tsv", CONVERTED).split("\n").slice(1, -1);
  expect(rows.filter((row) => !/^"?'.*\t"?'/.test(row))).toEqual([]);
});

test("ordinary text is exported as it is", () => {
  const texts = ["user:1", "item5", "Zoë", "123e4567-e89b-12d3-a456-426614174000"];
  const rows = exported("csv", texts).split("\n").slice(1, -1);
  expect(rows).toEqual(texts.map((text) => `${text},${text},text`));
});

test.each(["csv", "tsv"] as const)("escaped rows of %s are imported unchanged", async (form) => {
  const content = [...writeEntries(form, RISKY_ENTRIES)].join("");
  expect(await read(`store.${form}`, content)).toEqual([...RISKY_ENTRIES]);
});

test("a row that is not escaped keeps its marks, as in earlier exports", async () => {
  const entries = await read(
    "old.csv",
    "key,value,type\na,'7,text\nb,x;'=1\\x41,text\nc,''7,text\n",
  );
  expect(entries.map(({ value }) => JSON.parse(value))).toEqual(["'7", "x;'=1\\x41", "'7"]);
});
