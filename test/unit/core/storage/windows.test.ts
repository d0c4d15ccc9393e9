/** Storage under the rules that Windows has for syncs. */
import { expect, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import * as promises from "node:fs/promises";
import { join } from "node:path";
import { succeeds } from "#base/attempt.ts";
import { blockDirectory } from "#core/storage/block-files/block-directory.ts";
import { filesIn } from "#core/storage/disk/operator-file.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { disk } from "#server/redis-server/files/disk.ts";
import { replaceFile } from "#tools/cli/io/files.ts";
import { hasLinux } from "../../../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { compact, EAGER, keptIn } from "./node-files.ts";
import { changeOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

function pretendWindows(): Disposable {
  const { platform } = process;
  const setPlatform = (value: string) => Object.defineProperty(process, "platform", { value });
  const sync = spyOn(fs, "fsyncSync").mockImplementation((handle) => {
    // Only a file that is open for writing can be truncated, even to its own size.
    if (succeeds(() => fs.ftruncateSync(handle, fs.fstatSync(handle).size))) return;
    throw Object.assign(new Error("EPERM: fsync"), { code: "EPERM", syscall: "fsync" });
  });
  setPlatform("win32");
  return {
    [Symbol.dispose]() {
      setPlatform(platform);
      sync.mockRestore();
    },
  };
}

// macOS flushes the drive instead of calling fsync.
test.if(hasLinux("fsync"))("no directory and no read-only file has to be synced", () => {
  const directory = join(newDirectory(), "new", "data");
  using _ = pretendWindows();
  const storage = openSqliteStorage({ directory, nodeId: "node", ...EAGER });
  storage.commit([changeOf([{ key: "a", value: "1", epoch: 1, sequence: 1 }])]);
  expect(compact(storage, 0)?.type).toBe("rewritten");
  storage.close();
  expect(keptIn(directory)[0]?.entries).toHaveLength(1);

  blockDirectory(directory).write("1", { position: 0, parts: [Buffer.from("x")], synced: true });
  const draft = filesIn(directory)("lost");
  draft.append("first");
  const path = draft.finish();
  draft.close();
  replaceFile(path, "second", 0o600);
  expect(fs.readFileSync(path, "utf8")).toBe("second");
  expect(fs.fsyncSync).toHaveBeenCalled();
});

test("a save syncs its file through a handle for writing, and skips the directory", async () => {
  const directory = newDirectory();
  const path = join(directory, "dump.rdb");
  fs.writeFileSync(path, "");
  using _ = pretendWindows();
  using opened = spyOn(promises, "open");
  await disk.sync(path);
  await disk.sync(directory);
  expect(opened.mock.calls).toEqual([[path, "r+"]]);
});
