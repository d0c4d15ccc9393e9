/** CSV and TSV: common variants are accepted, and ambiguous input is rejected. */
import { describe, expect, test } from "bun:test";
import iconv from "iconv-lite";
import type { InputOptions } from "#tools/cli/import/input-file.ts";
import { importFiles } from "../../../../support/in-process/import-files.ts";

const { read, notes, refusal } = importFiles();

const utf16 = (text: string) => Buffer.from(text, "utf16le");

describe("a table in a common variant", () => {
  const TABLE = 'key,value\na,Ärger\nb,"x, y"\nc,007\n';
  const ENTRIES = [
    { key: "a", value: '"Ärger"' },
    { key: "b", value: '"x, y"' },
    { key: "c", value: '"007"' },
  ];
  const semicolons = 'key;value\r\na;Ärger\r\nb;"x, y"\r\nc;007\r\n';

  test.each<[string, string | Uint8Array, object?]>([
    ["with a byte-order mark", `\ufeff${TABLE}`],
    ["with semicolons and CRLF", semicolons],
    ["with sep=", `sep=;\r\n${semicolons}`],
    ["with tabs", TABLE.replaceAll('"', "").replace(/(?<=^\w+),/gm, "\t")],
    ["with a space after each separator", TABLE.replace(/(?<=^\w+),/gm, ", ")],
    ["with a title and empty rows", `Customers 2026,\n,\n${TABLE.replace("b,", ",\n\nb,")},,\n`],
    ["with classic Mac line endings", TABLE.replaceAll("\n", "\r")],
    ["as UTF-16 with a byte-order mark", iconv.encode(TABLE, "utf-16le", { addBOM: true })],
    ["as UTF-32", iconv.encode(TABLE, "utf-32le", { addBOM: true })],
    ["with a space in the header only", TABLE.replace(",", ", ")],
    ["with a space in some rows", TABLE.replace(",", ", ").replace("b,", "b, ")],
    ["with aligned columns", 'key , value\na   , Ärger\nb   , "x, y"\nc   , 007\n'],
    ["in Markdown", "| key | value |\n|---|---|\n| a | Ärger |\n| b | x, y |\n| c | 007 |\n"],
    ["with a comment", `# made by hand, in May\n${TABLE}`],
    ["with a long title and --skip-lines", `Date,2026\nBy,Ada\n${TABLE}`, { skipLines: 2 }],
    ["as UTF-16 with --encoding", iconv.encode(TABLE, "utf-16be"), { encoding: "utf-16be" }],
    [
      "with a byte-order mark, which overrides --encoding",
      `\ufeff${TABLE}`,
      { encoding: "latin1" },
    ],
    ["as Windows-1252 with --encoding", iconv.encode(TABLE, "win1252"), { encoding: "win1252" }],
  ])("%s", async (_how, content, options = {}) => {
    expect(await read("table.csv", content, options)).toEqual(ENTRIES);
  });

  test("has only the apostrophes removed that an export adds", async () => {
    const rows = "key,value\na,'=1+1\nb,'tis\nc,''quoted\nd,'-5\n";
    const values = (await read("table.csv", rows)).map(({ value }) => JSON.parse(value));
    expect(values).toEqual(["=1+1", "'tis", "'quoted", "-5"]);
  });
});

test("a skipped title is reported", async () => {
  expect(await notes("a.csv", "sep=,\nCustomers,\n\nkey,value\na,1\n")).toEqual([
    'Skipped line 2 above the header: "Customers,"',
  ]);
});

test("a comma without a space is content if every row separates with a space", async () => {
  expect(await read("a.csv", "key, value\nhosts, a,b\n")).toEqual([
    { key: "hosts", value: '"a,b"' },
  ]);
});

test("a bare ttl is seconds", async () => {
  const entries = await read("a.csv", "key,value,ttl\na,1,60\nb,1,0.5\nc,1,2h\nd,1,\ne,1\n");
  expect(entries.map(({ ttl }) => ttl)).toEqual(["60s", "0.5s", "2h", undefined, undefined]);
});

describe("selected columns", () => {
  const USERS = ",ID,E-Mail,type,ttl,age\n0,7,ada@example.com,admin,60,36\n";
  const COLUMNS = { keyColumn: "id", valueColumn: "e-mail" };
  const ADA = { key: "7", value: '"ada@example.com"' };

  test("are read, and the ignored ones are reported", async () => {
    expect(await read("a.csv", USERS, COLUMNS)).toEqual([{ ...ADA, ttl: "60s" }]);
    expect(await notes("a.csv", USERS, COLUMNS)).toEqual([
      'Ignored the columns "type", "age".',
      'The column "ttl" sets the TTLs; use --no-ttl-column to ignore it.',
    ]);
  });

  test("may have another TTL column, or none", async () => {
    const withTtl = (ttlColumn: string | false) => read("a.csv", USERS, { ...COLUMNS, ttlColumn });
    expect(await withTtl("age")).toEqual([{ ...ADA, ttl: "36s" }]);
    expect(await withTtl(false)).toEqual([ADA]);
  });

  test("keep the meaning of a type column that holds kvnode's types", async () => {
    const entries = await read("a.csv", "id,value,type\na,7,json\n", { keyColumn: "id" });
    expect(entries).toEqual([{ key: "a", value: "7" }]);
  });
});

test("characters and line breaks survive the boundaries of chunks", async () => {
  const value = "😀\ufffd\r\n".repeat(60_000);
  for (const key of ["a", "ab", "abc", "abcd", "abcde"]) {
    const table = `\ufeffkey,value\r\n${key},"${value}"\r\n`;
    for (const content of [table, utf16(table).swap16()]) {
      expect(await read("a.csv", content)).toEqual([{ key, value: JSON.stringify(value) }]);
    }
    expect(await refusal("a.csv", `${table}${key},2`)).toContain("line 60003: the key");
  }
});

test("a quote is content inside an unquoted cell, and doubled inside a quoted one", async () => {
  const entries = await read("a.csv", 'key,value\na,5" pipe\nb,"""x"" y"\n');
  expect(entries.map(({ value }) => JSON.parse(value))).toEqual(['5" pipe', '"x" y']);
});

const SJIS = { encoding: "sjis" };
const ID_NAME = { keyColumn: "id", valueColumn: "name" };

test.each<[string, string | Uint8Array, InputOptions?]>([
  ['a.csv, line 4: the key "a" already appears in line 2', "key,value\na,1\nb,2\na,3\n"],
  ['line 5: the key "a" already appears in line 2', 'key,value\r\na,"1\r\n2\r\n3"\r\na,3\r\n'],
  ['expected the columns "key" and "value", but found "id", "name"', "Title\nid,name\n1,a\n"],
  ['expected the columns "id" and "name", but found "id", "nom"', "id,nom\n1,a\n", ID_NAME],
  ['the column "colour" is unknown', "key,value,colour\na,1,red\n"],
  ['the column "name" appears twice', "id,name,Name\n1,a,b\n", ID_NAME],
  ['expected a TTL column "life"', "key,value\na,1\n", { ttlColumn: "life" }],
  ["line 1: this looks like a data row", "app/host,db1\nkey,value\nuser/1,Ada\n"],
  ["line 2: this looks like a data row", "Title\na;1\nkey;value\n"],
  ["line 3: this row repeats the header", "key,value\na,1\n\ufeffKey,Value\nb,2\n"],
  ['line 2: "y" is in no named column', "key,value\na,x,y\n"],
  ["line 2: expected 2 cells as in the header, but found 1", "key,value\na\n"],
  ["line 2: expected 3 cells as in the header, but found 2", "id,name,city\n1,Rome\n", ID_NAME],
  ["line 3: expected 3 cells as in the header, but found 4", "key,value,ttl\na,1,\nb,1,5,\n"],
  ["line 3: expected 3 cells as in the header, but found 2", "key,value,type\na,10,json\nb,2"],
  ["line 2: the quote that opens in this line is not closed", 'key,value\na,"x\nb,2\nc,3\n'],
  ["line 2: the quote that opens in this line is not", 'key,value\na,"x\nb,2\nc,"y"\n'],
  ["line 3: the quote that opens in this line is not", 'key,value\na,5" pipe\nb,"x\nc,3\n'],
  ["line 3: the quote that opens in this line is not", 'key,value\n"a\nb","x\nc,3\n'],
  ["line 2: the quote that opens in this line is not", 'key , value\na , "x\nb , "y"\n'],
  ["line 2: text follows a closing quote", 'key,value\na,"x" y\n'],
  ['line 2: the value "TRUE" is not valid JSON', "key,value,type\na,TRUE,json\n"],
  ['line 2: the ttl "-1" is not a positive duration', "key,value,ttl\na,1,-1\n"],
  ['line 2: the ttl "1800000000000s" is longer than 8000', "key,value,ttl\na,1,1800000000000\n"],
  ["may separate thousands or decimals", "key;value;ttl\na;1;3.600\n"],
  ["line 2: the key is reserved", "key,value\n\0kvnode\0x,1\n"],
  ["line 3: the text is not valid UTF-8", iconv.encode("key,value\na,x\nb,ü\n", "win1252")],
  ["line 2: the text is not valid UTF-8", Buffer.from("key,value\na,\ufffd").subarray(0, -1)],
  ["line 2: the text is not valid utf-16le", utf16("\ufeffkey,value\na,\ud800\nb,1")],
  ["line 2: the text is not valid utf-16le", utf16("\ufeffkey,value\na,12").subarray(0, -1)],
  ["line 2: the text is not valid sjis", Buffer.from("key,value\na,\x81", "latin1"), SJIS],
  ["--encoding utf-16le", utf16("key,value\na,1\n")],
  ["--encoding utf-16le", utf16("key,value\na,ü\n").swap16()],
  ["--encoding utf-16le", utf16("Отчет\nkey,value\na,1\n")],
  ["it ends with zero bytes", "key,value\na,10\0\0\0"],
  ["this looks like JSON", '{"a":1}'],
])("a table is refused with: %s (%#)", async (message, content, options = {}) => {
  expect(await refusal("a.csv", content, options)).toContain(message);
});
