/** The commands that keep data in TMPDIR, when it is unusable, fills up, or they are stopped. */
import { afterAll, beforeEach, describe, expect, test } from "bun:test";
import { readdirSync, readlinkSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { showTime } from "#tools/cli/archive/times.ts";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { dumpServer, runCommands } from "../support/data/redis-dataset.ts";
import { hasPrivateVolumes, PrivateVolume } from "../support/faults/private-volume.ts";
import { canMount, mountReadOnly, type SmallDisk } from "../support/faults/small-disk.ts";
import {
  type Finished,
  KVNODE_COMMAND,
  runKvnode,
  startKvnode,
} from "../support/processes/kvnode-process.ts";
import { hasLinux } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";
import { Archived, startSingle } from "./archive/archived.ts";

const MIB = 1024 ** 2;
const newDirectory = temporaryDirectories();
const cwd = newDirectory();
const [source, target] = await Promise.all([startSingle(), startSingle()]);
afterAll(() => Promise.all([source.stop("SIGKILL"), target.stop("SIGKILL")]));
beforeEach(() => runCommands(target.port, [["FLUSHALL"], ["FUNCTION", "FLUSH"]]));

// The list alone is larger than any cache of the commands, and than what SQLite sorts in memory.
const LIBRARY = "#!lua name=one\nredis.register_function('one', function() return 1 end)";
const elements = Array.from({ length: 500 }, (_, at) => `${at}`.padEnd(20_000, "."));
await source.ask("FUNCTION", "LOAD", LIBRARY);
await source.ask("SET", "first", "value");
for (let at = 0; at < elements.length; at += 50) {
  await source.ask("RPUSH", "list", ...elements.slice(at, at + 50));
}
const writer = new Archived(join(cwd, "archive")).follow(source.url);
const fromMs = await writer.caughtUp();
await source.ask("RPOP", "list");
await writer.caughtUp();
expectExit(await writer.stop(), 0);
expectExit(await runKvnode(["backup", "backup", "--node", source.url], { cwd }), 0);
const backup = await Bun.file(join(cwd, "backup")).text();
const original = await dumpServer(source.port);

const COMMANDS = {
  restore: ["restore", "backup", "--node", target.url],
  "restore -": ["restore", "-", "--node", target.url],
  "restore --at": ["restore", "archive", "--at", "latest", "--node", target.url],
  export: ["export", "out.jsonl", "--node", source.url],
  "export as RESP": ["export", "--format", "resp", "--node", source.url],
  "export as RDB": ["export", "out.rdb", "--node", source.url],
  undo: [
    ...["undo", "archive", "--from", showTime(fromMs), "--to", "latest"],
    ...["--apply", "--node", source.url],
  ],
  history: ["history", "archive", "list"],
  "import -": ["import", "-", "--format", "csv", "--node", target.url],
};
type Name = keyof typeof COMMANDS;
const NAMES = Object.keys(COMMANDS) as Name[];
const TABLE = `key,value\n${elements.map((it, at) => `${at},${it}${it}\n`).join("")}`;

/** SQLITE_TMPDIR names a usable directory, which SQLite would prefer by itself. */
function run(name: Name, TMPDIR: string, command = KVNODE_COMMAND): Promise<Finished> {
  const stdin = { "restore -": backup, "import -": TABLE }[name as string] ?? "";
  return runKvnode(COMMANDS[name], { cwd, command, stdin, env: { TMPDIR, SQLITE_TMPDIR: cwd } });
}

function commandIn(volume: PrivateVolume): string[] {
  return volume.enter(["env", `--chdir=${cwd}`, ...KVNODE_COMMAND]);
}

async function expectRefused(finished: Finished, directory: string, reason: string) {
  const stderr =
    `kvnode: Can't keep temporary files in ${directory} (${reason}): set TMPDIR to a writable ` +
    "directory with enough room.\n";
  expect(finished).toEqual({ code: 1, stdout: "", stderr });
  expect([await target.ask("DBSIZE"), await target.ask("FUNCTION", "LIST")]).toEqual([0, []]);
  expect(await source.ask("LLEN", "list")).toBe(elements.length - 1);
  expect(readdirSync(cwd).sort()).toEqual(["archive", "backup"]);
}

describe.each(NAMES)("%s writes nothing if TMPDIR", (name) => {
  test("is missing, or is a file", async () => {
    const path = join(newDirectory(), "it's");
    await expectRefused(await run(name, path), path, "it does not exist");
    writeFileSync(path, "", { mode: 0o755 });
    await expectRefused(await run(name, path), path, "it is not a directory");
  });

  test.if(canMount())("is read-only", async () => {
    const { path, unmount } = mountReadOnly() as SmallDisk;
    await expectRefused(await run(name, path).finally(unmount), path, "it is read-only");
  });

  test.if(hasPrivateVolumes())("is too small", async () => {
    using volume = await PrivateVolume.mount({ bytes: MIB });
    await expectRefused(await run(name, volume.path, commandIn(volume)), volume.path, "it is full");
    expect([readdirSync(volume.outsidePath), volume.usedBytes]).toEqual([[], 0]);
  });
});

describe.if(hasPrivateVolumes()).each([
  ["a backup", ["backup"]],
  ["an archive", ["archive", "--at", "latest"]],
])("if another program fills TMPDIR, a restore of %s", (_, from) => {
  /** Fills the volume when the restore sends the request that `isDue` picks. */
  function restore(volume: PrivateVolume, isDue: (path: string) => boolean) {
    const proxy = serveLocally(async (request) => {
      const { method, headers } = request;
      const { pathname, search } = new URL(request.url);
      const body = await request.text();
      if (isDue(pathname)) volume.fill();
      return fetch(target.url + pathname + search, { method, headers, ...(body && { body }) });
    });
    const launch = { command: commandIn(volume), env: { TMPDIR: volume.path } };
    const finished = runKvnode(["restore", ...from, "--node", proxy.url.origin], launch);
    return finished.finally(() => proxy.stop(true));
  }

  test("is completed or writes nothing, if it has only read its input", async () => {
    using volume = await PrivateVolume.mount({ bytes: 64 * MIB });
    const finished = await restore(volume, (path) => path === "/restore" && volume.usedBytes > 0);
    // A page that was free again may be all that the restore still needs.
    if (finished.code === 0) expect(await dumpServer(target.port)).toEqual(original);
    else await expectRefused(finished, volume.path, "it is full");
  });

  test("is completed once it has begun to write", async () => {
    using volume = await PrivateVolume.mount({ bytes: 64 * MIB });
    expectExit(await restore(volume, (path) => path === "/functions"), 0);
    expect(await dumpServer(target.port)).toEqual(original);
    expect(volume.freeBytes).toBeLessThan(32 * MIB);
  });
});

test.if(hasPrivateVolumes())("without TMPDIR, a restore uses /var/tmp, or else /tmp", async () => {
  using volume = await PrivateVolume.mount({ bytes: MIB });
  const restoreWith = (options: string) => {
    const mount = ["mount", "-t", "tmpfs", "-o", options, "tmpfs", "/var/tmp"];
    expect(Bun.spawnSync(volume.enter(mount)).exitCode).toBe(0);
    return run("restore", "", commandIn(volume));
  };
  await expectRefused(await restoreWith("size=1m"), "/var/tmp", "it is full");
  // As in the chart's pod that writes the archive.
  expectExit(await restoreWith("ro"), 0);
  expect(await dumpServer(target.port)).toEqual(original);
});

test("restore --verify needs no TMPDIR", async () => {
  const launch = { cwd, stdin: backup, env: { TMPDIR: join(cwd, "missing") } };
  for (const input of ["backup", "-", "archive"]) {
    expectExit(await runKvnode(["restore", "--verify", input], launch), 0);
  }
});

test.if(hasLinux("/proc")).each(["SIGINT", "SIGTERM", "SIGKILL"] as const)(
  "the copy of the data is private, has no name, and ends with a restore at %s",
  async (signal) => {
    const TMPDIR = realpathSync(newDirectory());
    using silent = serveLocally(() => new Promise<Response>(() => {}));
    const args = ["restore", "backup", "--node", silent.url.origin, "--timeout", "1m"];
    const restore = startKvnode(args, { cwd, env: { TMPDIR, SQLITE_TMPDIR: cwd } });
    const files = `/proc/${restore.pid}/fd`;
    const copy = await restore.until(() =>
      readdirSync(files)
        .filter((fd) => attempt(() => readlinkSync(join(files, fd)))?.startsWith(TMPDIR))
        .map((fd) => statSync(join(files, fd)))
        .find(({ size }) => size > 0),
    );
    expect([copy.mode & 0o777, copy.nlink]).toEqual([0o600, 0]);
    expect((await restore.stop(signal)).code).toBeGreaterThan(128);
    expect(readdirSync(TMPDIR)).toEqual([]);
  },
);
