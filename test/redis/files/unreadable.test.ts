/** `kvnode redis-server` never takes a file that it can't reach for a removed one. */
import { dlopen } from "bun:ffi";
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { chmodSync, chownSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { disk } from "#server/redis-server/files/disk.ts";
import { runShell, sendShutdown } from "../../support/processes/beside-files.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { keysAtStart, launch, putRdb, start } from "./in-process.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const APPEND_ONLY = ["--appendonly", "yes"];
const NOBODY = 65_534;

afterEach(() => void mock.restore());

/** Gives the directory to a user other than root, whom no mode would restrict, and acts as it. */
function asOwnerOf(directory: string): Disposable {
  if (process.getuid?.() !== 0) return new DisposableStack();
  for (const name of [".", ...readdirSync(directory, { recursive: true, encoding: "utf8" })]) {
    chownSync(join(directory, name), NOBODY, NOBODY);
  }
  // `seteuid` would not do, because access(2) checks the real user.
  const { setresuid } = dlopen("libc.so.6", {
    setresuid: { args: ["u32", "u32", "u32"], returns: "i32" },
  }).symbols;
  expect(setresuid(NOBODY, NOBODY, 0)).toBe(0);
  return { [Symbol.dispose]: () => void setresuid(0, 0, 0) };
}

/** Returns a directory whose RDB file has the key a. Its other files also have the key b. */
async function withOldRdb(): Promise<string> {
  const directory = newDirectory();
  putRdb(directory, ["a"]);
  const node = await start(directory, APPEND_ONLY);
  await node.ask("SET b 1");
  await sendShutdown(node.port, "NOSAVE");
  await node.ended;
  return directory;
}

/** Resolves to the error's message, or to undefined if the node has started. */
async function refusalIn(directory: string, flags?: string[]): Promise<string | undefined> {
  const node = launch(directory, flags);
  return await node.ready.then(node.stop).then(
    () => undefined,
    (error) => error.message,
  );
}

test("a data directory that can't be searched is not replaced by an older save", async () => {
  const directory = await withOldRdb();
  const data = join(directory, "kvnode-data");
  const names = readdirSync(directory);
  {
    using _ = asOwnerOf(directory);
    chmodSync(data, 0o600);
    const refusal = await refusalIn(directory);
    chmodSync(data, 0o700);
    expect(refusal).toContain("chmod -R u+rwX");
  }
  expect(readdirSync(directory)).toEqual(names);
  expect(await keysAtStart(directory)).toBe("ab");
});

test("unused append-only files that can't be reached bring back no older save", async () => {
  const directory = await withOldRdb();
  using _ = asOwnerOf(directory);
  chmodSync(join(directory, "appendonlydir"), 0o600);
  const keys = await keysAtStart(directory);
  chmodSync(join(directory, "appendonlydir"), 0o700);
  expect(keys).toBe("ab");
});

test("an append-only file that can't be examined is not called missing", async () => {
  const directory = await withOldRdb();
  const loop = 'for file in *.incr.aof; do rm "$file"; ln -s "$file" "$file"; done';
  runShell(loop, join(directory, "appendonlydir"));
  expect(await refusalIn(directory, APPEND_ONLY)).toContain("form a loop");
});

test("a start goes on without a copy of the last save, unless the disk is failing", async () => {
  const directory = await withOldRdb();
  const copy = spyOn(disk, "copy");
  const failWith = (code: string) =>
    copy.mockRejectedValue(Object.assign(new Error(code), { code, syscall: "copyfile" }));
  failWith("EIO");
  expect(await refusalIn(directory)).toContain("EIO");
  failWith("EPERM");
  expect(await keysAtStart(directory)).toBe("ab");
  expect(copy).toHaveBeenCalledTimes(2);
});
