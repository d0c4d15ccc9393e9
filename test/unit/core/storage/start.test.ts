import { describe, expect, test } from "bun:test";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { canMount, mountReadOnly } from "../../../support/faults/small-disk.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { databaseIn, keptIn, open, query, refusalOf, walIn } from "./node-files.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories();

/** Creates a directory with a cleanly closed database of 500 entries. */
function usedDirectory(): string {
  const directory = newDirectory();
  const storage = open(directory);
  storage.commit([changeOf(entriesOf("key", 500), 500)]);
  storage.close();
  return directory;
}

/** Why a node refuses to start in this directory. */
const refusalIn = (directory: string) => refusalOf(() => keptIn(directory));

const COPY_BACK =
  "move the directory away: the node then starts empty and gets its data from the rest";

/** Ways to damage a used directory, and the expected messages. */
const REFUSED: readonly (readonly [string, (directory: string) => void, string])[] = [
  [
    "an empty file",
    (directory) => truncateSync(databaseIn(directory), 0),
    `kvnode.db is empty, so it was truncated or replaced; ${COPY_BACK}`,
  ],
  [
    "a file truncated to half its size",
    (directory) => truncateSync(databaseIn(directory), 20_480),
    "kvnode.db is damaged (SQLITE_CORRUPT",
  ],
  [
    "a file truncated to its first bytes",
    (directory) => truncateSync(databaseIn(directory), 100),
    "kvnode.db is damaged (SQLITE_CORRUPT",
  ],
  [
    "a file of another kind",
    (directory) => writeFileSync(databaseIn(directory), "key,value\n".repeat(1_000)),
    `kvnode.db is not a kvnode database, or its header is damaged; ${COPY_BACK}`,
  ],
  [
    "a zeroed page in the middle of the file",
    (directory) => overwrite(databaseIn(directory), 8_192, new Uint8Array(4_096)),
    "kvnode.db is damaged (",
  ],
  [
    "a manually edited value",
    (directory) => query(directory, "UPDATE entries SET body = x'010031' WHERE key = 'key7'"),
    'kvnode.db is damaged (the entry for the key "key7" failed verification)',
  ],
  [
    "a manually edited record",
    (directory) => query(directory, "UPDATE groups SET record = replace(record, '500', '501')"),
    "kvnode.db is damaged (the record of group 0 failed verification)",
  ],
  [
    "a missing table",
    (directory) => query(directory, "DROP TABLE groups"),
    "kvnode.db is damaged (no such table: groups)",
  ],
  [
    "another program's SQLite file",
    (directory) => {
      rmSync(databaseIn(directory));
      query(directory, "CREATE TABLE kv (key TEXT PRIMARY KEY, value TEXT)");
    },
    "kvnode.db is the database of another program, or its header is damaged; move it away",
  ],
  [
    "a file from a newer kvnode",
    (directory) => query(directory, "PRAGMA user_version = 99"),
    "was written by a newer kvnode (its format is version 99, " +
      "and this kvnode supports up to 11); use",
  ],
  [
    "a directory in place of the file",
    (directory) => {
      rmSync(databaseIn(directory));
      mkdirSync(databaseIn(directory));
    },
    "kvnode.db is not a file; move it away, or choose another DATA_DIR.",
  ],
  [
    "a WAL without its database",
    (directory) => renameSync(databaseIn(directory), walIn(directory)),
    `kvnode.db-wal exists, but ${"DIRECTORY"}/kvnode.db is missing; ${COPY_BACK}`,
  ],
  [
    "a log without its database",
    (directory) => renameSync(databaseIn(directory), join(directory, "kvnode.log-1")),
    `kvnode.log-1 exists, but ${"DIRECTORY"}/kvnode.db is missing; ${COPY_BACK}`,
  ],
  [
    "a log that lacks a file",
    (directory) => {
      leaveLog(directory);
      rmSync(join(directory, "kvnode.log-1"));
    },
    `kvnode.log-1 is missing, and it holds the latest writes to DIRECTORY/kvnode.db; ${COPY_BACK}`,
  ],
  [
    "a flipped bit in the middle of the log",
    (directory) => {
      leaveLog(directory);
      overwrite(join(directory, "kvnode.log-0"), 100, Uint8Array.of(1));
    },
    "kvnode.db is damaged (the log failed verification)",
  ],
  [
    "the log of another database",
    (directory) => {
      const other = usedDirectory();
      for (const each of [directory, other]) leaveLog(each);
      copyFileSync(join(other, "kvnode.log-0"), join(directory, "kvnode.log-0"));
    },
    `kvnode.log-0 and DIRECTORY/kvnode.db are from different points in time; ${COPY_BACK}`,
  ],
  [
    "a manually edited start of the log",
    (directory) => {
      leaveLog(directory);
      query(directory, "UPDATE log SET salt = salt + 1");
    },
    "kvnode.db is damaged (the row in the log table failed verification)",
  ],
  [
    "an invalid lock file",
    (directory) => writeFileSync(join(directory, "kvnode.lock"), "locked!\n".repeat(1_000)),
    "kvnode.lock is not a kvnode lock file; remove it.",
  ],
];

/** Leaves the directory as a node that was killed after two commits would. */
function leaveLog(directory: string): void {
  const copy = newDirectory();
  // With a span size, macOS writes a log too. It must read those that Linux has left.
  const storage = open(directory, 2 ** 20);
  storage.commit([changeOf(entriesOf("more", 5), 505)]);
  storage.commit([changeOf(entriesOf("again", 5), 510)]);
  const files = readdirSync(directory).filter((file) => file !== "kvnode.lock");
  for (const file of files) copyFileSync(join(directory, file), join(copy, file));
  storage.close();
  for (const file of files) copyFileSync(join(copy, file), join(directory, file));
  // This checkpoints the WAL, as a refused start does.
  query(directory, "UPDATE log SET id = 0");
}

function overwrite(path: string, at: number, bytes: Uint8Array): void {
  const all = readFileSync(path);
  all.set(bytes, at);
  writeFileSync(path, all);
}

describe("a node does not start", () => {
  for (const [what, damage, sentence] of REFUSED) {
    test(`with ${what}, and leaves the files unchanged`, () => {
      const directory = usedDirectory();
      damage(directory);
      const files = contentsOf(directory);
      const message = refusalIn(directory);
      expect(message).toContain(sentence.replace("DIRECTORY", directory));
      expect(message).toMatch(/^[^\n]+\.$/);
      expect(contentsOf(directory)).toEqual(files);
    });
  }

  test("if part of the directory's path is a file", () => {
    const directory = newDirectory();
    writeFileSync(join(directory, "file"), "");
    const beyond = "can't be created (ENOTDIR); part of the path is a file";
    expect(refusalIn(join(directory, "file", "data"))).toContain(beyond);
    expect(refusalIn(join(directory, "file"))).toContain("a file with that name exists");
  });

  test.if(canMount())("if the directory is not writable", () => {
    const mounted = mountReadOnly();
    if (typeof mounted === "string") throw new Error(mounted);
    const directory = mounted.path;
    try {
      expect(refusalIn(directory)).toContain(
        `${directory} is not readable and writable (EROFS); it is mounted read-only`,
      );
      const refusal = refusalIn(join(directory, "data"));
      expect(refusal).toContain("can't be created (EROFS); it is mounted read-only");
    } finally {
      mounted.unmount();
    }
  });
});

/** The exact contents of every file except the lock file. */
function contentsOf(directory: string): Record<string, string> {
  const files = readdirSync(directory, { withFileTypes: true }).filter((file) => file.isFile());
  return Object.fromEntries(
    files
      .filter(({ name }) => name !== "kvnode.lock")
      .map(({ name }) => [name, Bun.hash(readFileSync(join(directory, name))).toString(16)]),
  );
}

describe("a node starts", () => {
  test("in a directory that does not exist yet, three levels deep", () => {
    const directory = join(newDirectory(), "a", "b", "c");
    open(directory).close();
    expect(readdirSync(directory).sort()).toEqual(["kvnode.db", "kvnode.lock"]);
  });

  test("after an interrupted first start", () => {
    const directory = newDirectory();
    writeFileSync(`${databaseIn(directory)}.new`, "half of it");
    writeFileSync(`${databaseIn(directory)}.new-journal`, "half of it");
    keptIn(directory);
    expect(readdirSync(directory).sort()).toEqual(["kvnode.db", "kvnode.lock"]);
  });

  test("with a WAL left by a crash, and recovers its contents", () => {
    const directory = newDirectory();
    const storage = open(directory);
    storage.commit([changeOf(entriesOf("key", 5), 5)]);
    const copy = newDirectory();
    copyFileSync(databaseIn(directory), databaseIn(copy));
    copyFileSync(walIn(directory), walIn(copy));
    storage.close();
    expect(keptIn(copy)[0]?.entries).toHaveLength(5);
    expect(existsSync(walIn(copy))).toBe(false);
  });
});

describe("a directory belongs to one node", () => {
  const holder = (node: string, pid: number | undefined) =>
    `is in use by the node ${node} (process ${pid}); ` +
    "stop that node, or give this one its own DATA_DIR";

  test("in this process, until that node closes it", () => {
    const directory = newDirectory();
    const first = openSqliteStorage({ directory, nodeId: "first" });
    expect(refusalIn(directory)).toContain(holder("first", process.pid));
    expect(refusalIn(directory)).toContain(`The directory ${directory} `);
    first.close();
    keptIn(directory);
  });

  test("in another process, until that process is killed", async () => {
    const directory = newDirectory();
    const script = resolve(import.meta.dir, "../../../support/processes/commit-forever.ts");
    const child = Bun.spawn([process.execPath, script, directory], { stdout: "ignore" });
    try {
      await waitUntil(() => existsSync(walIn(directory)), { what: "the other process to open it" });
      expect(refusalIn(directory)).toContain(holder("the-other", child.pid));
    } finally {
      child.kill("SIGKILL");
      await child.exited;
    }
    keptIn(directory);
  });
});
