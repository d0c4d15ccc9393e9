/** JSON that is too large to be parsed whole is read like small JSON. */
import { expect, test } from "bun:test";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { openInput, type TextInput } from "#tools/cli/import/open-input.ts";
import { readFile } from "#tools/cli/import/read-file.ts";
import { importFiles } from "../../../../support/in-process/import-files.ts";
import { byTier } from "../../../../support/runner/tier.ts";

const { directory, read, refusal } = importFiles();

const KEYS = Array.from({ length: 5_000 }, (_, index) => `ключ/${index}`);
const VALUE = '{"n": 1.50, "s": "\\u00e9😀"}';
const RECORDS = KEYS.map((key) => `{"key":"${key}","value":${VALUE}}`);
const MEMBERS = KEYS.map((member) => JSON.stringify({ member }));
const DUMPED = KEYS.map((key) => `"${key}":{"value":${VALUE},"version":1,"epoch":1}`);

test.each([
  ["an array", `[\n${RECORDS.join(" ,\n")}\n]`],
  ["lines", RECORDS.join("\r\n")],
  ["an object", `{${KEYS.map((key) => `"${key}" : ${VALUE} `)}}`],
  ["a listing", `{"items":[${RECORDS}],"next":null}`],
  ["listings on lines", `{"items":[${RECORDS}],"next":null}\n{"items":[],"next":null}`],
  ["/dump", `{${DUMPED}}`],
])("every entry is read exactly from %s", async (_name, content) => {
  expect(await read("output", content)).toEqual(KEYS.map((key) => ({ key, value: VALUE })));
});

test("a large collection is read whole, wherever its members are in the record", async () => {
  const record = `{"members":[${MEMBERS}],"key":"a","type":"set","size":${KEYS.length}}`;
  const entry = { key: "a", value: "null", collection: { type: "set", members: MEMBERS } } as const;
  for (const content of [record, `[${record}]`, `{"items":[${record}],"next":null}`]) {
    expect(await read("output", content)).toEqual([entry]);
  }
});

test.each([
  ['line 5001: the key "ключ/7" already appears in line 8', [...RECORDS, RECORDS[7]].join("\n")],
  ["line 5000: invalid JSON: trailing comma", `[${RECORDS.join(",\n")},\n]`],
  ["line 5000: invalid JSON: unexpected end", `[${RECORDS.join(",\n")}`],
  ["line 2: invalid JSON: missing comma", `{"a":[${RECORDS}]\n"b":1}`],
  ["member 5001 repeats member 1", `{"key":"a","type":"set","members":[${MEMBERS},${MEMBERS[0]}]}`],
  ["more keys follow", `{"items":[${RECORDS}],"next":"a"}`],
  ['the entries seem to be in "data"', `{"data":[${RECORDS}]}`],
  ["line 2: this member is not an entry of /dump", `{${DUMPED},\n"a":{"value":1}}`],
  ["nested more than 512 levels deep", "[".repeat(100_000)],
])("large JSON is refused with: %s (%#)", async (message, content) => {
  expect(await refusal("output", content)).toContain(message);
});

test("names and values keep their text, whatever escapes precede them", async () => {
  const piece = fc.constantFrom(
    ...["a", "é", "😀", "\ufeff", "x".repeat(20), "\\n", '\\"', "\\\\", "\\/", "\\u0000"],
    ...["\\u00e9", "\\ud83d", "\\ude00", "\\ufeff", ",", "]", ":"],
  );
  const string = fc.array(piece, { maxLength: 6 }).map((pieces) => `"${pieces.join("")}"`);
  const scalar = fc.oneof(string, fc.constantFrom("0", "-1.50e+2", "true", "false", "null"));
  const value = fc.oneof(
    scalar,
    fc.array(scalar, { maxLength: 3 }).map((all) => `[ ${all}]`),
  );
  await fc.assert(
    fc.property(fc.array(value), async (values) => {
      const content = `{${values.map((text, index) => `"\ufeff${index}":${text}`)}}`;
      const expected = values.map((text, index) => ({ key: `\ufeff${index}`, value: text }));
      expect(await read("a.json", content)).toEqual(expected);
    }),
    { numRuns: byTier({ quick: 100, all: 1_000 }) },
  );
});

test("a file that changes while it is checked is refused", async () => {
  using cleanup = new DisposableStack();
  const path = join(directory, "growing.jsonl");
  writeFileSync(path, `${RECORDS[0]}\n`);
  const input = (await openInput(path, undefined, cleanup)) as TextInput;
  appendFileSync(path, `${RECORDS[1]}\n`);
  await expect(readFile(input, {}, cleanup)).rejects.toThrow("changed while it was read");
});

test("a change after the check does not affect the entries", async () => {
  using cleanup = new DisposableStack();
  const path = join(directory, "replaced.jsonl");
  writeFileSync(path, RECORDS.join("\n"));
  const input = (await openInput(path, undefined, cleanup)) as TextInput;
  const { entries } = await readFile(input, {}, cleanup);
  writeFileSync(path, "");
  expect(Array.from(entries, ({ key }) => key)).toEqual(KEYS);
});
