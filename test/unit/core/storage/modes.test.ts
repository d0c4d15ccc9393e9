/** Other users of the machine can't read a data directory. */
import { describe, expect, test } from "bun:test";
import { chmodSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { open } from "./node-files.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories();

function modesIn(directory: string): Record<string, string> {
  const modeOf = (name: string) => (statSync(join(directory, name)).mode & 0o7777).toString(8);
  return Object.fromEntries([".", ...readdirSync(directory)].map((name) => [name, modeOf(name)]));
}

function openToOthers(directory: string): string[] {
  return Object.entries(modesIn(directory)).flatMap(([name, mode]) =>
    /0$/.test(mode) ? [] : name,
  );
}

function openNode(directory: string) {
  const storage = open(directory);
  storage.commit([changeOf(entriesOf("key", 5), 5)]);
  return storage;
}

describe.each([
  ["node", openNode],
  ["controller", (directory: string) => openControllerStore({ directory, nodeId: "controller" })],
])("a %s", (_, start) => {
  test("creates a directory and files that others can't read", () => {
    const directory = join(newDirectory(), "data");
    const storage = start(directory);
    expect(openToOthers(directory)).toEqual([]);
    storage.close();
    expect(openToOthers(directory)).toEqual([]);
  });

  test("closes existing data to others, and keeps the rights of the group", () => {
    const directory = newDirectory();
    start(directory).close();
    writeFileSync(join(directory, "kvnode.log-0.stray"), "");
    for (const name of readdirSync(directory)) chmodSync(join(directory, name), 0o664);
    chmodSync(directory, 0o775);
    start(directory).close();
    expect(openToOthers(directory)).toEqual([]);
    expect(modesIn(directory)).toMatchObject({ ".": "770", "kvnode.db": "660" });
  });

  test("protects only its own files in a directory that has other uses", () => {
    const directory = newDirectory();
    writeFileSync(join(directory, "notes.txt"), "");
    for (const name of [".", "notes.txt"]) chmodSync(join(directory, name), 0o755);
    const storage = start(directory);
    expect(openToOthers(directory)).toEqual([".", "notes.txt"]);
    storage.close();
  });
});
