/**
 * Moves the group clock of a single `kvnode redis-server` to the origin of a new directory. The
 * clock of releases 0.8 and 0.9 began at the first TTL, so it can't show an earlier Unix time.
 * Adding one *shift* to the clock and to every stored expiry time leaves all Unix times unchanged.
 */
import type { Database } from "bun:sqlite";
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import { FILES_GROUP } from "../../contracts/interfaces/storage.ts";
import { hasOutrunReading, NEW_ORIGIN_MS } from "../../contracts/protocol/clock-reading.ts";
import type { BlockFile, GroupRecord } from "../../contracts/protocol/group-record.ts";
import { isMemberKey } from "../../entries/collections/member-entry.ts";
import { formatMetadata, parseMetadata } from "../../entries/collections/metadata.ts";
import { PackedMembers, packedText } from "../../entries/collections/packed-members.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { compareVersions } from "../../entries/formats/version.ts";
import { METADATA_KEY, metadataOf, metadataToValue } from "../../entries/group/group-metadata.ts";
import { QUORUM_KEY, quorumOf } from "../../entries/group/quorum-entry.ts";
import { isInternal } from "../../entries/keys/internal-keys.ts";
import { blockDirectory } from "../block-files/block-directory.ts";
import { readBlockFile } from "../block-files/file-format.ts";
import { DamagedRow } from "../disk/disk-error.ts";
import { recordFromJson, recordToJson } from "../formats/record-json.ts";
import { bytesOf, type OldFile, portionsOf, STEP_BYTES, type Steps } from "./steps.ts";

/** The only group of a single node. */
const GROUP = 0;
/** Release 0.9 measures the origin anew at each start, and ignores a difference up to this. */
const ORIGIN_SLACK_MS = 10;

export interface OldClock {
  /** The origin that the node's last save or load has used, if any. */
  readonly savedOriginMs: number | undefined;
}

/** Returns the shift, or 0 if none is due. The log must be replayed. */
export function* measuringShift(file: OldFile, { savedOriginMs }: OldClock): Steps<number> {
  const record = recordIn(file, GROUP);
  if (record?.identity?.members.length !== 1) return 0;
  const found = yield* finding(file, [QUORUM_KEY, METADATA_KEY]);
  // A former peer may return with its own copy of the entries, which would keep their old times.
  if (quorumOf(found.get(QUORUM_KEY), 0).membership !== undefined) return 0;
  const metadata = metadataOf(found.get(METADATA_KEY));
  if (metadata.clockMs === 0) return 0;
  const now = { timeOfDayMs: Date.now(), clockMs: metadata.clockMs };
  const isUsable = !hasOutrunReading(metadata, record.clock, now.timeOfDayMs);
  // Without a usable reading, the downtime is unknown, and goes uncounted.
  const { timeOfDayMs, clockMs } = (isUsable && record.clock) || now;
  const measuredMs = Math.floor(timeOfDayMs - clockMs);
  const savedMs = savedOriginMs ?? measuredMs;
  const originMs = Math.abs(savedMs - measuredMs) <= ORIGIN_SLACK_MS ? savedMs : measuredMs;
  return Math.max(0, originMs - NEW_ORIGIN_MS);
}

/** Looks up some keys in the block file and in the rows, which override it. */
function* finding(file: OldFile, keys: readonly string[]): Steps<Map<string, Entry>> {
  const found = new Map<string, Entry>();
  for (const portion of portionsOf(blockFileEntriesOf(file))) {
    for (const entry of portion.filter(({ key }) => keys.includes(key))) {
      if (compareVersions(entry, found.get(entry.key) ?? entry) >= 0) found.set(entry.key, entry);
    }
    yield bytesOf(portion);
  }
  for (const key of keys) {
    const row = file.tables.rows.get(file.sides.knownCurrent(GROUP) ?? -1, key);
    if (row !== undefined) found.set(key, row);
  }
  return found;
}

/**
 * Replaces the block file with rows, because a file's times can't be changed. The result is
 * staged, so an interruption leaves the old state.
 */
export function* mergingBlockFile(file: OldFile): Steps {
  const { database, tables, sides } = file;
  const blockFile = blockFileOf(file);
  if (blockFile === undefined) return;
  // An earlier attempt may have left staged rows, whose room this one needs.
  for (; sides.dirty; yield) tables.transaction(() => sides.sweep(1_000), { synced: false });
  function* staging(entries: Iterable<Entry>, stage: (side: number, entry: Entry) => void): Steps {
    for (const portion of portionsOf(entries)) {
      const write = () => {
        for (const entry of portion) stage(sides.incoming(GROUP), entry);
      };
      tables.transaction(write, { synced: false });
      yield bytesOf(portion);
    }
  }
  const { rows } = tables;
  yield* staging(blockFileEntriesOf(file), (side, entry) =>
    entry.epoch === 0 ? rows.remove(side, entry.key) : rows.putUnlessNewer(side, entry.key, entry),
  );
  const overriding = rows.entries(sides.knownCurrent(GROUP) ?? -1);
  yield* staging(overriding, (side, entry) => rows.put(side, entry.key, entry));
  const adopt = () => {
    sides.adopt(GROUP);
    database.run("DELETE FROM groups WHERE group_id = ?", [FILES_GROUP]);
  };
  tables.transaction(adopt, { synced: true });
  blockDirectory(dirname(database.filename)).remove(blockFile.name);
}

/** Notes, within the current transaction, that all rows lack this shift. */
export function beginShift(database: Database, shiftMs: number): void {
  database.run("CREATE TABLE shift (progress TEXT, checksum INTEGER)");
  saveProgress(database, { shiftMs, after: null });
}

/** Shifts the rows that still lack the shift. `finish` runs in the last transaction. */
export function* shifting(file: OldFile, finish: () => void): Steps {
  const { database, tables, sides } = file;
  const side = sides.knownCurrent(GROUP) ?? -1;
  let { shiftMs, after } = loadProgress(database);
  for (;;) {
    const page = tables.rows.page(side, after, STEP_BYTES, true);
    const last = page.at(-1);
    if (last === undefined) break;
    after = last.key;
    const changed = page.flatMap((entry) => shifted(entry, shiftMs) ?? []);
    const write = () => {
      for (const entry of changed) tables.rows.put(side, entry.key, entry);
      saveProgress(database, { shiftMs, after });
    };
    if (changed.length > 0) tables.transaction(write, { synced: false });
    yield bytesOf(page);
  }
  const end = () => {
    const record = recordIn(file, GROUP) as GroupRecord;
    const { clockMs, epoch = 0 } = metadataOf(tables.rows.get(side, METADATA_KEY));
    const clock = { epoch, clockMs, timeOfDayMs: NEW_ORIGIN_MS + clockMs };
    tables.putRecord(GROUP, recordToJson({ ...record, clock }));
    database.run("DROP TABLE shift");
    finish();
  };
  tables.transaction(end, { synced: true });
}

/** Returns undefined if the entry has no time of the group clock. */
function shifted(entry: Entry, shiftMs: number): Entry | undefined {
  const { key, value, type, expiresAtMs } = entry;
  if (value === undefined) return undefined;
  if (key === METADATA_KEY) {
    const old = metadataOf(entry);
    // The shift counts as downtime, so the request clock and the idempotency records stay valid.
    const times = { clockMs: old.clockMs + shiftMs, downtimeMs: old.downtimeMs + shiftMs };
    return { ...entry, value: metadataToValue({ ...old, ...times, originMs: NEW_ORIGIN_MS }) };
  }
  if (isInternal(key) && !isMemberKey(key)) return undefined;
  const fields = type === "hash" ? shiftedFields(value, shiftMs) : undefined;
  if (fields === undefined && expiresAtMs === undefined) return undefined;
  return { ...entry, value: fields ?? value, expiresAtMs: later(expiresAtMs, shiftMs) };
}

/** Returns undefined unless the hash is packed, and has a field with a TTL. */
function shiftedFields(value: string, shiftMs: number): string | undefined {
  const metadata = parseMetadata(value);
  if (metadata.earliestMs === undefined) return undefined;
  const members = new PackedMembers(metadata.extra).all().map((member) => ({
    ...member,
    expiresAtMs: later(member.expiresAtMs, shiftMs),
  }));
  const earliestMs = metadata.earliestMs + shiftMs;
  return formatMetadata({ ...metadata, extra: packedText(members), earliestMs });
}

function later(timeMs: number | undefined, shiftMs: number): number | undefined {
  return timeMs === undefined ? undefined : timeMs + shiftMs;
}

interface Progress {
  readonly shiftMs: number;
  /** The last key that has the shift, or null if none has. */
  readonly after: string | null;
}

function saveProgress(database: Database, progress: Progress): void {
  // JSON keeps a binary key, which is not well-formed Unicode.
  const text = JSON.stringify(progress);
  database.run("REPLACE INTO shift (rowid, progress, checksum) VALUES (0, ?, ?)", [
    text,
    crc32(text),
  ]);
}

function loadProgress(database: Database): Progress {
  const [[text, checksum] = []] = database.query("SELECT progress, checksum FROM shift").values();
  if (typeof text !== "string" || crc32(text) !== checksum) throw new DamagedRow("the shift");
  return JSON.parse(text);
}

function recordIn({ tables }: OldFile, group: number): GroupRecord | undefined {
  const text = tables.recordOf(group);
  return text === undefined ? undefined : recordFromJson(text);
}

function blockFileOf(file: OldFile): BlockFile | undefined {
  return recordIn(file, FILES_GROUP)?.files?.[0];
}

function blockFileEntriesOf(file: OldFile): Iterable<Entry> {
  const blockFile = blockFileOf(file);
  const directory = blockDirectory(dirname(file.database.filename));
  return blockFile === undefined ? [] : readBlockFile(blockFile, directory);
}
