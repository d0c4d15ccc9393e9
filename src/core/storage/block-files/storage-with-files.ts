/**
 * Adds block files to a storage of rows; see src/core/replication/follower/BULK.md.
 *
 * A failed commit may have reached the disk. Its retry must begin with the same changes, as the
 * journal's does, so that it writes the same bytes to the same places.
 */
import { invariant } from "#base/invariant.ts";
import { size } from "#base/text/words.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { ROW_SPACE } from "../../contracts/interfaces/disk-space.ts";
import type {
  FileCheckpoint,
  LoggedSpan,
  Naming,
} from "../../contracts/interfaces/file-checkpoint.ts";
import {
  type BlockFiles,
  type Directory,
  FILES_GROUP,
  type FileCheckpoints,
  type GroupChange,
  type RowStorage,
  type Storage,
  StorageError,
  type StoredGroup,
} from "../../contracts/interfaces/storage.ts";
import { type BlockFile, emptyRecord } from "../../contracts/protocol/group-record.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import type { Replica } from "../../entries/replica.ts";
import { BLOCK_FILE_PREFIX } from "../database/data-directory.ts";
import { FileSpace } from "../space/file-space.ts";
import { CheckpointChoice, type CheckpointCosts } from "./checkpoint-choice.ts";
import { bytesOf, CheckpointFiles } from "./checkpoint-files.ts";
import { checkLengths, emptyFile, isLost, readBlockFile, withBlocks } from "./file-format.ts";

export interface FileOptions {
  /** How many copies of the data one save writes to the same disk. Checkpoints leave that room. */
  readonly savedCopies?: number | undefined;
  /** This and `blockBytes` let tests reach checkpoints into files with little data. */
  readonly costs?: CheckpointCosts;
  readonly blockBytes?: number;
}

/** Block files by group. */
type Files = Map<number, BlockFile>;

export class StorageWithFiles implements Storage, BlockFiles {
  readonly durable = true;
  readonly files: BlockFiles = this;
  readonly directory: Directory;
  readonly space: FileSpace | undefined;
  readonly checkpoints: FileCheckpoints | undefined;
  replicaOf: (group: number) => Replica | undefined = () => undefined;
  adopted: Files = new Map();
  readonly #rows: RowStorage;
  #staged: Files = new Map();
  #lastNumber = 0;
  readonly #choice: CheckpointChoice;
  readonly #blockBytes: number | undefined;
  readonly #savedCopies: number;
  /** Whether a commit that changes the files has begun, and has not succeeded yet. */
  #isChanging = false;

  constructor(rows: RowStorage, directory: Directory, options: FileOptions = {}) {
    const { costs, blockBytes, savedCopies = 0 } = options;
    this.#rows = rows;
    this.#choice = new CheckpointChoice(costs);
    this.#blockBytes = blockBytes;
    this.#savedCopies = savedCopies;
    if (INJECTED_BUG !== "released-in-checkpoint") this.checkpoints = rows.fileCheckpoints;
    rows.fileCheckpoints?.planWith({ begin: (span) => this.#checkpoint(span) });
    this.space = rows.space && new FileSpace(rows.space, () => this.adopted.values());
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
      if (stored.group === FILES_GROUP) return [];
      return { ...stored, file: file && readBlockFile(file, this.directory) };
    });
  }

  commit(changes: readonly GroupChange[]): void {
    if (changes.some(this.#touchesFile)) this.#commitWithFiles(changes);
    else this.#rows.commit(changes);
  }

  staged(group: number): Iterable<Entry> {
    const file = this.#staged.get(group);
    return file === undefined ? this.#rows.staged(group) : readBlockFile(file, this.directory);
  }

  writeRows(group: number, entries: readonly Entry[]): void {
    try {
      this.#rows.writeRows(group, entries);
      const file = this.adopted.get(group);
      if (file) this.space?.noteMerged(file, entries);
    } catch (error) {
      const lackingBytes = -this.directory.spareBytes();
      if (!(error instanceof StorageError) || lackingBytes <= 0) throw error;
      // Warn the operator not to delete the block file, which is large and looks temporary.
      const advice =
        `Keep the files ${BLOCK_FILE_PREFIX}N, which hold data. The node merges and removes them ` +
        `by itself, for which it needs up to ${size(lackingBytes)} more.`;
      throw new StorageError(`${error.message} ${advice}`, { cause: error });
    }
  }

  awaitsSync(): boolean {
    return this.#rows.awaitsSync?.() === true;
  }

  release({ group, name }: BlockFile): void {
    this.checkpoints?.end();
    invariant(this.adopted.get(group)?.name === name, "only the current file is released");
    const adopted = new Map([...this.adopted].filter(([other]) => other !== group));
    // Sync the rows before the record stops naming the file, and sync that record before the file
    // is removed.
    this.#rows.sync?.();
    this.#change([naming(adopted)]);
    this.adopted = adopted;
    this.#rows.sync?.();
    this.directory.remove(name);
  }

  /** Returns the name of an adopted file that a restart would miss or refuse; see `isLost`. */
  findLost(): string | undefined {
    return this.adopted.values().find((file) => isLost(file, this.directory))?.name;
  }

  close(): void {
    this.#rows.close();
  }

  readonly #touchesFile = ({ group, blocks, adopt }: GroupChange) =>
    blocks?.length || adopt || this.#staged.has(group);

  /** Begins to checkpoint a span into files, if that is possible and cheaper than rows. */
  #checkpoint({ changes, isSustained, onSynced }: LoggedSpan): FileCheckpoint | undefined {
    if (!isSustained) this.#choice.reset();
    if (this.#isChanging || this.#staged.size > 0) return undefined;
    const groups = [...changes].flatMap(([group, changes]) => {
      const replica = this.replicaOf(group);
      return replica ? { group, replica, changes, hasFile: this.adopted.has(group) } : [];
    });
    if (groups.length < changes.size || !this.#choice.prefersFiles(groups)) return undefined;
    // The spare space already leaves room for the rows of the files that these replace.
    const replaced = groups.reduce((sum, it) => sum + (this.adopted.get(it.group)?.bytes ?? 0), 0);
    const rowBytes = ROW_SPACE * Math.max(0, bytesOf(groups) - replaced);
    const keptBytes = rowBytes + this.#savedCopies * bytesOf(groups);
    const hasRoom = (bytes: number) => this.directory.spareBytes() >= bytes + keptBytes;
    if (!hasRoom(bytesOf(groups))) return undefined;
    const withFiles = (files: readonly BlockFile[]): Files =>
      new Map([...this.adopted, ...files.map((file) => [file.group, file] as const)]);
    return new CheckpointFiles({
      sources: groups.map(({ group, replica }) => {
        return { file: emptyFile(group, ++this.#lastNumber), replica };
      }),
      directory: this.directory,
      blockBytes: this.#blockBytes,
      replicaOf: this.replicaOf,
      hasRoom,
      onSynced,
      naming: (files) => naming(withFiles(files)),
      adopted: (files) => {
        const names = this.#usedNames;
        this.adopted = withFiles(files);
        for (const file of files) this.space?.keepRoomFor(file);
        this.#removeUnused(names);
      },
    });
  }

  /** Commits without a checkpoint into files, which would name the files as they were before. */
  #change(changes: readonly GroupChange[]): void {
    this.#isChanging = true;
    this.#rows.commit(changes);
    this.#isChanging = false;
  }

  /**
   * Commits changes that involve block files. It works on copies of the maps of files, so that a
   * failure changes no state that the retry needs.
   */
  #commitWithFiles(changes: readonly GroupChange[]): void {
    if (INJECTED_BUG !== "checkpoint-survives") this.checkpoints?.end();
    const abandoned = this.#abandon(changes);
    const staged = new Map(this.#staged);
    const adopted = new Map(this.adopted);
    const names = this.#usedNames;
    let number = this.#lastNumber;
    for (const change of changes) {
      const { group, clearIncoming, blocks = [], adopt } = change;
      if (clearIncoming) staged.delete(group);
      if (blocks.length > 0) {
        const file = staged.get(group) ?? emptyFile(group, ++number);
        names.add(file.name);
        if (abandoned.has(change)) this.directory.remove(file.name);
        staged.set(group, abandoned.has(change) ? file : this.#append(file, blocks));
      }
      const live = (adopt ? staged : adopted).get(group);
      if (adopt) staged.delete(group);
      if (live === undefined) adopted.delete(group);
      else adopted.set(group, live);
    }
    const differs = changes.some(({ group }) => adopted.get(group) !== this.adopted.get(group));
    // Name the files first, so that the rows keep the removals of this commit too.
    this.#change(differs ? [naming(adopted), ...changes] : changes);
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

  #append(file: BlockFile, blocks: readonly Uint8Array[]): BlockFile {
    const { parts, longer } = withBlocks(file, blocks);
    const synced = INJECTED_BUG !== "file-unsynced";
    this.directory.write(file.name, { position: file.bytes, parts, synced });
    return longer;
  }
}

function naming(files: Files): Naming {
  return { group: FILES_GROUP, record: { ...emptyRecord(""), files: [...files.values()] } };
}
