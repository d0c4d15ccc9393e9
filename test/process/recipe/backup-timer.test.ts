/** Runs the nightly backup commands from the systemd unit and the documented crontab entry. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import * as fs from "node:fs";
import { join, resolve } from "node:path";
import { canMount, mountSmallDisk } from "../../support/faults/small-disk.ts";
import { backUpLostKey } from "../../support/http/back-up-lost-key.ts";
import { type HttpGroup, startHttpGroup } from "../../support/in-process/http-group.ts";
import { freePorts } from "../../support/processes/free-port.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { KVNODE_IN_SHELL } from "../../support/processes/shell.ts";
import { has } from "../../support/runner/needs.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { serveLocally } from "../../support/stand-ins/local-server.ts";

const ROOT = resolve(import.meta.dir, "../../..");
const OLD = [1, 2, 3].map((day) => `kv-2020010${day}T030000Z.kvbackup.zst`);
const newDirectory = temporaryDirectories();
const program = join(newDirectory(), "kvnode");
/** It has lost its keys, of which `withKeys` is a backup. */
let group: HttpGroup;
let withKeys: Buffer;

beforeAll(async () => {
  fs.writeFileSync(program, `#!/bin/sh\nexec ${KVNODE_IN_SHELL} "$@"\n`, { mode: 0o755 });
  group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
  withKeys = await backUpLostKey(group.leader.url);
});
afterAll(() => group.stop());

function read(file: string): string {
  return fs.readFileSync(join(ROOT, file), "utf8").replaceAll("/usr/local/bin/kvnode", program);
}

/** Creates a directory with these files, all dated years ago. */
function directoryWith(names: readonly string[], directory = newDirectory()): string {
  for (const name of names) {
    fs.writeFileSync(join(directory, name), "");
    fs.utimesSync(join(directory, name), 0, 0);
  }
  return directory;
}

/** Runs the unit's commands as systemd does; resolves with the exit code and the files left. */
async function runUnit(names: readonly string[], settings: Record<string, string>) {
  const unit = read("deploy/systemd/kvnode-backup.service").replaceAll("\\\n", " ");
  const env = { KVNODE_URL: group.leader.url, STATE_DIRECTORY: directoryWith(names), ...settings };
  let code = 0;
  for (const [, line = ""] of unit.matchAll(/^ExecStart=(.*)$/gm)) {
    // systemd would expand a single $ or % itself.
    expect(line.replace(/\$\$|%%/g, "")).not.toMatch(/[$%\\]/);
    const words = line.replace(/([$%])\1/g, "$1").match(/'[^']*'|\S+/g) ?? [];
    const command = words.map((word) => word.replaceAll("'", ""));
    const finished = await runKvnode([], { command, env });
    code = finished.code;
    if (code !== 0) break;
  }
  return { code, files: fs.readdirSync(env.STATE_DIRECTORY).sort() };
}

test("the unit keeps the newest backups and unrelated files", async () => {
  const abandoned = `.${OLD[0]}.0123456789ab.part`;
  expect(await runUnit([...OLD, abandoned, "kv-manual.kvbackup.zst"], { KEEP: "2" })).toEqual({
    code: 0,
    files: [OLD[2]!, expect.stringMatching(/^kv-\d{8}T\d{6}Z/), "kv-manual.kvbackup.zst"],
  });
});

test("the unit keeps KEEP backups if the backup fails, and all if KEEP is invalid", async () => {
  const broken = serveLocally(({ url }) => {
    const { pathname } = new URL(url);
    if (pathname !== "/backup") return fetch(group.leader.url + pathname);
    return Response.json({ error: "storage_failed" }, { status: 503 });
  });
  const failed = await runUnit(OLD, { KEEP: "2", KVNODE_URL: broken.url.origin });
  await broken.stop(true);
  expect(failed).toEqual({ code: 1, files: OLD.slice(1) });
  expect(await runUnit(OLD, { KEEP: "0" })).toEqual({
    code: 2,
    files: [...OLD, expect.any(String)],
  });
});

test("the unit keeps the newest backup that has keys, beyond KEEP", async () => {
  const STATE_DIRECTORY = directoryWith([]);
  for (const name of OLD.slice(0, 2)) fs.writeFileSync(join(STATE_DIRECTORY, name), withKeys);
  expect(await runUnit([], { KEEP: "1", STATE_DIRECTORY })).toEqual({
    code: 0,
    files: [OLD[1]!, expect.stringMatching(/^kv-\d{8}T\d{6}Z/)],
  });
});

test.if(canMount()).each([
  ["a backup beyond KEEP", "kv-20190101T030000Z.kvbackup.zst"],
  ["a run that was killed while it saved", ".unverified.zst.0123456789ab.part"],
  ["a run that was killed while it verified", "unverified.zst"],
  ["a killed run of 1.0.0-rc.1", `.${OLD[0]}.0123456789ab.part`],
])("the unit recovers from a disk that is filled by %s", async (_, name) => {
  const disk = mountSmallDisk(64);
  if (typeof disk === "string") throw new Error(disk);
  using _disk = { [Symbol.dispose]: disk.unmount };
  const STATE_DIRECTORY = directoryWith(OLD, disk.path);
  fs.writeFileSync(join(disk.path, name), Buffer.alloc(64 * 1024));
  expect(await runUnit([], { KEEP: "3", STATE_DIRECTORY })).toEqual({
    code: 0,
    files: [...OLD.slice(1), expect.stringMatching(/^kv-\d{8}T\d{6}Z/)],
  });
});

test.if(has("systemd-analyze"))("systemd accepts the unit and its timer", () => {
  const directory = newDirectory();
  const files = ["kvnode-backup.service", "kvnode-backup.timer"].map((name) => {
    fs.writeFileSync(join(directory, name), read(`deploy/systemd/${name}`));
    return join(directory, name);
  });
  const { exitCode, stderr } = Bun.spawnSync(["systemd-analyze", "verify", ...files]);
  expect({ exitCode, output: stderr.toString() }).toEqual({ exitCode: 0, output: "" });
});

test("the documented crontab entry keeps the newest backups with keys, however old", async () => {
  const old = Array.from({ length: 16 }, (_, day) => `kv-2020-01-${10 + day}.kvbackup.zst`);
  const [, entry = ""] = /^0 3 \* \* \* (.*)$/m.exec(read("docs/operate/backup.md")) ?? [];
  // cron ends the command at the first % that is not escaped.
  const [line = ""] = entry.split(/(?<!\\)%/);
  async function filesAfter(node: string): Promise<string[]> {
    const directory = directoryWith(old);
    fs.writeFileSync(join(directory, old.at(-2)!), withKeys);
    const script = line.replaceAll("\\%", "%").replaceAll("/backups", directory);
    await runKvnode([script.replace("db1:5000", node)], { command: ["sh", "-c"] });
    return fs.readdirSync(directory).sort();
  }
  const kept = old.slice(-15);
  expect(await filesAfter(`127.0.0.1:${freePorts(1)[0]}`)).toEqual(kept);
  expect(await filesAfter(group.leader.url)).toEqual([
    ...kept,
    expect.stringMatching(/^kv-\d{4}-/),
  ]);
});
