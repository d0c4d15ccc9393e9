/** JSON input: the output of kvnode, etcd and Consul, selected fields, and syntax errors. */
import { describe, expect, test } from "bun:test";
import type { InputOptions } from "#tools/cli/import/input-file.ts";
import { importFiles } from "../../../../support/in-process/import-files.ts";

const { read, notes, refusal } = importFiles();

const base64 = (text: string) => Buffer.from(text, "latin1").toString("base64");
const lines = (records: readonly object[]) => records.map((one) => JSON.stringify(one)).join("\n");

describe("the output of kvnode", () => {
  const A = '"value":1.50,"ttl":"900ms"';
  const B = '"base64":"/wA="';
  const ITEMS = [`{"key":"a",${A},"version":"1.1"}`, `{"key":"b",${B},"version":"1.2"}`];
  const ENTRIES = [
    { key: "a", value: "1.50", ttl: "900ms" },
    { key: "b", value: '"/wA="', raw: true as const },
  ];

  test.each([
    ["list --json", `{"items":[${ITEMS}],"next":null}\n`],
    ["list --json | jq", `{\n"items": [\n${ITEMS.join(",\n")}\n],\n"next": null\n}\n`],
    ["list --json | jq .items", `[${ITEMS}]`],
    ["two listings", ITEMS.map((item) => `{"items":[${item}],"next":null}\n`).join("")],
    ["two get --json", ITEMS.map((item) => item.replace("}", ',"node":"n1"}\n')).join("")],
    ["/dump", `{"a":{${A},"version":1,"epoch":1},"b":{${B},"version":2,"epoch":1}}`],
  ])("is read: %s", async (_name, content) => {
    expect(await read("output", content)).toEqual(ENTRIES);
  });

  test("is read from a .json file: one get --json, and an empty listing", async () => {
    const got = `{"key":"a",${A},"version":"1.1","node":"n1"}`;
    expect(await read("a.json", got)).toEqual(ENTRIES.slice(0, 1));
    expect(await read("a.json", '{"items":[],"next":null}')).toEqual([]);
  });
});

describe("a collection", () => {
  const STREAM = '"type":"stream","members":[{"id":"5-0","fields":["a","b"]}]';

  test("is read from one line, and from a response that has all its members", async () => {
    const record = '"key":"a","type":"set","members":[{"member":"x"}]';
    const collection = { type: "set", members: ['{"member":"x"}'] } as const;
    const response = `{${record},"size":1,"offset":0,"next":null,"version":"1.1","node":"n1"}`;
    for (const content of [`{${record}}`, response]) {
      expect(await read("output", content)).toEqual([{ key: "a", value: "null", collection }]);
    }
  });

  test.each([
    ['"type":"tree","members":[]', "expected one of hash, set"],
    ['"type":"set"', 'a set needs "members"'],
    ['"type":"hash","value":{"name":"Ada"}', 'a hash needs "members"'],
    ['"type":"list","items":["a"]', 'a list needs "members"'],
    ['"type":"set","members":1', "expected an array"],
    ['"type":"set","members":[]', "a set can't be empty"],
    ['"type":"set","size":2', "this set lacks members"],
    ['"type":"set","members":[{"member":"x"}],"next":"0.00"', "this set lacks members"],
    ['"type":"set","members":[{"member":"x"},{"member":{"base64":"eA=="}}]', "2 repeats member 1"],
    ['"type":"set","members":[{"member":"x","score":1}]', "member 1 must look like"],
    ['"type":"hash","members":[{"field":"a","value":1}]', "member 1 must look like"],
    ['"type":"zset","members":[{"member":"a","score":1e999}]', "member 1 must look like"],
    ['"type":"list","members":[null]', "member 1 must look like"],
    [STREAM.replace("5-0", "0-0"), "member 1 must look like"],
    [`${STREAM},"lastId":"4-0"`, "no lower than those of its members"],
  ])("is refused with %s", async (fields, problem) => {
    expect(await refusal("a.jsonl", `{"key":"a",${fields}}`)).toContain(problem);
  });

  test.each([
    '{"items":[{"key":"a","type":"set","size":2,"version":"1.1"}],"next":null}',
    '{"a":{"type":"set","size":2,"version":1,"epoch":1}}',
  ])("is refused in %s, which has no members", async (content) => {
    expect(await refusal("output", content)).toContain("this set lacks members");
  });
});

describe("an etcd export", () => {
  const kv = (key: string, more: object) => ({ key: base64(key), mod_revision: 2, ...more });
  const range = (kvs: object[]) => JSON.stringify({ header: { cluster_id: 1 }, kvs });
  const HOST = kv("host", { value: base64("db1") });
  const LEASED = kv("lock", { value: base64("me"), lease: "7587" });

  test("is decoded, also after jq has unwrapped it", async () => {
    const kvs = [HOST, kv("empty", {})];
    for (const content of [range(kvs), JSON.stringify(kvs), lines(kvs)]) {
      expect(await read("output", content)).toEqual([
        { key: "host", value: '"db1"' },
        { key: "empty", value: '""' },
      ]);
    }
  });

  test("never turns a leased key into a permanent one", async () => {
    expect(await refusal("a.json", range([LEASED]))).toContain('"lock": the key has a lease');
    expect(await read("a.json", range([LEASED]), { leaseTtl: 5_000 })).toEqual([
      { key: "lock", value: '"me"', ttl: "5000ms" },
    ]);
  });

  test("skips a key only with --skip-unsupported, and reports it", async () => {
    const content = range([HOST, LEASED, kv("k".repeat(16_385), {})]);
    expect(await refusal("a.json", content, { leaseTtl: 1 })).toContain("the key is over 16384");
    expect(await read("a.json", content, { skipUnsupported: true })).toHaveLength(1);
    expect((await notes("a.json", content, { skipUnsupported: true })).slice(1)).toEqual([
      'Skipped 1 key (the key has a lease): "lock"',
      `Skipped 1 key (the key is over 16384 bytes long): "${"k".repeat(60)}…"`,
    ]);
  });
});

describe("a Consul export", () => {
  const EXPORT = [
    { key: "app/", flags: 0, value: "" },
    { key: "app/host", flags: 42, value: base64("db1") },
    { key: "app/raw", flags: 0, value: base64("\xff\0") },
  ];
  const API = EXPORT.map(({ key, flags, value }) => ({
    LockIndex: 0,
    Key: key,
    Flags: flags,
    Value: value || null,
    ModifyIndex: 9,
  }));

  test.each([
    ["consul kv export", JSON.stringify(EXPORT, null, "\t")],
    ["jq -c .[]", lines(EXPORT)],
    ["the HTTP API", JSON.stringify(API)],
  ])("is decoded, with notes on folders and flags: %s", async (_name, content) => {
    expect(await read("output", content)).toEqual([
      { key: "app/", value: '""' },
      { key: "app/host", value: '"db1"' },
      { key: "app/raw", value: '"/wA="', raw: true },
    ]);
    expect((await notes("output", content)).join()).toMatch(/folders.*flags/);
  });
});

test.each([
  '{"items":[{"key":"a","bytes":3,"version":"1.1"}],"next":null}',
  '{"items":[],"prefixes":["a/"],"next":null}',
])("a listing without all keys and values is refused: %s", async (content) => {
  expect(await refusal("a.json", content)).toContain("this listing leaves out");
});

test("an object that only resembles an export is read as keys and values", async () => {
  const keysOf = async (content: string, options?: InputOptions) =>
    (await read("output", content, options)).map(({ key }) => key);
  expect(await keysOf('{"items":[1,2],"next":null}')).toEqual(["items", "next"]);
  expect(await keysOf('{"header":{"height":3},"a":{"value":1}}')).toEqual(["header", "a"]);
  const page = '{"items":[],"next":null}';
  expect(await keysOf(page, { plainObject: true })).toEqual(["items", "next"]);
});

test("fields are selected like columns, and a numeric key keeps its digits", async () => {
  const content = '{"id":12345678901234567890,"user":{"name":"Ada"},"flags":36}\n';
  const options = { keyColumn: "id", valueColumn: "user" };
  expect(await read("output", content, options)).toEqual([
    { key: "12345678901234567890", value: '{"name":"Ada"}' },
  ]);
  expect(await notes("a.jsonl", content, options)).toEqual(['Ignored the fields "flags".']);
});

test("a ttl with until: is a Unix time, and what has expired is left out", async () => {
  const [past, future] = ["until:2001-01-01T00:00Z", "until:2100-01-01T01:00:00.5+01:00"];
  const expiresAtMs = Date.UTC(2100, 0, 1) + 500;
  const hash = (key: string, ...ttls: string[]) => {
    return { key, type: "hash", members: ttls.map((ttl) => ({ field: ttl, value: "", ttl })) };
  };
  const strings = [past, future].map((ttl) => ({ key: ttl, value: 1, ttl }));
  const entries = await read(
    "a.jsonl",
    lines([...strings, hash("a", past), hash("b", past, future)]),
  );
  const members = [JSON.stringify({ field: future, value: "", expiresAtMs })];
  expect(entries).toMatchObject([
    { key: future, expiresAtMs },
    { key: "b", collection: { members } },
  ]);
});

test("a bare ttl is seconds", async () => {
  const records = [60, "60", null].map((ttl, key) => ({ key: `${key}`, value: 1, ttl }));
  const entries = await read("a.jsonl", lines(records));
  expect(entries.map(({ ttl }) => ttl)).toEqual(["60s", "60s", undefined]);
});

test.each([
  ["line 1: invalid JSON: the file is empty", ""],
  ["line 2: invalid JSON: trailing comma", '{"a":1,\n"b":2,\n}'],
  ["line 2: invalid JSON: trailing comma", '[\n{"key":"a","value":1},\n]'],
  ["line 2: invalid JSON: missing comma", '{"a":1\n"b":2}'],
  ["line 2: invalid JSON: comments", '{\n// why\n"a":1}'],
  ["line 2: invalid JSON: strings need straight double quotes", "{\n'a':1}"],
  ['line 2: invalid JSON: unexpected "NaN"', '{"a":\nNaN}'],
  ["line 2: invalid JSON: a number must not start with 0", '{"a":\n007}'],
  ["line 2: invalid JSON: invalid escape", '{"a":\n"C:\\data"}'],
  ["line 2: invalid JSON: a string is not closed", '{\n"a":"x,\n"b":"y"}'],
  ["line 2: invalid JSON: invisible character U+00A0", '{\n"a":\u00a01}'],
  ["line 2: invalid JSON: unexpected end", '{"a":1,\n"b":2\n\n'],
  ["line 2: invalid JSON: more text after the end", "[]\n[]"],
  ['line 2: the key "a" already appears in line 1', '{"a":1,\n"a":2}'],
  ["use --format jsonl", '{"key":"a","value":1}\n{"key":"b","value":1}\n'],
  ["this may be one entry or several keys", '{"key":"a","value":1}'],
  ["this may be one entry or several keys", '{"key":"a","value":1,"ttl":"1h"}'],
  ['the entries seem to be in "data"', '{"data":[{"key":"a","value":1}],"total":1}'],
  ["more keys follow", '{"items":[{"key":"a","value":1,"version":"1.1"}],"next":"a"}'],
  ["error response (not_found)", '{"error":"not_found","message":"No.","key":"a"}'],
  ["a node's status", '{"role":"leader","epoch":1,"watermark":1,"data":{"a":1}}'],
  ["/admin/store", '{"store":{"a":1}}'],
  ["contains no keys", '{"header":{"cluster_id":1},"count":4}'],
  ["etcd's v2 API", '{"action":"get","node":{"dir":true,"nodes":[]}}'],
  ["Consul, but its value is not base64", '[{"key":"a","flags":0,"value":"db1"}]'],
  ['line 3: the field "x" is unknown', '{"next":null,"items":\n[\n{"key":"a","value":1,"x":1}]}'],
])("JSON is refused with: %s (%#)", async (message, content) => {
  expect(await refusal("a.json", content)).toContain(message);
});

test.each([
  ["line 2: invalid JSON: unexpected end", '{"key":"b","value":"ab'],
  ["line 2: invalid JSON: unexpected end", '{"key":"b","value":12'],
  ["line 2: invalid JSON: trailing comma", '{"key":"b","value":1},'],
  ["line 2: invalid JSON: invisible character U+FEFF", '\ufeff{"key":"b","value":1}'],
  ['line 2: expected either the field "value"', '{"key":"b"}'],
  ['line 2: the field "value" appears twice', '{"key":"b","value":1,"value":2}'],
  ['line 2: the ttl "[30]" is not', '{"key":"b","value":1,"ttl":[30]}'],
  ["is not a time with a zone", '{"key":"b","value":1,"ttl":"until:2100-01-01T00:00:00"}'],
  ["is not a time with a zone", '{"key":"b","value":1,"ttl":"until:2100-02-30T00:00:00Z"}'],
  ["does not fit a 64-bit float", '{"key":"b","value":12345678901234567890}'],
])("JSON Lines are refused with: %s (%#)", async (message, line) => {
  expect(await refusal("a.jsonl", `{"key":"a","value":1}\n${line}`)).toContain(message);
});
