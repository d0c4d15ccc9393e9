/** Block files beside a real database. power-cut.test.ts has the crashes and failed syncs. */
import { describe, expect, test } from "bun:test";
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { levelChange } from "#core/contracts/interfaces/storage.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { toBlock } from "#core/entries/formats/entry-block.ts";
import { unpacked } from "#core/entries/formats/packed-entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { blockFilePathOf } from "#core/storage/block-files/block-directory.ts";
import { blockFilesIn } from "#core/storage/database/data-directory.ts";
import { RECOVERY_ADVICE } from "#core/storage/disk/disk-error.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { databaseIn, query, refusalOf, remove } from "./node-files.ts";
import { NodeWithFiles } from "./node-with-files.ts";
import { createOldFile, runOldNode } from "./old-directories.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const fileIn = (directory: string, name = 1) => join(directory, `kvnode.snapshot-${name}`);
const [A, B] = [entriesOf("a", 9, 2), entriesOf("b", 9, 2)];

function adoption(incoming: Entry[], group = 0) {
  return { ...changeOf([]), group, incoming, inFile: true, adopt: true };
}

function entriesAfterStart(directory: string) {
  using node = new NodeWithFiles(directory);
  return node.load().flatMap(({ entries }) => entries);
}

/** Returns the directory of a node that has done this work and stopped. */
function after(work: (node: NodeWithFiles, directory: string) => void, options = {}): string {
  const directory = newDirectory();
  using node = new NodeWithFiles(directory, options);
  node.commit(levelChange(5));
  work(node, directory);
  return directory;
}

const withTwoFiles = () => after((node) => node.commit(adoption(A), adoption(B, 1)));

test("the format of a block file never changes", () => {
  const version = { epoch: 1.5, sequence: 2 ** 40 };
  const metadata = { expiresAtMs: 1_000, clientVersion: { epoch: 1, sequence: 2 } };
  const kept: Entry[] = [
    { key: "deleted", value: undefined, ...version },
    { key: "json", value: '"é"', ...version },
    { key: "€\udc80", value: "\0\xff", type: "bytes", ...metadata, ...version },
  ];
  const all = [...kept, { key: "gone", value: "1", ...version }];
  const purge = { group: 0, forgotten: ["gone"] };
  const directory = after((node) => {
    node.commit(adoption(all));
    node.commit(purge);
  });
  const numbers = "0000000000007042 000000000000f83f";
  const blocks = [
    `fd96afab b0000000
     07000000 21000000 ${numbers} 64656c65746564 0000 00000000000000
     04000000 22000000 ${numbers} 6a736f6e 0100 22c3a922 000000000000
     05000000 39000000 ${numbers} e282acff80 0303
       0000000000408f40 000000000000f03f 0000000000000040 00ff 00000000000000
     04000000 1f000000 ${numbers} 676f6e65 0100 31 00`,
    `bd4d76df 20000000
     04000000 1e000000 0000000000000000 0000000000000000 676f6e65 0000 0000`,
  ];
  const padded = blocks.map((block) => block.replace(/\s/g, "").padEnd(2 * 512, "0"));
  const namedIn = (it: string) =>
    query(it, "SELECT record -> 'files' FROM groups WHERE group_id = 2147483645");
  expect(readFileSync(fileIn(directory), "hex")).toBe(padded[0] as string);
  expect(namedIn(directory)).toEqual([
    '[{"group":0,"name":"1","bytes":512,"checksum":2880411389}]',
  ]);
  expect(entriesAfterStart(directory)).toEqual(kept);

  // Release 1.0.0-rc.2 appended the removal to the file.
  const released = newDirectory();
  createOldFile(released, 8, []);
  const adopting = { ...changeOf([]), blocks: [toBlock(all)], adopt: true };
  runOldNode(released, [[adopting], [purge]], "stop");
  expect(readFileSync(fileIn(released), "hex")).toBe(padded.join(""));
  expect(namedIn(released)).toEqual([
    '[{"group":0,"name":"1","bytes":1024,"checksum":3749072317}]',
  ]);
  expect(entriesAfterStart(released)).toEqual(kept);
});

test("a file that is only staged can be read, and the next start removes it", () => {
  const directory = after((node) => {
    node.commit(changeOf(A), { ...adoption(B), adopt: false });
    expect(Array.from(node.files.staged(0), unpacked)).toEqual(B);
  });
  expect(entriesAfterStart(directory)).toEqual(A);
  expect(blockFilesIn(directory)).toEqual([]);
});

test("the retry of a failed commit may abandon its snapshot for another", () => {
  const directory = after((node, directory) => {
    const failing = [adoption(A), { ...adoption(A, 1), adopt: false }];
    mkdirSync(fileIn(directory, 2));
    expect(refusalOf(() => node.commit(...failing))).toContain("EISDIR");
    remove(fileIn(directory, 2));
    node.commit(...failing, { ...adoption(B, 1), clearIncoming: true });
  });
  expect(blockFilesIn(directory).sort()).toEqual([fileIn(directory), fileIn(directory, 3)]);
  expect(entriesAfterStart(directory)).toEqual([...A, ...B]);
});

test("a start leaves alone every file whose name a node does not give", () => {
  const suffixes = ["1.bak", "01", "0", "", "1 (copy)", "image-1.bak", "image-", "old"];
  const kept = suffixes.map((suffix) => `kvnode.snapshot-${suffix}`);
  const directory = newDirectory();
  for (const name of kept) writeFileSync(join(directory, name), "the operator's");
  symlinkSync("unmounted", join(directory, "kvnode.db.bak"));
  expect(entriesAfterStart(directory)).toEqual([]);
  for (const name of ["10", "image-2"]) writeFileSync(blockFilePathOf(directory, name), "");
  expect(entriesAfterStart(directory)).toEqual([]);
  const left = readdirSync(directory).filter((name) => name.includes("snapshot"));
  expect(left.sort()).toEqual(kept.sort());
});

describe("the row writer", () => {
  test.each([0, 9])("revives nothing that was purged or rolled back (%d more steps)", (steps) => {
    const older = entriesOf("a", 9, 1).slice(1, 7);
    const directory = after((node) => {
      node.commit(adoption(A));
      node.writeRows(0);
      node.commit({ group: 0, forgotten: ["a0", "a7"], entries: older });
      node.writeRows(steps);
    });
    expect(blockFilesIn(directory)).toHaveLength(steps === 0 ? 1 : 0);
    expect(entriesAfterStart(directory)).toEqual([...older, ...A.slice(8)]);
  });

  test("keeps the file of a group whose memory differs from the disk", () => {
    const directory = after((node) => {
      node.commit(adoption(B, 1), adoption(A));
      Object.assign(node.group(0), { replica: new Replica(), isStored: false });
      node.writeRows(20);
    });
    expect(blockFilesIn(directory)).toEqual([fileIn(directory, 2)]);
    expect(entriesAfterStart(directory)).toEqual([...A, ...B]);
  });

  test("keeps the file while the database is full, and ends after a restart with room", () => {
    const large = A.map((entry) => ({ ...entry, value: "1".repeat(40_000) }));
    const fill = (node: NodeWithFiles) => {
      node.commit(adoption(large));
      node.writeRows(11_000);
    };
    const directory = after(fill, { pagesMax: 40 });
    expect(blockFilesIn(directory)).toHaveLength(1);
    using node = new NodeWithFiles(directory);
    node.load();
    node.writeRows(20);
    node.rows.close();
    expect(blockFilesIn(directory)).toEqual([]);
    expect(entriesAfterStart(directory)).toEqual(large);
  });
});

describe("a node refuses to start, and leaves its files", () => {
  function refusalIn(directory: string): string {
    const files = () => new Map(blockFilesIn(directory).map((path) => [path, readFileSync(path)]));
    const before = files();
    const refusal = refusalOf(() => entriesAfterStart(directory));
    expect(files()).toEqual(before);
    return refusal;
  }

  const sentence = (directory: string, problem = "damaged") =>
    `${fileIn(directory)} holds data and is ${problem}; ${RECOVERY_ADVICE}.`;

  test("if a bit of any block is flipped", () => {
    const directory = withTwoFiles();
    const intact = readFileSync(fileIn(directory));
    const stride = byTier({ quick: 301, all: 61, long: 1 });
    for (let start = 0; start < intact.length;) {
      const end = start + 8 + intact.readUInt32LE(start + 4);
      for (let at = start; at < end; at += at < start + 8 ? 1 : stride) {
        writeFileSync(fileIn(directory), intact.with(at, intact.readUInt8(at) ^ (1 << (at % 8))));
        expect(refusalIn(directory)).toBe(sentence(directory));
      }
      start = 512 * Math.ceil(end / 512);
    }
  });

  test("if a file is truncated, even that of a group that a worker would open only later", () => {
    const directory = withTwoFiles();
    for (const length of [600, 512, 4, 0]) {
      truncateSync(fileIn(directory), length);
      expect(refusalIn(directory)).toBe(sentence(directory, "incomplete"));
      using node = new NodeWithFiles(directory);
      expect(refusalOf(() => node.files.load())).toBe(sentence(directory, "incomplete"));
    }
  });

  test("if a file has the contents of another, or only zeros", () => {
    const directory = withTwoFiles();
    const other = readFileSync(fileIn(directory, 2));
    for (const bytes of [other, Buffer.alloc(other.length)]) {
      writeFileSync(fileIn(directory), bytes);
      expect(refusalIn(directory)).toBe(sentence(directory));
    }
  });

  test("if a file is missing, until it has its name again", () => {
    const directory = withTwoFiles();
    renameSync(fileIn(directory), fileIn(directory, 7));
    expect(refusalIn(directory)).toBe(sentence(directory, "missing"));
    renameSync(fileIn(directory, 7), fileIn(directory));
    expect(entriesAfterStart(directory)).toEqual([...A, ...B]);
  });

  test("if the database is missing", () => {
    const directory = withTwoFiles();
    rmSync(databaseIn(directory));
    expect(refusalIn(directory)).toContain(`exists, but ${databaseIn(directory)} is missing`);
  });
});
