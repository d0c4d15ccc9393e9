/** Files that are changed beside real processes, and the upgrade of what that leaves. */
import { describe, expect, test } from "bun:test";
import { cpSync } from "node:fs";
import { hasPrivateVolumes, PrivateVolume } from "../support/faults/private-volume.ts";
import {
  foldersIn,
  redisFilesIn,
  refusalOf,
  runShell,
  start,
  visit,
} from "../support/processes/beside-files.ts";
import { freePort, HOST } from "../support/processes/free-port.ts";
import { hasReference, REFERENCES } from "../support/processes/references.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { commandOf, PREVIOUS, type Release, useReleases } from "./releases.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const APPEND_ONLY = ["--appendonly", "yes"];
const POD = { KUBERNETES_SERVICE_HOST: HOST };
const ARCHIVING: [string, string[], string[]] = ["gzip dump.rdb", [], ["SET b 1"]];
const REMOVALS = byTier({
  all: [ARCHIVING],
  long: [[], ["SET b 1"]].flatMap((later): (typeof ARCHIVING)[] => [
    ["gzip dump.rdb", [], later],
    ["gzip dump.rdb", APPEND_ONLY, later],
    ["rm -r appendonlydir", APPEND_ONLY, later],
    ["rm -r appendonlydir dump.rdb", APPEND_ONLY, later],
    ["gzip appendonlydir/*.base.rdb", APPEND_ONLY, later],
  ]),
});

const WRITERS = byTier<Release[]>({ all: ["this build"], long: ["this build", PREVIOUS] });

describe.if(useReleases([PREVIOUS])).each(WRITERS)("a directory of %s opens", (writer) => {
  test.each(REMOVALS)("after %s with %j, %j and a kill", async (command, flags, later) => {
    const directory = newDirectory();
    await using node = await start(directory, flags, { command: commandOf(writer) });
    for (const each of ["SET a 1", "SAVE", ...later]) await node.ask(each);
    runShell(command, directory);
    // The node records and logs the removal of each format separately.
    const formats = ["dump.rdb", "appendonlydir"].filter((name) => command.includes(name));
    await node.until(() => node.stdout().match(/redis\.files_removed/g)?.length === formats.length);
    await node.stop("SIGKILL");
    const keys = [1 + later.length];
    expect(await visit(directory, ["DBSIZE"], { flags })).toEqual(keys);
    if (!LONG_SUITE) return;
    // Its stop has written the files again.
    runShell("rm -r kvnode-data", directory);
    expect(await visit(directory, ["DBSIZE"], { flags })).toEqual(keys);
  });

  test.if(hasPrivateVolumes())("after a file was moved away on a full volume", async () => {
    using volume = await PrivateVolume.mount({ bytes: 64 * 1024 ** 2 });
    await using node = await start(volume.path, [], { command: volume.enter(commandOf(writer)) });
    for (const command of ["SET a 1", "SAVE", "SET b 1"]) await node.ask(command);
    volume.fill();
    runShell("mv dump.rdb old.rdb", volume.outsidePath);
    await node.until(() => node.stdout().includes("redis.files_removed"));
    await node.stop("SIGKILL");
    const copy = newDirectory();
    cpSync(volume.outsidePath, copy, { recursive: true });
    expect(await visit(copy, ["DBSIZE"])).toEqual([2]);
  });
});

test.if(hasReference())(
  "a rolling update names its cause, and keeps Redis's last save",
  async () => {
    const directory = newDirectory();
    await using redis = await start(directory, [], { program: REFERENCES["Redis 7.4"].program });
    for (const command of ["SET order 1", "SAVE", "SET order 2"]) await redis.ask(command);
    await using node = await start(directory, [], { env: POD });
    await redis.stop();
    const lastSave = redisFilesIn(directory);
    await node.until(() => /dump\.rdb.*Recreate.*redis\.files_replaced/.test(node.stdout()));
    const refusal = await refusalOf(directory, [], POD);
    expect(refusal).toMatch(/is in use .* Recreate/);
    expect(refusal).not.toContain("its own");
    await node.stop();
    expect(foldersIn(directory, "kvnode-originals").map(redisFilesIn)).toContainEqual(lastSave);
  },
);

test.if(LONG_SUITE)("a member's files may be removed while it runs", async () => {
  const [directory, port] = [newDirectory(), freePort()];
  const env = { KVNODE_PORT: `${port}`, KVNODE_MEMBERS: `${HOST}:${port}` };
  await visit(directory, ["SET a 1"]);
  await using member = await start(directory, [], { env });
  await member.until(async () => (await member.ask("SET b 1")) === "OK");
  runShell("gzip dump.rdb", directory);
  await member.stop("SIGKILL");
  expect(await visit(directory, ["DBSIZE"])).toEqual([2]);
});
