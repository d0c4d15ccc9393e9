/** Volumes that lack locks or the sync of directories, as some shared folders do. */
import { describe, expect, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import { disk } from "#server/redis-server/files/disk.ts";
import { has, hasLinux } from "../../../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { keptIn, openModeled, refusalOf } from "./node-files.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
/** FAST_ROOT may be mounted with `noexec`. */
const newProgramDirectory = temporaryDirectories();

const failDirectorySyncs = (code: string) =>
  spyOn(fs, "fsyncSync").mockImplementation((handle) => {
    if (!fs.fstatSync(handle).isDirectory()) return;
    throw Object.assign(new Error(code), { code, syscall: "fsync" });
  });

describe.if(hasLinux("/proc and LD_PRELOAD"))("a volume", () => {
  test.each(["EINVAL", "ENOTSUP"])("works if the sync of a directory gives %s", (code) => {
    const directory = join(newDirectory(), "data");
    using _ = failDirectorySyncs(code);
    const { storage, model, commit } = openModeled(directory);
    for (const prefix of ["a", "b"]) commit(changeOf(entriesOf(prefix, 3)));
    storage.close();
    expect(keptIn(directory)).toEqual(model.kept());
  });

  test("is refused if the sync of a directory fails", () => {
    using _ = failDirectorySyncs("EIO");
    expect(refusalOf(() => keptIn(newDirectory()))).toContain("is failing (EIO)");
  });

  test("must sync the files of a save, but need not sync its directory", async () => {
    // This file system syncs nothing.
    await disk.sync("/proc");
    await expect(disk.sync("/proc/version")).rejects.toMatchObject({ code: "EINVAL" });
  });

  test.if(has("gcc")).each(["ENOLCK", "ENOSYS"])("lacks locks if they give %s", async (code) => {
    const support = join(import.meta.dir, "../../../support");
    const directory = newDirectory();
    const library = join(newProgramDirectory(), "no-locks.so");
    await Bun.$`gcc -shared -fPIC -DLOCK_ERROR=${code} -o ${library} ${support}/faults/no-locks.c`;
    const command = [process.execPath, `${support}/processes/commit-forever.ts`, directory];
    // A process that does start is ended by the limit on its output.
    const { stderr } = Bun.spawnSync(command, { env: { LD_PRELOAD: library }, maxBuffer: 10_000 });
    expect(String(stderr)).toContain(`${directory} does not support file locks`);
    expect(fs.readdirSync(directory)).toEqual(["kvnode.lock"]);
  });
});
