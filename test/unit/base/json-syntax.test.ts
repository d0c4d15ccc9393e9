/** The scanner of large JSON, compared with the parser. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { scansAsJson } from "#base/encoding/json-syntax.ts";
import { tryParse } from "#base/encoding/json-text.ts";

test("it accepts exactly what JSON.parse accepts", async () => {
  const inserted = fc.constantFrom("", ...' \n\f\0,:[]{}"\\0-.eü');
  const property = fc.property(fc.json(), fc.nat(), fc.nat(1), inserted, (json, n, cut, sign) => {
    const at = n % (json.length + 1);
    const text = json.slice(0, at) + sign + json.slice(at + cut);
    expect(scansAsJson(text)).toBe(tryParse(text) !== undefined);
  });
  await fc.assert(property, { numRuns: 1_000 });
});

test("endless nesting does not overflow the stack", () => {
  expect(scansAsJson("[".repeat(2_000_000))).toBe(false);
});
