/** A migration loses nothing to a kill, a power cut, a failed sync or a full disk. */
import { afterAll, describe, expect, test } from "bun:test";
import { closeSync, openSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { own, syncDirectory, syncFile } from "#base/files/drive.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { copyDirectory } from "../../../support/data/directories.ts";
import { mountSmallDisk } from "../../../support/faults/small-disk.ts";
import { has, hasLinux } from "../../../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier, FULL_SUITE } from "../../../support/runner/tier.ts";
import { EmulatedDisk } from "./emulated-disk/disk.ts";
import { interceptSystemCalls } from "./emulated-disk/system-calls.ts";
import { built, expectWhole, filesIn, OLD, start } from "./migration-cases.ts";
import { hasLog } from "./node-files.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

let emulated: EmulatedDisk | undefined;
const intercepted = interceptSystemCalls({
  wrote: (handle, position, length) => emulated?.wrote(handle, position, length),
  sync: (handle) => emulated?.sync(handle) ?? true,
});
const canEmulate =
  FULL_SUITE &&
  hasLinux("disk emulation") &&
  has("disk-emulation", typeof intercepted !== "string");
const smallDisk = FULL_SUITE ? mountSmallDisk(4_096) : "not needed";
afterAll(() => {
  if (typeof intercepted !== "string") intercepted();
  if (typeof smallDisk !== "string") smallDisk.unmount();
});

/** Puts a durable copy of the directory on the emulated disk. */
function emulate(original: string, seed: number): EmulatedDisk {
  emulated = new EmulatedDisk(newDirectory(), createSeededRandom(seed));
  for (const name of Object.keys(filesIn(original))) {
    const handle = openSync(join(emulated.directory, name), "w");
    own.write(handle, readFileSync(join(original, name)), 0);
    syncFile(handle);
    closeSync(handle);
  }
  syncDirectory(emulated.directory);
  return emulated;
}

describe.if(hasLog()).each(Object.entries(OLD))("%s", (_name, old) => {
  test.if(canEmulate)("is whole after a kill or a power cut at each write and sync", () => {
    const original = built(newDirectory(), old);
    for (let seed = 0; seed < byTier({ all: 1, long: 2 }); seed++) {
      const disk = emulate(original, seed);
      const random = createSeededRandom(seed);
      const left: string[] = [];
      // The long tier tries every moment.
      disk.onMoment = () => {
        if (random.next() > byTier({ all: 0.2, long: 1 })) return;
        left.push(copyDirectory(disk.directory, newDirectory()), newDirectory());
        disk.cutPower(left.at(-1) as string);
      };
      start(disk.directory, { ...old.options, checkpointPages: seed % 2 ? 700 : 16 });
      emulated = undefined;
      expect(left.length).toBeGreaterThan(10);
      const distinct = new Map(left.map((it) => [Bun.inspect(filesIn(it)), it]));
      for (const directory of distinct.values()) expectWhole(directory, old);
      for (const directory of left) rmSync(directory, { recursive: true, force: true });
    }
  });

  test.if(canEmulate)("is whole after failed syncs and a power cut", () => {
    const original = built(newDirectory(), old);
    let failures = 0;
    for (let seed = 0; seed < byTier({ all: 6, long: 100 }); seed++) {
      const disk = emulate(original, seed);
      const left: string[] = [];
      for (let attempt = 0; attempt < 4; attempt++) {
        disk.failing = () => (attempt < 3 ? 0.15 : 0);
        try {
          start(disk.directory, { ...old.options, checkpointPages: 16 });
        } catch (error) {
          if (!(error instanceof StorageError) || error.damage !== undefined) throw error;
          failures += 1;
        }
        left.push(newDirectory());
        disk.cutPower(left.at(-1) as string);
      }
      emulated = undefined;
      for (const directory of [...left, disk.directory]) expectWhole(directory, old);
    }
    expect(failures).toBeGreaterThan(0);
  });

  test.if(FULL_SUITE && has("root", typeof smallDisk !== "string"))(
    "is whole after a full disk at each step, and the named room is enough",
    () => {
      const root = typeof smallDisk === "string" ? "" : smallDisk.path;
      const [original, ballast] = [built(newDirectory(), old), join(root, "ballast")];
      const leaveFree = (bytes: number) => {
        rmSync(ballast, { force: true });
        const { bavail, bsize } = statfsSync(root);
        writeFileSync(ballast, Buffer.alloc(Math.max(0, bavail * bsize - bytes)));
      };
      let refusals = 0;
      for (let freeBytes = 0, fits = false; !fits; freeBytes += 16_384) {
        const directory = copyDirectory(original, join(root, "node"));
        leaveFree(freeBytes);
        try {
          start(directory, old.options);
          fits = true;
        } catch (error) {
          const { message } = error as Error;
          expect(message).toMatch(/^The disk that holds .* (is full|has no room to convert).*free/);
          const [, mebibytes] = /free (\d+)MiB and start again/.exec(message) ?? [];
          if (mebibytes !== undefined) refusals += 1;
          leaveFree(Number(mebibytes ?? 4) * 2 ** 20);
        }
        expectWhole(directory, old);
        rmSync(ballast);
      }
      expect(refusals).toBeGreaterThan(0);
    },
  );
});
