/** The CSV reader, compared with a library. */
import { expect, test } from "bun:test";
import { parse } from "csv-parse/sync";
import fc from "fast-check";
import { csvRows, QuoteError } from "#tools/cli/import/csv-rows.ts";
import { cases } from "../../../../support/runner/tier.ts";

test("it reads what csv-parse reads, and rejects the same misplaced quotes", () => {
  const piece = fc.constantFrom(...['"', '""', "a", "é", " ", ",", ", ", "\t", "\n", "\r\n", "\r"]);
  const text = fc.array(piece, { maxLength: 12 }).map((pieces) => pieces.join(""));
  const seen = { quoted: 0, rejected: 0 };
  fc.assert(
    fc.property(text, fc.constantFrom(",", "\t", ", "), (table, delimiter) => {
      const read = () => csvRows(table, { delimiter }).map(({ cells }) => cells);
      let expected: string[][];
      try {
        const record_delimiter = ["\r\n", "\n", "\r"];
        expected = parse(table, { delimiter, relax_column_count: true, record_delimiter });
      } catch (error) {
        // Our reader treats a quote inside an unquoted cell as content.
        if ((error as { code?: string }).code === "INVALID_OPENING_QUOTE") return;
        seen.rejected += 1;
        return expect(read).toThrow(QuoteError);
      }
      if (table.includes('"')) seen.quoted += 1;
      expect(read()).toEqual(expected);
    }),
    { numRuns: cases(5_000) },
  );
  expect(Math.min(seen.quoted, seen.rejected)).toBeGreaterThan(100);
});

test("each row has the line on which it starts", () => {
  expect(csvRows('a,"1\r\n2"\r\n\nb,5" pipe', { delimiter: "," })).toEqual([
    { cells: ["a", "1\r\n2"], line: 1 },
    { cells: [""], line: 3 },
    { cells: ["b", '5" pipe'], line: 4 },
  ]);
});
