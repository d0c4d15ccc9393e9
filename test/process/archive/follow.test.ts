/** `kvnode backup --follow` and `kvnode restore --at` on a good day and on a bad one. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { cpSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { showTime } from "#tools/cli/archive/times.ts";
import { expectExit } from "../../support/checks/expect-outcome.ts";
import { dumpServer, fillServer } from "../../support/data/redis-dataset.ts";
import { hasMovableClock, MovableClock } from "../../support/faults/movable-clock.ts";
import { canMount, mountSmallDisk, type SmallDisk } from "../../support/faults/small-disk.ts";
import { KVNODE_COMMAND } from "../../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { Drives, hasDrives } from "../power-cuts/drives.ts";
import { Archived, type Single, startSingle } from "./archived.ts";

const newDirectory = temporaryDirectories();
const newArchive = () => new Archived(join(newDirectory(), "archive"));
let target: Single;
beforeAll(async () => {
  target = await startSingle();
});
afterAll(() => target.stop());

const valuesAt = async (archive: Archived, ms: number | "latest") =>
  Object.values((await archive.restore(ms, target)).keys).map(({ value }) => value);

describe("an archive of all types", () => {
  const archive = newArchive();
  let source: Single;
  beforeAll(async () => {
    source = await startSingle();
    await fillServer(source.port, { hasFieldTtls: true, keysPerType: 3 });
    await using writer = archive.follow(source.url);
    await writer.untilPrinted("Following the changes");
    await source.ask("FLUSHDB");
    await fillServer(source.port, { seed: 2, databases: [2], hasLibraries: false, largeSize: 300 });
    await writer.caughtUp();
    expectExit(await writer.stop(), 0);
  });
  afterAll(() => source.stop());

  test("restores its base and its changes exactly, and only into an empty store", async () => {
    expect(await archive.restore("latest", target)).toEqual(await dumpServer(source.port));
    const again = await archive.run("restore", archive.place, "--at=latest", "--node", target.url);
    expectExit(again, 1, "already contains keys");
  });

  test("refuses unclear times, and another group", async () => {
    await target.ask("FLUSHALL");
    const files = readdirSync(archive.place, { recursive: true });
    const refusals = {
      "needs --at": ["restore"],
      "not a time with a zone": ["restore", "--at", "2027-01-31T12:00:00"],
      "choose a time from": ["restore", "--at", "1h ago"],
      "does not have": ["restore", "--at", showTime(Date.now())],
      "an archive of its own": ["backup", "--follow"],
    };
    for (const [message, words] of Object.entries(refusals)) {
      expectExit(await archive.run(...words, archive.place, "--node", target.url), 2, message);
    }
    expect(await target.ask("DBSIZE")).toBe(0);
    expect(readdirSync(archive.place, { recursive: true })).toEqual(files);
  });
});

test("of two writers, one stops, and the archive stays valid", async () => {
  await using source = await startSingle();
  const archive = newArchive();
  await using first = archive.follow(source.url);
  await first.untilPrinted("Following the changes");
  await using second = archive.follow(source.url);
  const stopped = await Promise.race([first.finished, second.finished]);
  expectExit(stopped, 1, "Another process is writing");
  await source.ask("SET", "a", "after");
  await (first.ended() ? second : first).caughtUp();
  expect(await valuesAt(archive, "latest")).toEqual(["after"]);
});

test.if(canMount())("a full destination ends the writer, and the archive stays valid", async () => {
  const disk = mountSmallDisk(512) as SmallDisk;
  try {
    await using source = await startSingle();
    await source.ask("SET", "a", "kept");
    const archive = new Archived(join(disk.path, "archive"));
    await using writer = archive.follow(source.url);
    await writer.untilPrinted("Following the changes");
    for (let at = 0; at < 15; at++) {
      await source.ask(
        "SET",
        `${at}`,
        crypto.getRandomValues(Buffer.alloc(60_000)).toString("hex"),
      );
    }
    expectExit(await writer.finished, 1, "the disk is full");
    const [range] = await archive.ranges();
    expect(await valuesAt(archive, range?.from ?? 0)).toEqual(["kept"]);
  } finally {
    disk.unmount();
  }
});

test.if(LONG_SUITE)(
  "new bases leave no gap, and old ones go unless they have the last keys",
  async () => {
    await using source = await startSingle();
    const archive = newArchive();
    await source.ask("SET", "a", "only copy");
    await using writer = archive.follow(source.url, ["--keep", "2s"]);
    await writer.untilPrinted("Deleted 1 old generation", 60_000);
    await source.ask("FLUSHALL");
    const newest = () => Number(readdirSync(archive.place).sort().at(-1));
    const flushedIn = newest();
    await writer.until(() => newest() >= flushedIn + 5, { timeoutMs: 60_000 });
    expectExit(await writer.stop(), 0);
    expect(readdirSync(archive.place).length).toBeLessThan(6);
    const [oldest] = await archive.ranges();
    expect(await valuesAt(archive, oldest?.from ?? 0)).toEqual(["only copy"]);
  },
);

test.if(LONG_SUITE)("a node that is put back from a copy gets a new base", async () => {
  const [DATA_DIR, copy] = [newDirectory(), newDirectory()];
  await using first = await startSingle({ DATA_DIR });
  await first.ask("SET", "a", "copied");
  await first.stop();
  cpSync(DATA_DIR, copy, { recursive: true });
  await using second = await startSingle(first.env);
  const archive = newArchive();
  await using writer = archive.follow(second.url);
  await second.ask("SET", "b", "lost");
  const before = await writer.caughtUp();
  writer.kill("SIGSTOP");
  await second.stop();
  await using third = await startSingle({ ...first.env, DATA_DIR: copy });
  for (const key of "cde") await third.ask("SET", key, "new");
  writer.kill("SIGCONT");
  await writer.caughtUp();
  expect(await valuesAt(archive, before)).toEqual(["copied", "lost"]);
  expect(await valuesAt(archive, "latest")).toEqual(["copied", "new", "new", "new"]);
});

test.if(LONG_SUITE && hasMovableClock()).each([3_600_000, -8_000])(
  "after a step of the leader's clock by %d ms, each time has a state that existed then",
  async (stepMs) => {
    using clock = new MovableClock();
    await using source = await startSingle(clock.env);
    const archive = newArchive();
    await source.ask("SET", "a", "before");
    await using writer = archive.follow(source.url);
    const before = await writer.caughtUp();
    // After a step back, the time of the last mark stands for all states until the clock passes it.
    await writer.caughtUp(before);
    clock.setOffset(stepMs);
    const writtenAt = clock.now();
    await source.ask("SET", "a", "after");
    await writer.caughtUp(Math.max(writtenAt, Date.now() + 1_000));
    expect(await valuesAt(archive, "latest")).toEqual(["after"]);
    expect(await valuesAt(archive, before)).toEqual(["before"]);
  },
);

test.if(LONG_SUITE && hasDrives("ext4"))(
  "a power cut at the writer loses no stored time",
  async () => {
    using drives = await Drives.create({ fileSystem: "ext4", count: 1 });
    await using source = await startSingle();
    const place = join(drives.directories[0] as string, "new", "archive");
    const archive = new Archived(place, { command: drives.enter(KVNODE_COMMAND) });
    for (const round of ["1", "2", "3"]) {
      await using writer = archive.follow(source.url);
      await source.ask("SET", "a", round);
      const stored = await writer.caughtUp();
      // The writer may not have synced the name of the newest file, but has that of the one before.
      await writer.caughtUp(stored);
      drives.cutPower();
      await writer.stop("SIGKILL");
      await drives.restorePower();
      expect(await archive.ranges()).not.toEqual([]);
      expect(await valuesAt(archive, stored)).toEqual([round]);
    }
  },
);
