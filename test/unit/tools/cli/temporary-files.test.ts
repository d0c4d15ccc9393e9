/** The room that a temporary database reserves. The commands are in test/process. */
import { SQLiteError } from "bun:sqlite";
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { reserveRoom, temporaryDatabase } from "#tools/cli/io/temporary-files.ts";
import { canMount, mountSmallDisk, type SmallDisk } from "../../../support/faults/small-disk.ts";

const MIB = 1024 ** 2;

test.if(canMount())("a full disk does not affect reads, or writes within the reserve", () => {
  using cleanup = new DisposableStack();
  const disk = cleanup.adopt(mountSmallDisk(16 * 1024) as SmallDisk, (it) => it.unmount());
  cleanup.adopt(process.env.TMPDIR, (before) => {
    if (before === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = before;
  });
  process.env.TMPDIR = disk.path;
  const open = () => cleanup.use(temporaryDatabase("CREATE TEMP TABLE t (row)", { cacheMiB: 1 }));
  const [read, growing] = [open(), open()];
  const add = (db: typeof read, rows: number) => {
    for (let at = 0; at < rows; at++) db.run("INSERT INTO t VALUES (randomblob(1000))");
  };
  const countOf = (db: typeof read) => db.query("SELECT count(hex(row)) FROM t").values();
  add(read, 3_000);
  reserveRoom(read);
  reserveRoom(growing, 4 * MIB);

  expect(() => writeFileSync(join(disk.path, "other"), Buffer.alloc(16 * MIB))).toThrow("ENOSPC");
  add(growing, 4_000);
  expect([countOf(read), countOf(growing)]).toEqual([[[3_000]], [[4_000]]]);
  expect(() => add(growing, 2_000)).toThrow(SQLiteError);
});
