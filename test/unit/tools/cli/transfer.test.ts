/** An import reads an export back unchanged. */
import { expect, test } from "bun:test";
import fc from "fast-check";
import { FILE_FORMATS, writeEntries } from "#tools/cli/transfer/formats.ts";
import type { StoredEntry } from "#tools/cli/transfer/operations.ts";
import { importFiles } from "../../../support/in-process/import-files.ts";
import { byTier } from "../../../support/runner/tier.ts";

const { read } = importFiles();

/** Includes the characters that are special in CSV, spreadsheets and JSON. */
const text = fc.string({
  unit: fc.oneof(
    fc.constantFrom(..."=+-@'\"\t\r\n,;| \\".split(""), "\u2028", "\ufeff", "ü", "😀"),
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
    fc.asyncProperty(stores, async (store) => {
      const content = [...writeEntries(form, store)].join("");
      expect(await read(`store.${form}`, content)).toEqual(store);
    }),
    { numRuns: byTier({ quick: 100, all: 300 }) },
  );
});
