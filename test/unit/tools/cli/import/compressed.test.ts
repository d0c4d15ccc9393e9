/** Compressed input is imported completely or not at all, and other file types are identified. */
import { describe, expect, test } from "bun:test";
import { brotliCompressSync, constants, gzipSync, zstdCompressSync } from "node:zlib";
import { zipSync } from "fflate";
import { importFiles } from "../../../../support/in-process/import-files.ts";
import { has } from "../../../../support/runner/needs.ts";

const { directory, read, refusal } = importFiles();

const TABLE = Buffer.from("key,value\na,1003\nb,1003\nc,1003\n");
const ENTRIES = ["a", "b", "c"].map((key) => ({ key, value: '"1003"' }));
const SKIPPABLE_FRAME = Buffer.from("502a4d180100000000", "hex");

const zstd = (bytes: Buffer) =>
  zstdCompressSync(bytes, { params: { [constants.ZSTD_c_checksumFlag]: 1 } });
const zip = (level: 0 | 6) => Buffer.from(zipSync({ "a.csv": TABLE }, { level }));

describe.each<[string, Buffer]>([
  ["a.csv.gz", gzipSync(TABLE)],
  ["a.csv.zst", zstd(TABLE)],
  ["stored.zip", zip(0)],
  ["deflated.zip", zip(6)],
  ["a.csv.br", brotliCompressSync(TABLE)],
])("%s", (name, packed) => {
  test("is read", async () => {
    expect(await read(name, packed)).toEqual(ENTRIES);
  });

  test("is refused wherever it is truncated", async () => {
    for (let length = 0; length < packed.length; length++) {
      expect(await refusal(name, packed.subarray(0, length))).toContain("damaged or truncated");
    }
  });

  test("is refused with rows appended to it", async () => {
    const appended = Buffer.concat([packed, Buffer.from("\0d,1\n")]);
    expect(await refusal(name, appended)).toContain("damaged or truncated");
  });

  // Brotli has no checksum.
  if (name.endsWith(".br")) return;

  test("never yields different entries if a byte is changed", async () => {
    for (const [at, byte] of packed.entries()) {
      const result = await read(name, packed.with(at, byte ^ 1)).catch((error: Error) => error);
      if (result instanceof Error) expect(result.name).toBe("CommandError");
      else expect(result).toEqual(ENTRIES);
    }
  });
});

test.each<[string, (bytes: Buffer) => Buffer]>([
  ["gzip", gzipSync],
  ["zstd", zstd],
  ["pzstd", (bytes) => Buffer.concat([SKIPPABLE_FRAME, zstd(bytes)])],
])("all frames of %s are read, and the last one must be complete", async (_name, compress) => {
  const frames = Buffer.concat([compress(TABLE.subarray(0, 14)), compress(TABLE.subarray(14))]);
  expect(await read("a.csv", frames)).toEqual(ENTRIES);
  expect(await refusal("a.csv", frames.subarray(0, -5))).toContain("damaged or truncated");
});

test("a compressed file inside a zip is read", async () => {
  expect(await read("a.zip", zipSync({ "a.csv.gz": gzipSync(TABLE) }))).toEqual(ENTRIES);
});

test.if(has("zip"))("the archives of zip(1) are read or explained", async () => {
  await Bun.write(`${directory}/table.csv`, TABLE);
  const archive = async (name: string, ...flags: string[]) => {
    await Bun.$`zip -q ${flags} ${name} table.csv`.cwd(directory);
    return Bun.file(`${directory}/${name}`).bytes();
  };
  expect(await read("a.zip", await archive("zip64.zip", "-fz"))).toEqual(ENTRIES);
  expect(await read("a.zip", await archive("descriptor.zip", "-fd"))).toEqual(ENTRIES);
  expect(await refusal("a.zip", await archive("secret.zip", "-P", "x"))).toContain("encrypted");
});

test.each<[string, string | Uint8Array]>([
  ["manifest of Redis", "file appendonly.aof.1.base.rdb seq 1 type b\n"],
  ["use kvnode restore", '{"kvnode":"backup","format":1}\n{"key":"a","value":1}\n'],
  ["etcd snapshot", Buffer.from(`${"00".repeat(16)}edda0ced02000000`, "hex")],
  ["tar archive", gzipSync(`${"a.csv".padEnd(257, "\0")}${"ustar".padEnd(255, "\0")}${TABLE}`)],
  ["SQLite database", "SQLite format 3\0"],
  ["HTML or XML", "<!DOCTYPE html>\n<title>404</title>"],
  ["xz -dc", Buffer.from("fd377a585a00", "hex")],
  ["workbook", zipSync({ "[Content_Types].xml": new Uint8Array(3) })],
  ["contains 2 files", zipSync({ "a.csv": TABLE, "b.csv": TABLE })],
  ["damaged", Buffer.concat([zip(0), zip(0)])],
  ["binary file", Buffer.from("89504e470d0a1a0a0000000d", "hex")],
])("an unsupported file type is identified: %s (%#)", async (message, content) => {
  expect(await refusal("file", content)).toContain(message);
});
