/** A directory of each earlier format, and what a node must find in it. */
import { expect } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { GroupChange } from "#core/contracts/interfaces/storage.ts";
import { NEW_ORIGIN_MS } from "#core/contracts/protocol/clock-reading.ts";
import type { GroupRecord } from "#core/contracts/protocol/group-record.ts";
import { formatMetadata } from "#core/entries/collections/metadata.ts";
import { packedText } from "#core/entries/collections/packed-members.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { toBlock } from "#core/entries/formats/entry-block.ts";
import { METADATA_KEY, metadataToValue } from "#core/entries/group/group-metadata.ts";
import { INTERNAL_PREFIX } from "#core/entries/keys/internal-keys.ts";
import type { MigrationOptions } from "#core/storage/migrations/node-file.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { query, remove } from "./node-files.ts";
import { NodeWithFiles } from "./node-with-files.ts";
import { addOldLog, createOldFile, runOldNode } from "./old-directories.ts";
import { changeOf, entriesOf, keptBy } from "./storage-model.ts";

export const at = (sequence: number) => ({ epoch: 2, sequence });

/** Each kind of entry that has a sealed form. */
function kindsOf(prefix: string): Entry[] {
  const clientVersion = { epoch: 1.5, sequence: 3 };
  return [
    { key: `${prefix}json`, value: '"é𝄞"', ...at(1) },
    { key: `${prefix}\0tombstone`, value: undefined, ...at(2) },
    { key: `${prefix}bytes`, value: "\u0000\u00ff", type: "bytes", ...at(3) },
    { key: `${prefix}renewed`, value: "1", expiresAtMs: 1234.5, clientVersion, ...at(4) },
    { key: `${prefix}large`, value: JSON.stringify("é".repeat(35_000)), ...at(5) },
  ];
}

const RECORD = changeOf([]).record as GroupRecord;
const SEALED = [...kindsOf("row-"), ...entriesOf("k", 1_200)];
const SEALED_LOG = [...kindsOf("log-"), ...entriesOf("k", 2, 2)];
const BODIES = [
  ...kindsOf("new-"),
  { key: "\udc80", value: "Ã", type: "string", ...at(9) } as const,
];

/** The origin of the old clock, the record of a single node, and the times that it has stored. */
export const ORIGIN_MS = 1_700_000_000_000;
export const recordAt = (shiftMs: number): GroupRecord => ({
  ...RECORD,
  identity: { groupId: "group", members: ["http://a:1"], firstQuorum: 0 },
  clock: { epoch: 2, clockMs: 500 + shiftMs, timeOfDayMs: ORIGIN_MS + 500 },
});

export function timedAt(shiftMs: number): Entry[] {
  const expiresAtMs = 9_000 + shiftMs;
  const times = { clockMs: 500 + shiftMs, downtimeMs: 20 + shiftMs, originMs: ORIGIN_MS - shiftMs };
  const extra = packedText([
    { name: "timed", value: "1", expiresAtMs },
    { name: "plain", value: "2" },
  ]);
  const hash = { id: "H00000001000", size: 2, bytes: 12, extra, earliestMs: expiresAtMs };
  const sessions = entriesOf("session", 150).map((entry) => ({ ...entry, value: "1".repeat(900) }));
  return [
    { key: METADATA_KEY, value: metadataToValue({ ...times, epoch: 2 }), ...at(1) },
    { key: "hash", value: formatMetadata(hash), type: "hash", ...at(2) },
    {
      key: `${INTERNAL_PREFIX}H0000000200000000f`,
      value: "",
      type: "bytes",
      expiresAtMs,
      ...at(3),
    },
    // An idempotency record expires by the request clock.
    { key: `${INTERNAL_PREFIX}once`, value: "1", expiresAtMs: 9_000, ...at(4) },
    { key: "\udc80", value: "1", expiresAtMs, ...at(5) },
    ...[...sessions.map((entry) => ({ ...entry, expiresAtMs })), ...entriesOf("lasting", 20)],
  ];
}

export const SHIFT_MS = ORIGIN_MS - NEW_ORIGIN_MS;
export const UNIX = { unixClock: { savedOriginMs: undefined }, isSingle: true };
export const singleChange = (entries: Entry[]): GroupChange => ({
  group: 0,
  entries,
  record: recordAt(0),
});

export interface Old {
  build(directory: string): void;
  /** The later entries replace the earlier ones. */
  readonly entries: readonly Entry[];
  readonly record?: GroupRecord;
  readonly options?: MigrationOptions;
}

export const OLD: Record<string, Old> = {
  "version 2, stopped": { build: (it) => createOldFile(it, 2, SEALED), entries: SEALED },
  "version 3, killed": {
    build(directory) {
      createOldFile(directory, 3, SEALED);
      addOldLog(directory, SEALED_LOG);
    },
    entries: [...SEALED, ...SEALED_LOG],
  },
  "version 4, killed with a log of both formats": {
    build(directory) {
      createOldFile(directory, 4, SEALED);
      addOldLog(directory, SEALED_LOG, BODIES);
    },
    entries: [...SEALED, ...SEALED_LOG, ...BODIES],
  },
  "version 7, killed with sealed rows and a stamp": {
    build(directory) {
      createOldFile(directory, 7, SEALED);
      runOldNode(directory, [[changeOf(BODIES)], [changeOf(SEALED_LOG)]], "kill");
    },
    entries: [...SEALED, ...BODIES, ...SEALED_LOG],
  },
  "version 8, killed with a block file": {
    build(directory) {
      createOldFile(directory, 8, []);
      const adoption = { ...changeOf([]), blocks: [toBlock(SEALED)], adopt: true };
      const later = { ...changeOf(BODIES), forgotten: ["row-json"] };
      runOldNode(directory, [[adoption], [later]], "kill");
    },
    entries: [...SEALED.slice(1), ...BODIES],
  },
  "a redis-server with an old clock": {
    build(directory) {
      createOldFile(directory, 7, []);
      runOldNode(directory, [[singleChange(timedAt(0))]], "stop");
    },
    entries: timedAt(SHIFT_MS),
    record: recordAt(SHIFT_MS),
    options: UNIX,
  },
  "a redis-server with an old clock, killed with a block file": {
    build(directory) {
      createOldFile(directory, 8, []);
      const [gone, older] = entriesOf("session", 2).map((it) => ({ ...it, sequence: 0 }));
      const file = [...timedAt(0), older, { ...gone, key: "gone" }] as Entry[];
      const adoption = { ...singleChange([]), blocks: [toBlock(file)], adopt: true };
      const later = { ...singleChange(entriesOf("session", 1, 2)), forgotten: ["gone"] };
      runOldNode(directory, [[adoption], [later]], "kill");
    },
    entries: [...timedAt(SHIFT_MS), ...entriesOf("session", 1, 2)],
    record: recordAt(SHIFT_MS),
    options: UNIX,
  },
};

export function built(directory: string, old: Pick<Old, "build">): string {
  old.build(directory);
  return directory;
}

export const start = (directory: string, options: MigrationOptions = {}) =>
  openSqliteStorage({ directory, nodeId: "node", ...options }).close();

/** Starts a node, which must find all data in a file of today's format. Removes the directory. */
export function expectWhole(directory: string, { entries, record = RECORD, options }: Old): void {
  const latest = new Map(entries.map((entry) => [entry.key, entry])).values();
  const expected = { group: 0, record, entries: latest };
  {
    using node = new NodeWithFiles(directory, options);
    expect(node.load()).toEqual(keptBy([expected]));
  }
  expect(formatOf(directory)).toEqual(NEW_FORMAT);
  remove(directory);
}

export function formatOf(directory: string): unknown[] {
  const tables =
    "SELECT name FROM sqlite_master WHERE name NOT IN ('stamp', 'milestone') ORDER BY name";
  return [...query(directory, "PRAGMA user_version"), ...query(directory, tables)];
}

export const NEW_FORMAT = [10, "entries", "groups", "log", "sides", "sqlite_autoindex_entries_1"];

/** The files of a directory, other than the lock. */
export function filesIn(directory: string) {
  const names = readdirSync(directory).filter((name) => name !== "kvnode.lock");
  return Object.fromEntries(names.map((it) => [it, Bun.hash(readFileSync(join(directory, it)))]));
}
