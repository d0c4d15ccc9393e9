/**
 * Adds snapshot files to a storage of rows; see src/core/replication/follower/BULK.md.
 *
 * A failed commit may have reached the disk. Its retry must begin with the same changes, as the
 * journal's does, so that it writes the same bytes to the same places.
 */
import { crc32 } from "node:zlib";
import { size } from "#base/text/words.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { type DiskSpace, ROW_SPACE } from "../../contracts/interfaces/disk-space.ts";
import {
  type Directory,
  FILES_GROUP,
  type GroupChange,
  type RowStorage,
  type SnapshotFiles,
  type Storage,
  StorageError,
  type StoredGroup,
} from "../../contracts/interfaces/storage.ts";
import { emptyRecord, type SnapshotFile } from "../../contracts/protocol/group-record.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { entriesIn, toBlock } from "../../entries/formats/entry-block.ts";

const HEADER_BYTES = 8;
/** Blocks are padded to this size, so that an append never rewrites a sector that is synced. */
const SECTOR_BYTES = 512;

const paddedLength = (blockBytes: number) =>
  SECTOR_BYTES * Math.ceil((HEADER_BYTES + blockBytes) / SECTOR_BYTES);

/** Snapshot files by group. */
type Files = Map<number, SnapshotFile>;

export class StorageWithFiles implements Storage, SnapshotFiles {
  readonly durable = true;
  readonly files: SnapshotFiles = this;
  readonly directory: Directory;
  readonly space: DiskSpace | undefined;
  adopted: Files = new Map();
  readonly #rows: RowStorage;
  #staged: Files = new Map();
  #lastNumber = 0;
  /** The position of each file's last block, whose header has the checksum of the whole file. */
  readonly #lastBlocks = new WeakMap<SnapshotFile, number>();

  constructor(rows: RowStorage, directory: Directory) {
    this.#rows = rows;
    this.space = rows.space;
    const owedBytes = () =>
      ROW_SPACE * this.adopted.values().reduce((sum, it) => sum + it.bytes, 0);
    this.directory = { ...directory, spareBytes: () => directory.spareBytes() - owedBytes() };
  }

  load(): StoredGroup[] {
    const groups = [...this.#rows.load()];
    const files = groups.find(({ group }) => group === FILES_GROUP)?.record.files ?? [];
    this.adopted = new Map(files.map((file) => [file.group, file]));
    this.#lastNumber = files.reduce((last, { name }) => Math.max(last, Number(name)), 0);
    checkLengths(files, this.directory);
    this.#removeUnused(this.directory.list());
    return groups.flatMap((stored) => {
      const file = this.adopted.get(stored.group);
      return stored.group === FILES_GROUP ? [] : { ...stored, file: file && this.#read(file) };
    });
  }

  commit(changes: readonly GroupChange[]): void {
    if (changes.some(this.#touchesFile)) this.#commitWithFiles(changes);
    else this.#rows.commit(changes);
  }

  staged(group: number): Iterable<Entry> {
    const file = this.#staged.get(group);
    return file === undefined ? this.#rows.staged(group) : this.#read(file);
  }

  writeRows(group: number, entries: readonly Entry[]): void {
    try {
      this.#rows.writeRows(group, entries);
    } catch (error) {
      const lackingBytes = -this.directory.spareBytes();
      if (!(error instanceof StorageError) || lackingBytes <= 0) throw error;
      // Warn the operator not to delete the snapshot file, which is large and looks temporary.
      const advice =
        "Keep the snapshot files, which hold data. The node merges and removes them by itself, " +
        `for which it needs up to ${size(lackingBytes)} more.`;
      throw new StorageError(`${error.message} ${advice}`, { cause: error });
    }
  }

  awaitsSync(): boolean {
    return this.#rows.awaitsSync?.() === true;
  }

  release({ group, name }: SnapshotFile): void {
    const adopted = new Map([...this.adopted].filter(([other]) => other !== group));
    // Sync the rows before the record stops naming the file, and sync that record before the file
    // is removed.
    this.#rows.sync?.();
    this.#rows.commit([naming(adopted)]);
    this.adopted = adopted;
    this.#rows.sync?.();
    this.directory.remove(name);
  }

  /**
   * Returns the name of an adopted file that a restart would miss or refuse. A faithful copy is as
   * good as the original, because these files are opened for each access. Throws StorageError if
   * a file can't be read.
   */
  findLost(): string | undefined {
    return this.adopted.values().find((file) => this.#isLost(file))?.name;
  }

  #isLost(file: SnapshotFile): boolean {
    const position = this.#lastBlocks.get(file);
    try {
      checkLengths([file], this.directory);
      if (position === undefined) return false;
      const header = Buffer.from(this.directory.read(file.name, position, HEADER_BYTES));
      return header.readUInt32LE(0) !== file.checksum;
    } catch (error) {
      if (error instanceof StorageError && error.damage !== undefined) return true;
      throw error;
    }
  }

  close(): void {
    this.#rows.close();
  }

  readonly #touchesFile = ({ group, blocks, adopt, forgotten }: GroupChange) =>
    blocks?.length ||
    this.#staged.has(group) ||
    ((adopt || forgotten?.length) && this.adopted.has(group));

  /**
   * Commits changes that involve snapshot files. It works on copies of the maps of files, so that a
   * failure changes no state that the retry needs.
   */
  #commitWithFiles(changes: readonly GroupChange[]): void {
    const abandoned = this.#abandon(changes);
    const staged = new Map(this.#staged);
    const adopted = new Map(this.adopted);
    const names = this.#usedNames;
    let number = this.#lastNumber;
    for (const change of changes) {
      const { group, clearIncoming, blocks = [], adopt, forgotten = [] } = change;
      if (clearIncoming) staged.delete(group);
      if (blocks.length > 0) {
        const file = staged.get(group) ?? { group, name: `${++number}`, bytes: 0, checksum: 0 };
        names.add(file.name);
        if (abandoned.has(change)) this.directory.remove(file.name);
        staged.set(group, abandoned.has(change) ? file : this.#append(file, blocks));
      }
      let live = (adopt ? staged : adopted).get(group);
      if (adopt) staged.delete(group);
      if (live !== undefined && forgotten.length > 0 && INJECTED_BUG !== "file-revives") {
        const removals = forgotten.map((key) => ({ key, value: undefined, epoch: 0, sequence: 0 }));
        live = this.#append(live, [toBlock(removals)]);
      }
      if (live === undefined) adopted.delete(group);
      else adopted.set(group, live);
    }
    const differs = changes.some(({ group }) => adopted.get(group) !== this.adopted.get(group));
    this.#rows.commit(differs ? [...changes, naming(adopted)] : changes);
    this.#staged = staged;
    this.adopted = adopted;
    this.#lastNumber = number;
    this.#removeUnused(names);
  }

  /**
   * Removes the staged files that these changes clear, because the commit may need the disk space.
   * Returns the changes whose staged blocks are cleared by a later change in the list.
   */
  #abandon(changes: readonly GroupChange[]): Set<GroupChange> {
    const cleared = new Set<number>();
    const abandoned = new Set<GroupChange>();
    for (const change of changes.toReversed()) {
      if (change.adopt) cleared.delete(change.group);
      if (cleared.has(change.group)) abandoned.add(change);
      if (change.clearIncoming) cleared.add(change.group);
    }
    for (const [group, { name }] of this.#staged) {
      if (cleared.has(group)) this.directory.remove(name);
    }
    return abandoned;
  }

  get #usedNames(): Set<string> {
    return new Set([...this.#staged, ...this.adopted].map(([, { name }]) => name));
  }

  #removeUnused(names: Iterable<string>): void {
    for (const name of new Set(names).difference(this.#usedNames)) this.directory.remove(name);
  }

  #append(file: SnapshotFile, blocks: readonly Uint8Array[]): SnapshotFile {
    let { bytes, checksum } = file;
    let lastBlock = bytes;
    const parts = blocks.flatMap((block) => {
      lastBlock = bytes;
      const header = Buffer.alloc(HEADER_BYTES);
      checksum = crc32(block, checksum);
      header.writeUInt32LE(block.length, header.writeUInt32LE(checksum));
      const length = paddedLength(block.length);
      bytes += length;
      return [header, block, new Uint8Array(length - HEADER_BYTES - block.length)];
    });
    const synced = INJECTED_BUG !== "file-unsynced";
    this.directory.write(file.name, { position: file.bytes, parts, synced });
    const longer = { ...file, bytes, checksum };
    this.#lastBlocks.set(longer, lastBlock);
    return longer;
  }

  *#read(file: SnapshotFile): Generator<Entry> {
    this.#lastBlocks.set(file, yield* readSnapshotFile(file, this.directory));
  }
}

/** Verifies and yields the entries of a file. Returns the position of its last block. */
export function* readSnapshotFile(
  file: SnapshotFile,
  directory: Directory,
): Generator<Entry, number> {
  const { name, bytes, checksum: last } = file;
  let checksum = 0;
  let lastBlock = 0;
  for (let at = 0; at < bytes;) {
    const header = Buffer.from(directory.read(name, at, HEADER_BYTES));
    const length = header.readUInt32LE(4);
    if (at + paddedLength(length) > bytes) throw directory.damaged(name);
    const block = directory.read(name, at + HEADER_BYTES, length);
    checksum = crc32(block, checksum);
    if (checksum !== header.readUInt32LE(0)) throw directory.damaged(name);
    yield* entriesIn(block);
    lastBlock = at;
    at += paddedLength(length);
  }
  if (checksum !== last) throw directory.damaged(name);
  return lastBlock;
}

/**
 * Throws if one of these files is missing or truncated. Call it before removing unused files,
 * because the operator may need an unused file to repair such damage.
 */
export function checkLengths(files: readonly SnapshotFile[], directory: Directory): void {
  for (const { name, bytes } of files) directory.read(name, bytes - 1, 1);
}

function naming(files: Files): GroupChange {
  return { group: FILES_GROUP, record: { ...emptyRecord(""), files: [...files.values()] } };
}
