/** Hard-link copies, and symbolic links in a data directory. */
import { describe, expect, spyOn, test } from "bun:test";
import { execSync } from "node:child_process";
import * as fs from "node:fs";
import { basename, join } from "node:path";
import { syncDirectory } from "#base/files/drive.ts";
import { silentLogger } from "#base/logging/log.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import {
  compact,
  databaseIn,
  EAGER,
  hasLog,
  keptIn,
  open,
  openModeled,
  query,
  refusalOf,
} from "./node-files.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const LATER = "is from a later save or stop than the rest of its directory";

function copyOf(directory: string, copyFile = fs.copyFileSync): string {
  const copy = newDirectory();
  for (const name of fs.readdirSync(directory)) copyFile(join(directory, name), join(copy, name));
  return copy;
}

const linkedCopyOf = (directory: string) => copyOf(directory, fs.linkSync);
const milestonesIn = (directory: string) =>
  fs.readdirSync(directory).filter((name) => name.startsWith("kvnode.milestone-"));

/** Runs a node until a clean stop, and returns what it then has. */
function write(directory: string, prefix: string) {
  const storage = open(directory);
  storage.commit([changeOf(entriesOf(prefix, 3))]);
  storage.close();
  return keptIn(copyOf(directory));
}

/** Makes the directory of a stopped node look as if 1.0.0-rc.2 had written it. */
function removeMilestones(directory: string): void {
  query(directory, "DROP TABLE milestone");
  for (const name of milestonesIn(directory)) fs.rmSync(join(directory, name));
}

function fillDisk() {
  const volume = { ...fs.statfsSync(FAST_ROOT), bavail: 1 };
  return spyOn(fs, "statfsSync").mockImplementation((() => volume) as never);
}

describe.if(hasLog())("a hard-link copy", () => {
  test.each(["stop", "save", "rewrite"])(
    "of a running node is refused after a %s",
    async (step) => {
      const directory = newDirectory();
      const storage = openSqliteStorage({ directory, nodeId: "node", ...EAGER });
      // The first commit bypasses the log.
      for (const prefix of ["first", "good"]) storage.commit([changeOf(entriesOf(prefix, 3))]);
      const linked = linkedCopyOf(directory);
      storage.commit([changeOf(entriesOf("bad", 3), 2)]);
      if (step === "stop") storage.close();
      else await storage.milestones.pass();
      let restored = copyOf(linked);
      if (step === "rewrite") {
        // The new file is not shared, but must keep the count.
        expect(compact(storage, 0)).toMatchObject({ type: "rewritten" });
        restored = copyOf(directory);
        for (const name of milestonesIn(restored)) fs.rmSync(join(restored, name));
        for (const name of milestonesIn(linked)) fs.writeFileSync(join(restored, name), "");
      }
      storage.close();
      const refusal = refusalOf(() => keptIn(restored));
      expect(refusal).toContain(LATER);
      expect(refusalOf(() => keptIn(restored))).toBe(refusal);
      execSync(/`(touch .*)`/.exec(refusal)?.[1] ?? "false");
      expect(keptIn(restored)).toEqual(keptIn(directory));
    },
  );

  test("of a running controller is refused after a stop", () => {
    const options = { directory: newDirectory(), nodeId: "controller" };
    const store = openControllerStore(options);
    store.commit([{ kind: "worker", id: "a", value: 1 }]);
    const linked = linkedCopyOf(options.directory);
    store.close();
    const directory = copyOf(linked);
    expect(refusalOf(() => openControllerStore({ ...options, directory }))).toContain(LATER);
  });

  test.each(["stopped", "killed", "older"])("of a %s node keeps its data", (kind) => {
    let directory = newDirectory();
    write(directory, "good");
    if (kind === "older") removeMilestones(directory);
    if (kind === "killed") {
      const storage = open(directory);
      storage.commit([changeOf(entriesOf("logged", 3), 2)]);
      directory = copyOf(directory);
      storage.close();
    }
    const kept = keptIn(copyOf(directory));
    const linked = linkedCopyOf(directory);
    const later = write(directory, "bad");
    expect([keptIn(copyOf(linked)), keptIn(directory)]).toEqual([kept, later]);
    expect(later).not.toEqual(kept);
  });

  test("of a stopped controller keeps its data", () => {
    const directory = newDirectory();
    function run(at: string, value: number) {
      const store = openControllerStore({ directory: at, nodeId: "controller" });
      const found = store.load();
      store.commit([{ kind: "worker", id: "a", value }]);
      store.close();
      return found;
    }
    run(directory, 1);
    const linked = linkedCopyOf(directory);
    run(directory, 2);
    expect(run(linked, 3)).toMatchObject([{ value: 1 }]);
  });

  test("is refused later if the disk has no room to separate it", () => {
    const directory = newDirectory();
    write(directory, "good");
    const linked = linkedCopyOf(directory);
    const warnings: string[] = [];
    const logger = { ...silentLogger, warn: (event: string) => warnings.push(event) };
    const full = fillDisk();
    const storage = openSqliteStorage({ directory, nodeId: "node", logger });
    full.mockRestore();
    storage.commit([changeOf(entriesOf("bad", 3))]);
    storage.close();
    expect(warnings).toEqual(["storage.link_shared"]);
    expect(refusalOf(() => keptIn(copyOf(linked)))).toContain(LATER);
  });

  test("of an earlier release needs that room, because nothing would show its change", () => {
    const directory = newDirectory();
    write(directory, "good");
    removeMilestones(directory);
    linkedCopyOf(directory);
    using _ = fillDisk();
    expect(refusalOf(() => keptIn(directory))).toMatch(/has a hard link elsewhere.*; free /);
  });
});

describe.if(hasLog())("a milestone", () => {
  test("is durable in the directory before the database has it", async () => {
    const directory = newDirectory();
    const { storage, model, commit } = openModeled(directory);
    commit(changeOf(entriesOf("a", 3)));
    const before = milestonesIn(directory);
    const passing = storage.milestones.pass();
    const [killed, cut] = [copyOf(directory), copyOf(directory)];
    fs.renameSync(join(cut, `${milestonesIn(cut)}`), join(cut, `${before}`));
    await passing;
    const copies = [killed, cut, copyOf(directory)];
    storage.close();
    for (const copy of copies) expect(keptIn(copy)).toEqual(model.kept());
  });

  test("needs no free descriptor, so that a burst of connections fails no write", () => {
    const directory = newDirectory();
    const { storage, commit } = openModeled(directory);
    commit(changeOf(entriesOf("a", 3)));
    const before = milestonesIn(directory);
    const list = spyOn(fs, "readdirSync").mockImplementation(() => {
      throw Object.assign(new Error("too many files"), { code: "EMFILE", syscall: "scandir" });
    });
    storage.milestones.passAtOnce(() => syncDirectory(directory));
    list.mockRestore();
    commit(changeOf(entriesOf("b", 3), 2));
    expect(milestonesIn(directory)).not.toEqual(before);
    storage.close();
  });

  test("does not keep a database from being restored alone", () => {
    const [directory, empty, foreign] = [newDirectory(), newDirectory(), newDirectory()];
    write(foreign, "other");
    const kept = ["a", "b", "c"].map((prefix) => write(directory, prefix)).at(-1);
    const archive = copyOf(directory);
    write(directory, "later");
    for (const target of [empty, foreign, directory]) {
      fs.copyFileSync(databaseIn(archive), databaseIn(target));
      expect(keptIn(target)).toEqual(kept as never);
      write(target, "next");
      expect(milestonesIn(target)).toHaveLength(1);
    }
  });

  test("with a changed row is damage, and no sign of a copy", () => {
    const directory = newDirectory();
    write(directory, "a");
    query(directory, "UPDATE milestone SET count = count + 2");
    expect(refusalOf(() => keptIn(directory))).toContain("the milestone failed verification");
  });
});

describe.if(hasLog())("a symbolic link", () => {
  /** The directory of a killed node, one of whose files is a link to `target`. */
  function withLink(name: string) {
    const running = newDirectory();
    const { storage, model, commit } = openModeled(running);
    for (const prefix of ["a", "b"]) commit(changeOf(entriesOf(prefix, 3)));
    const directory = copyOf(running);
    storage.close();
    const [link, target] = [join(directory, name), join(newDirectory(), basename(name))];
    fs.renameSync(link, target);
    fs.symlinkSync(target, link);
    return { directory, link, target, kept: model.kept() };
  }

  test.each(["kvnode.db", "kvnode.db-wal"])("for %s is named, and the advice works", (name) => {
    const { directory, link, target, kept } = withLink(name);
    expect(refusalOf(() => keptIn(directory))).toStartWith(
      `${link} is a symbolic link to ${target}`,
    );
    fs.renameSync(target, link);
    expect(keptIn(directory)).toEqual(kept);
  });

  test("for a database is refused with the WAL that lies beside its target", () => {
    const { directory, link, target } = withLink("kvnode.db");
    fs.renameSync(`${link}-wal`, `${target}-wal`);
    expect(refusalOf(() => keptIn(directory))).toContain(`move ${target}-wal to ${link}-wal`);
  });

  test.each(["kvnode.log-0", "kvnode.lock"])("for %s works", (name) => {
    const { directory, kept } = withLink(name);
    expect(keptIn(directory)).toEqual(kept);
  });

  test.each(["kvnode.db", "kvnode.log-0", "kvnode.lock"])("for a missing %s is named", (name) => {
    const { directory, link, target } = withLink(name);
    fs.rmSync(target);
    const problem = `${link} is a symbolic link to ${target}, which does not exist`;
    expect(refusalOf(() => keptIn(directory))).toStartWith(problem);
  });

  test("for the directory works, and is named while its target is missing", () => {
    const [link, target] = [join(newDirectory(), "data"), join(newDirectory(), "volume")];
    fs.symlinkSync(target, link);
    for (const directory of [link, join(link, "node")]) {
      expect(refusalOf(() => keptIn(directory))).toStartWith(`${link} is a symbolic link`);
    }
    fs.mkdirSync(target);
    expect(write(link, "a")).toEqual(keptIn(target));
  });
});
