/** Storage goes on only after the errors that src/core/storage/ERRORS.md names. */
import { Database } from "bun:sqlite";
import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import { own } from "#base/files/drive.ts";
import { InvariantError } from "#base/invariant.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { blockDirectory } from "#core/storage/block-files/block-directory.ts";
import { openDatabase } from "#core/storage/database/database.ts";
import { DatabaseFiles } from "#core/storage/database/database-files.ts";
import { Tables } from "#core/storage/database/tables.ts";
import { Transactions } from "#core/storage/database/transactions.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { hasControllerStore } from "#core/storage/sqlite-controller.ts";
import { FLAG_FILES, removeFlagFiles } from "#server/serving/flag-files.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { copyTo, hasLog, keptIn, open, openModeled, refusalOf } from "./node-files.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
afterEach(() => mock.restore());

type Call = "statSync" | "unlinkSync" | "chmodSync" | "statfsSync";

/** Makes a call fail for the paths with this ending. `existsSync` hides a failure of `stat`. */
function fail(call: Call, ending: string, code: string): void {
  const run = Reflect.get(fs, call) as (...args: unknown[]) => unknown;
  const failing = (path: string, ...rest: unknown[]) => {
    if (path.endsWith(ending)) throw Object.assign(new Error(code), { code, syscall: call, path });
    return run(path, ...rest);
  };
  spyOn(fs, call).mockImplementation(failing as never);
  if (call !== "statSync") return;
  const exists = fs.existsSync;
  spyOn(fs, "existsSync").mockImplementation((path) => !`${path}`.endsWith(ending) && exists(path));
}

function running() {
  const directory = newDirectory();
  const { storage, model, commit } = openModeled(directory);
  let sequence = 0;
  const write = () => commit(changeOf(entriesOf(`key${sequence}`, 1), ++sequence));
  write();
  write();
  return { directory, storage, model, write, [Symbol.dispose]: () => storage.close() };
}

describe("a start", () => {
  test("does not replace a database that it can't examine with an empty one", () => {
    using node = running();
    node.storage.close();
    fail("statSync", "kvnode.db", "EIO");
    expect(refusalOf(() => open(node.directory))).toContain("(EIO)");
    mock.restore();
    expect(keptIn(node.directory)).toEqual(node.model.kept());
  });

  test.if(hasLog())("does not call a log that it can't examine missing", () => {
    using node = running();
    const crashed = copyTo(newDirectory(), node.directory);
    fail("statSync", "kvnode.log-1", "EIO");
    // As a mismatch, it would make `kvnode redis-server` load its last save.
    const message = expect.stringContaining("(EIO)");
    expect(() => open(crashed)).toThrow(expect.objectContaining({ message, damage: undefined }));
    mock.restore();
    expect(keptIn(crashed)).toEqual(node.model.kept());
  });

  test("works on a volume without modes or sizes, but not on a failing one", () => {
    const startWith = (call: Call, code: string) => {
      const directory = newDirectory();
      fs.chmodSync(directory, 0o777);
      using _ = { [Symbol.dispose]: mock.restore };
      fail(call, directory, code);
      const storage = open(directory);
      storage.commit([changeOf(entriesOf("key", 1), 1)]);
      storage.close();
    };
    for (const code of ["EPERM", "ENOTSUP", "ENOSYS"]) {
      startWith("chmodSync", code);
      startWith("statfsSync", code);
    }
    expect(refusalOf(() => startWith("chmodSync", "EIO"))).toContain("(EIO)");
  });

  test("does not take a controller's unreachable directory for a missing one", () => {
    const directory = newDirectory();
    fs.writeFileSync(join(directory, "file"), "");
    fs.symlinkSync("loop", join(directory, "loop"));
    expect(hasControllerStore(join(directory, "missing"))).toBe(false);
    expect(hasControllerStore(join(directory, "file"))).toBe(false);
    expect(refusalOf(() => hasControllerStore(join(directory, "loop")))).toContain("form a loop");
  });
});

describe("a running node", () => {
  test("does not write while a flag file may claim that Redis's files have every write", () => {
    const directory = newDirectory();
    fs.writeFileSync(join(directory, FLAG_FILES.rdb), "");
    fail("statSync", FLAG_FILES.rdb, "EIO");
    expect(refusalOf(() => removeFlagFiles(directory))).toContain("(EIO)");
  });

  test("leaves a file that is in use, but reports a failing disk at the next commit", () => {
    using node = running();
    const blockFiles = blockDirectory(node.directory, node.storage);
    blockFiles.write("1", { position: 0, parts: [Buffer.from("x")], synced: false });
    fail("unlinkSync", "snapshot-1", "EBUSY");
    blockFiles.remove("1");
    node.write();
    mock.restore();
    fail("unlinkSync", "snapshot-1", "EIO");
    blockFiles.remove("1");
    expect(refusalOf(node.write)).toContain("is failing (EIO)");
    node.write();
  });

  test("reports at the next commit that its disk could not be measured", () => {
    using node = running();
    fail("statSync", "kvnode.db-wal", "EIO");
    expect(node.storage.space.measure()).toBeUndefined();
    mock.restore();
    expect(refusalOf(node.write)).toContain("is failing (EIO)");
    node.write();
  });

  test("has no figures for its disk while its database can't be reopened", () => {
    using node = running();
    spyOn(Database.prototype, "run").mockImplementation(() => {
      throw Object.assign(new Error("EIO"), { code: "EIO", syscall: "pwrite" });
    });
    const writeRows = () => node.storage.writeRows(0, entriesOf("row", 1));
    spyOn(Tables.prototype, "transaction").mockImplementationOnce(function (this: Tables) {
      this.transactions.emptyWal();
    });
    for (const work of [writeRows, node.write]) expect(refusalOf(work)).toContain("(EIO)");
    expect(node.storage.space.measure()).toBeUndefined();
    mock.restore();
    node.write();
    expect(node.storage.space.measure()?.dataBytes).toBeGreaterThan(0);
  });

  test.if(hasLog())("logs a failure at its stop", () => {
    const directory = newDirectory();
    const logger = { info() {}, warn: mock() };
    const storage = openSqliteStorage({ directory, nodeId: "node", logger });
    storage.commit([changeOf(entriesOf("key", 1), 1)]);
    storage.commit([changeOf(entriesOf("other", 1), 2)]);
    fail("unlinkSync", "kvnode.log-0", "EIO");
    storage.close();
    const reason = expect.stringContaining("is failing (EIO)");
    expect(logger.warn.mock.calls).toEqual([["storage.uncompacted", { reason }]]);
  });
});

describe.if(hasLog())("a background WAL checkpoint", () => {
  /** Ends the checkpoint's first sync, after which its next step throws this error. */
  function continueWith(error: Error): void {
    const directory = newDirectory();
    open(directory).close();
    const transactions = new Transactions(openDatabase(join(directory, "kvnode.db")));
    using _ = { [Symbol.dispose]: () => transactions.close() };
    using synced = spyOn(own, "syncData").mockImplementation(() => {});
    transactions.checkpointInBackground("PASSIVE");
    using _checked = spyOn(DatabaseFiles.prototype, "check").mockImplementation(() => {
      throw error;
    });
    synced.mock.calls[0]?.[1](null);
  }

  test("leaves an error of the disk to the next transaction", () => {
    expect(() => continueWith(new StorageError("The disk is full."))).not.toThrow();
  });

  test.each([InvariantError, TypeError])("throws a bug (%#)", (Kind) => {
    expect(() => continueWith(new Kind("a bug"))).toThrow(Kind);
  });
});
