import { describe, expect, test } from "bun:test";
import { readdirSync, truncateSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { scriptOf } from "#server/redis/scripts/cache.ts";
import { formatManifest, parseManifest } from "#server/redis-aof/manifest.ts";
import { RedisFileError, type RedisRecord } from "#server/redis-files/records.ts";
import { type Line, times } from "../../../redis/wire.ts";
import { toRdb } from "../../../support/data/rdb-files.ts";
import { forAll } from "../../../support/runner/for-all.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { cases } from "../../../support/runner/tier.ts";
import { fileOf, type Options, replayed, withFiles } from "./replayed.ts";

const newDirectory = temporaryDirectories();
const NOW_MS = 1_800_000_000_000;

function read(bytes: string, options?: Partial<Options>) {
  const directory = withFiles(newDirectory(), { aof: bytes });
  const defaults = { temporaryDirectory: directory, nowMs: NOW_MS };
  return replayed(join(directory, "aof"), { ...defaults, ...options });
}

function readDirectory(files: Record<string, string>, options?: Partial<Options>) {
  const directory = withFiles(newDirectory(), files);
  return replayed(directory, { temporaryDirectory: directory, ...options });
}

async function refusalOf(reading: Promise<unknown>): Promise<string> {
  const error = await reading.catch((thrown) => thrown);
  expect(error).toBeInstanceOf(RedisFileError);
  return (error as Error).message;
}

describe.each([
  ["in memory", {}],
  ["with every key in the spill", { memoryBytes: 0 }],
])("a replay %s", (_, options) => {
  const keysAfter = async (...lines: Line[]) => (await read(fileOf(...lines), options)).keys;

  test("lets no key or field expire, and keeps their times", async () => {
    const keys = await keysAfter(
      ...["SET saved 1 PXAT 5", "INCR saved", "PERSIST saved", "RPUSH old a", "PEXPIREAT old 7"],
      ...["RPUSH old b", "HSET h a 1 b 1", "HPEXPIREAT h 9 FIELDS 2 a b", "HINCRBY h b 1"],
      ...["HPERSIST h FIELDS 1 a", "SET relative v EX 5"],
    );
    expect(keys).toEqual({
      "0:saved": ["2"],
      "0:old": ["=a", "=b", "list until 7"],
      "0:h": ["a=1", "b=2 until 9", "hash"],
      "0:relative": [`v until ${NOW_MS + 5_000}`],
    });
  });

  test("follows keys through databases", async () => {
    const keys = await keysAfter(
      ...["SET gone 1", "FLUSHALL", "SET a 1", "SET b 2", "SWAPDB 0 3", "SET c 3", "MOVE c 3"],
      ...["SELECT 3", "COPY a db DB 0", "COPY a db", "MOVE b 5", "SELECT 5", "FLUSHDB"],
    );
    expect(keys).toEqual({ "3:a": ["1"], "3:c": ["3"], "3:db": ["1"], "0:db": ["1"] });
  });

  test("gives SORT the keys that it finds while it runs", async () => {
    const keys = await keysAfter("RPUSH l a b", "MSET wa 2 wb 1", "SORT l BY w* GET w* STORE l");
    expect(keys["0:l"]).toEqual(["=1", "=2", "list"]);
  });

  test("runs the scripts of Redis 6, also one that fails after a write", async () => {
    const source = "redis.call('select', 1) redis.call('set', 'n', redis.call('incr', KEYS[1]))";
    const keys = await keysAfter(
      ["SCRIPT", "LOAD", source],
      ...times(2, () => `EVALSHA ${scriptOf(source).sha} 1 k`),
      ["EVAL", "redis.call('set', 'a', ARGV[1]) redis.call('lpush', 'a', 1)", "0", "v"],
    );
    expect(keys).toEqual({ "1:k": ["2"], "1:n": ["2"], "0:a": ["v"] });
  });

  test("gives each script of Redis 6 the random numbers that it had", async () => {
    const draw = ["EVAL", "redis.call('rpush', 'l', math.random(1e9))", "0"];
    // Redis 6.2 has stored these.
    expect(await keysAfter(draw, draw)).toEqual({ "0:l": ["=170828037", "=170828037", "list"] });
  });

  test("converts a script's large numbers as Redis does", async () => {
    const source =
      "redis.call('set', 'a', string.format('%x', cmsgpack.unpack(cmsgpack.pack(1e19))))";
    expect(await keysAfter(["EVAL", source, "0"])).toEqual({ "0:a": ["8ac7230489e80000"] });
  });

  const LARGE = "x".repeat(30_001);
  const LONG = "k".repeat(20_000);
  const REFUSED = expect.stringMatching(/^a value is larger than [^u]*$/);
  const EXPIRED = expect.stringMatching(/ is larger than .* until 5$/);
  const readLimited = (bytes: string) => read(bytes, { ...options, stringBytesMax: 30_000 });
  const baseWith = (key: string, value: string) =>
    toRdb([{ kind: "string", db: 0, key, value, expiresAtMs: undefined }]).toString("latin1");

  test.each([
    ["the base", baseWith("k", LARGE)],
    ["MSET", fileOf(`MSET k ${LARGE} other 1`, "DEL other")],
    ["SETBIT", fileOf("SETBIT k 999999 1", "APPEND k x")],
    ["HSET", fileOf("HSET k a 1", `HSET k b ${LARGE}`, "HSET k c 1")],
  ])("refuses a large value from %s only if its key remains", async (_, start) => {
    const after = async (...lines: Line[]) => (await readLimited(start + fileOf(...lines))).keys;
    expect(await after("RENAME k l", "MOVE l 1")).toEqual({ "1:l": [REFUSED] });
    expect(await after("PEXPIREAT k 5")).toEqual({ "0:k": [EXPIRED] });
    expect(await after("UNLINK k")).toEqual({});
    expect(await after("FLUSHDB")).toEqual({});
    expect(await after("MSET k 1", "INCR k")).toEqual({ "0:k": ["2"] });
    expect(await after("SET a 1", "RENAME a k")).toEqual({ "0:k": ["1"] });
    expect(await after("SADD a 1", "ZUNIONSTORE k 1 a", "ZREM k 1", "DEL a")).toEqual({});
    expect(await refusalOf(after("BITOP NOT a k"))).toContain("uses what kvnode can't hold");
  });

  test("does not trust the TTL of a refused key that may have been emptied", async () => {
    const file = fileOf(`RPUSH k ${LARGE}`, "PEXPIREAT k 5", "LPOP k", "RPUSH k new");
    expect((await readLimited(file)).keys).toEqual({ "0:k": [REFUSED] });
  });

  test("refuses a long key only if it remains", async () => {
    const start = baseWith(LONG, "1") + fileOf(`DEL ${LONG}`, `SADD ${LONG}2 a`);
    expect((await read(start + fileOf(`SREM ${LONG}2 a`), options)).keys).toEqual({});
    const { keys } = await read(start + fileOf(`PEXPIREAT ${LONG}2 5`), options);
    expect(Object.values(keys)).toEqual([[EXPIRED]]);
  });

  test.each([
    ["JSON.SET k $ secret", /^has the command JSON.SET at offset 27, which kvnode lacks; let/],
    ["LPUSH a secret", /LPUSH at offset 27, which kvnode refuses \(WRONGTYPE\)/],
    ["XADD s DELREF 1-1 f secret", /XADD at offset 27, which kvnode refuses \(ERR\)/],
    ["HSETEX h secret FIELDS 1 a b", /HSETEX at offset 27, which kvnode refuses/],
    ["SWAPDB 0 16", /only databases 0 to 15/],
    ["SET secret", /SET at offset 27, which has the wrong length/],
    ["CONFIG SET requirepass secret", /CONFIG at offset 27, which kvnode can't replay/],
    ["RESTORE k 0 secret-payload", /RESTORE at offset 27, which has a payload that has a wrong/],
    [`EVALSHA ${"0".repeat(40)} 0`, /names a script that the file lacks/],
    ["EVAL redis.pcall('secret!') 0", /has a command at offset 27, which kvnode lacks/],
  ])("refuses %s without showing its values", async (line, message) => {
    const refusal = await refusalOf(keysAfter("SET a 1", line));
    expect(refusal).toMatch(message);
    expect(refusal).not.toContain("secret");
  });
});

describe("an RDB base", () => {
  const string = (key: string, db = 0): RedisRecord => {
    return { kind: "string", db, key, value: "1", expiresAtMs: key === "old" ? 5 : undefined };
  };
  const library = (name: string) => `#!lua name=${name}\nreturn`;
  const BASE = toRdb([
    ...["a", "b"].map((name) => ({ kind: "library", source: library(name) }) as const),
    ...[string("old"), string("kept"), string("flushed", 1), string("swapped", 2)],
    string("beyond", 20),
  ]).toString("latin1");
  const COMMANDS = fileOf(
    ...["PERSIST old", "INCR old", "FUNCTION DELETE a", "SWAPDB 2 1", "SELECT 2", "FLUSHDB"],
  );
  const KEYS = {
    [library("b")]: [],
    "0:old": ["2"],
    "0:kept": ["1"],
    "1:swapped": ["1"],
    "20:beyond": [expect.stringContaining("only databases")],
  };

  test("may precede the commands of one file, as in Redis 6", async () => {
    expect(await read(BASE + COMMANDS)).toEqual({ dialect: "redis", droppedBytes: 0, keys: KEYS });
  });

  test("is verified before the first record", async () => {
    const manifest = "file base.rdb seq 1 type b\nfile more seq 1 type i\n";
    const files = { "x.manifest": manifest, "base.rdb": BASE, more: COMMANDS };
    expect((await readDirectory(files)).keys).toEqual(KEYS);
    const damaged = { ...files, "base.rdb": BASE.replace("kept", "kepu") };
    expect(await refusalOf(readDirectory(damaged))).toMatch(/^has a file, base.rdb, .*checksum/);
  });
});

describe("a torn file", () => {
  const WHOLE = `${fileOf("SET a 1")}#TS:1700000000\r\n`;
  const LAST = fileOf("MULTI", "SET a 2", "SET b 0123456789", "EXEC");

  test("loses only its last transaction, wherever that is cut off", async () => {
    for (let length = 1; length < LAST.length; length += 1 + (length % 2)) {
      const bytes = WHOLE + LAST.slice(0, length);
      const { keys, droppedBytes } = await read(bytes, { loadsTruncated: true });
      expect({ keys, droppedBytes }).toEqual({ keys: { "0:a": ["1"] }, droppedBytes: length });
    }
  });

  test("is refused unless that is allowed", async () => {
    const refusal = await refusalOf(read(WHOLE + LAST.slice(0, 30)));
    expect(refusal).toMatch(/^ends within the transaction at offset 43; .*redis-check-aof/);
  });

  test("is refused if another file follows", async () => {
    const manifest = "file a seq 1 type i\nfile b seq 2 type i\n";
    const files = { "x.manifest": manifest, a: `${WHOLE}*2\r\n`, b: "" };
    const refusal = await refusalOf(readDirectory(files, { loadsTruncated: true }));
    expect(refusal).toMatch(/^has a file, a, that ends within the command at offset 43/);
  });
});

describe("a damaged file", () => {
  test.each([
    "*1\r\n$9000000000\r\n",
    "*2000000000\r\n",
    "*0\r\n",
    "*-1\r\n",
    "*1\r\n$-1\r\n",
    "*1\r\n$1\r\nab\r\n",
    "*1\r\n+OK\r\n",
    "SET a 1\r\n",
    "\0\0\0\0",
    `*${"0".repeat(40)}1\r\n`,
  ])("is refused at %j, even if it may be torn", async (damage) => {
    const reading = read(fileOf("SET a 1") + damage, { loadsTruncated: true });
    expect(await refusalOf(reading)).toStartWith("is damaged at offset 27");
  });

  test("is refused if a large argument does not end where it claims", async () => {
    const directory = withFiles(newDirectory(), { aof: "*1\r\n$400000000\r\n" });
    truncateSync(join(directory, "aof"), 2 ** 29);
    const reading = replayed(join(directory, "aof"), { temporaryDirectory: directory });
    expect(await refusalOf(reading)).toStartWith("is damaged at offset 0");
  });

  test("is read or refused, whatever is changed", async () => {
    const file = fileOf(
      ...["SELECT 1", "MULTI", "XADD s MAXLEN = 5 LIMIT 9 1-1 f v", "EXEC", "MOVE s 2"],
      "SWAPDB 1 2",
      ...["HSET h f v", "COPY h i DB 3", "FUNCTION DELETE f", "ZADD z 1 a"],
    );
    const edit = fc.tuple(fc.nat(file.length), fc.nat(2), fc.constantFrom(..."*$#\r\n-019 \xff"));
    for (const edits of await fc.sample(fc.array(edit, { minLength: 1, maxLength: 2 }), {
      numRuns: cases(200),
    })) {
      const bytes = edits.reduce(
        (text, [at, removed, added]) => text.slice(0, at) + added + text.slice(at + removed),
        file,
      );
      await read(bytes).catch((error) => expect(error, bytes).toBeInstanceOf(RedisFileError));
    }
  });
});

describe("a manifest", () => {
  test("gives the base first and no history, and each file starts in database 0", async () => {
    const manifest = [
      "# a comment",
      "file old seq 1 type h",
      "file 'it\\'s' seq 7 type i startoffset 5 endoffset 9",
      'seq 2 type b file "a\\x20\\"b\\""',
      "",
    ].join("\n");
    const files = { "it's": fileOf("APPEND a 2"), 'a "b"': fileOf("SET a 1", "SELECT 1") };
    const read = readDirectory({ "x.manifest": manifest, "temp-x.manifest": "", ...files });
    expect(await read).toEqual({ dialect: undefined, droppedBytes: 0, keys: { "0:a": ["12"] } });
  });

  test.each([
    ["", "line 1 is missing"],
    ["file a seq 1 type b", "line 1 is cut off"],
    ["file a seq 1 type b\nfile a seq 2 type b\n", "line 2 names a second base"],
    ["file a seq 2 type i\nfile a seq 2 type i\n", "line 2 is out of order"],
    ["file ../a seq 1 type b\n", "line 1 does not describe"],
    ["file a seq 1 type x\n", "line 1 does not describe"],
    ['file "a seq 1 type b\n', "line 1 does not describe"],
    ["file a seq 1 type b\nfile b seq 1 type i\n", "lists b, which is missing"],
  ])("%j is refused", async (manifest, message) => {
    expect(await refusalOf(readDirectory({ "x.manifest": manifest, a: "" }))).toContain(message);
  });

  test("keeps any name", async () => {
    const names = fc.string({ unit: "grapheme", minLength: 1, maxLength: 8 });
    await forAll(cases(200), [names.filter((name) => !/[/\\\0]/.test(name))], (name) => {
      const entries = [{ name, sequence: 3, type: "base" } as const];
      expect(parseManifest(Buffer.from(formatManifest(entries)))).toEqual(entries);
    });
  });

  test("is read or refused, whatever its words are", async () => {
    const word = fc.constantFrom(..."file seq type b i 1 ' \" \\ # \n".split(" "), " ", " ");
    await forAll(cases(1_000), [fc.array(word, { maxLength: 30 })], (words) => {
      try {
        parseManifest(Buffer.from(`${words.join("")}\n`));
      } catch (error) {
        expect(error).toBeInstanceOf(RedisFileError);
      }
    });
  });
});

test("large collections pass through the spill, which leaves no file", async () => {
  const temporaryDirectory = newDirectory();
  const values = times(2_500, (at) => `${at}`.padEnd(40));
  const file = fileOf(
    ["RPUSH", "from", ...values],
    ["SADD", "set", ...values],
    ...times(300, () => "RPOPLPUSH from to"),
  );
  expect(await read(file, { temporaryDirectory, memoryBytes: 65_536 })).toEqual(await read(file));
  expect(readdirSync(temporaryDirectory)).toEqual([]);
});

test("a temporary directory that can't be written is named", async () => {
  const temporaryDirectory = join(newDirectory(), "absent");
  const reading = read(fileOf("SET a 1"), { temporaryDirectory, memoryBytes: 0 });
  expect(await refusalOf(reading)).toStartWith(`needs a temporary file in ${temporaryDirectory}`);
});

test("a signal stops a replay", async () => {
  const signal = AbortSignal.abort(new Error("stopped"));
  await expect(read(fileOf("INCR a").repeat(5_000), { signal })).rejects.toThrow("stopped");
});
