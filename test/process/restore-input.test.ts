/** `kvnode restore` from pipes, and `--verify`. */
import { afterAll, expect, test } from "bun:test";
import { hash } from "node:crypto";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { freePorts } from "../support/processes/free-port.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { runShell } from "../support/processes/shell.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const cwd = newDirectory();

/** Returns the keys, and leaves the store empty. */
async function takeKeys(): Promise<string[]> {
  const items = (await call("GET", `${url}/kv`)).body.items as { key: string }[];
  for (const { key } of items) await call("DELETE", `${url}/kv/${key}`);
  return items.map(({ key }) => key);
}

const group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
const url = group.leader.url;
for (const key of "abc") await call("PUT", `${url}/kv/${key}`, { value: key.repeat(50_000) });
const plain = await (await fetch(`${url}/backup`)).text();
await Bun.write(join(cwd, "plain"), plain);
await Bun.write(join(cwd, "gzip"), gzipSync(plain));
await Bun.write(join(cwd, "zstd"), zstdCompressSync(plain));
await takeKeys();
afterAll(() => group.stop());

test.each([
  "cat plain | kvnode restore -",
  "kvnode restore - <gzip",
  "kvnode restore <(cat zstd)",
  "mkfifo pipe; cat gzip >pipe & kvnode restore pipe",
])("%s restores every key and leaves no temporary file", async (script) => {
  const TMPDIR = newDirectory();
  const { code, stderr } = await runShell(script, { cwd, env: { KVNODE_URL: url, TMPDIR } });
  expect({ code, stderr }).toEqual({ code: 0, stderr: "Restored 3 entries.\n" });
  expect([await takeKeys(), readdirSync(TMPDIR)]).toEqual([["a", "b", "c"], []]);
});

test.each([
  ["nothing", () => "", "is empty"],
  ["a truncated backup", () => plain.slice(0, -1), "is truncated"],
  ["gzip without its last byte", () => gzipSync(plain).subarray(0, -1), "is truncated"],
  ["zstd without its end", () => unfinishedZstd(plain), "is truncated"],
  ["a wrong number of entries", () => plain.replace('"entries":3', '"entries":1'), "damaged"],
  ["a wrong number of resets", () => plain.replace('"resets":0', '"resets":1'), "damaged"],
  ["a line that is not JSON", () => plain.replace('{"key":"b"', '{"key":"b'), "damaged"],
  ["bytes that are not UTF-8", () => Buffer.from(plain.replace("bb", "\xff"), "latin1"), "damaged"],
  ["a line of an unknown kind", () => withLines('{"value":1,"key":"d"}'), "damaged"],
  ["a few bytes of another format", () => Buffer.from([0x52, 0xff]), "is not a kvnode backup"],
])("a stream with %s writes nothing", async (_, stdin, reason) => {
  const { code, stderr } = await runKvnode(["restore", "-", "--node", url], { stdin: stdin() });
  expect(stderr).toMatch(new RegExp(`^kvnode: The standard input .*${reason}.*\n$`));
  expect([code, await takeKeys()]).toEqual([2, []]);
});

test.each([
  ['{"in":"H00000000000","member":{"field":"f"}}', "not a member of a hash"],
  ['{"in":"L00000000000","member":{"value":"v"}}', '"position" is missing'],
])("a backup with the line %s writes nothing", async (line, reason) => {
  const stdin = withLines(line);
  const { code, stderr } = await runKvnode(["restore", "-", "--node", url], { stdin });
  expect([code, stderr, await takeKeys()]).toEqual([2, expect.stringContaining(reason), []]);
});

test("the last line of a key decides, and the key counts once", async () => {
  const lines = ['{"key":"a"}', '{"key":"b","value":2}', '{"key":"c","value":3,"ends":-1}'];
  const stdin = withLines(...lines);
  const { stdout } = await runKvnode(["restore", "-", "--json", "--node", url], { stdin });
  expect(JSON.parse(stdout)).toEqual({ file: "-", entries: 1, expired: 1 });
  expect((await call("GET", `${url}/kv/b`)).body.value).toBe(2);
  expect(await takeKeys()).toEqual(["b"]);
});

/** The backup with more lines, and with a checksum that covers them. */
function withLines(...lines: string[]): string {
  const text = [...plain.split("\n").slice(0, -2), ...lines, ""].join("\n");
  const end = { moment: 0, entries: 3 + lines.length, resets: 0, sha256: hash("sha256", text) };
  return `${text}${JSON.stringify(end)}\n`;
}

/** All of the text decompresses, so only the decoder can notice that a frame is unfinished. */
function unfinishedZstd(text: string): Buffer {
  return Buffer.concat([zstdCompressSync(text), zstdCompressSync("more").subarray(0, 6)]);
}

test.each([
  ["a pipe without a writer", "mkfifo p; kvnode restore p"],
  ["a writer that stalls", "mkfifo p; exec 3<>p; head -c 20 $GZIP >&3; kvnode restore - <p"],
])("restore times out on %s", async (_, script) => {
  const launch = { cwd: newDirectory(), env: { KVNODE_URL: url, GZIP: join(cwd, "gzip") } };
  const { code, stderr } = await runShell(`${script} --timeout 300ms`, launch);
  expect(stderr).toMatch(/^kvnode: .* was silent for 300ms: .*--timeout\.\n$/);
  expect(code).toBe(2);
});

test("--verify checks a backup without a node", async () => {
  const launch = { cwd, env: { KVNODE_URL: `127.0.0.1:${freePorts(1)[0]}` } };
  const good = await runKvnode(["restore", "--verify", "zstd", "--json"], launch);
  expect([good.code, JSON.parse(good.stdout)]).toEqual([
    0,
    { file: "zstd", entries: 3, made: expect.any(String) },
  ]);
  const stdin = plain.replace("bbb", "bcb");
  const bad = await runKvnode(["restore", "--verify", "-"], { ...launch, stdin });
  expect([bad.code, bad.stdout, bad.stderr]).toEqual([2, "", expect.stringContaining("damaged")]);
});
