/**
 * The ledger: a data directory's record of which of Redis's files kvnode has loaded or written.
 * Empty *flag files* say whether those files have every write. See ../DESIGN.md.
 */

import { readFileSync } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { invariant } from "#base/invariant.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { isPresent } from "#base/tolerate.ts";
import type { FilesLost } from "#core/contracts/interfaces/storage.ts";
import { FLAG_FILES, removeFlagFiles } from "../../serving/flag-files.ts";
import { disk, ignoreFullDisk, isDiskFull } from "./disk.ts";
import { FORMATS, type Format, type Found } from "./found.ts";
import type { Contents } from "./ledger-contents.ts";
import { MarkerWriter } from "./marker-writer.ts";
import { fromOldLedger, type OldContents } from "./old-ledger.ts";

const LEDGER_FILE = "kvnode.ledger";
/** A disk writes this much either whole or not at all. */
const SECTOR_BYTES = 512;

export class Ledger {
  contents: Contents;
  /** Appends the marker to outdated append-only files. Undefined for a node in memory. */
  readonly markers: MarkerWriter | undefined;
  /** Checks the files in use. While any is lost, the data directory may be another one. */
  checkFiles: () => FilesLost | undefined = () => undefined;
  /**
   * Lets the database record that the ledger and the flag files of an earlier copy are outdated.
   */
  passMilestone: () => Promise<void> | undefined = () => undefined;
  /** The same before a write, which an earlier copy would otherwise serve after a kill. */
  passMilestoneAtOnce: (syncDirectory: () => void) => void = (syncDirectory) => syncDirectory();
  /** The data directory. Undefined if the ledger is not stored: in memory, and once detached. */
  #directory: string | undefined;
  /** The data directory, also while the ledger is detached. */
  readonly #home: string | undefined;
  /** Why the ledger has left its directory. It stays set until the stored ledger is current. */
  #detachedBy: FilesLost | undefined;
  /** The formats that were saved since then, with labels that outrank the data directory. */
  readonly #savedDetached = new Set<Format>();
  /** The formats whose files have every client write. */
  readonly #covering: Set<Format>;
  /** Whether a flag file on disk may still claim that Redis's files have every write. */
  #hasFalseFlags = false;
  /** The checksums of files that were removed in this run, since the last save of their format. */
  #forgotten: readonly string[] = [];
  /**
   * Settles when all changes so far are stored or have failed. Changes run one at a time, because
   * they use the same temporary file.
   */
  #idle: Promise<unknown> = Promise.resolve();

  constructor(directory: string | undefined) {
    this.#directory = directory;
    this.#home = directory;
    const has = (name: string) => directory !== undefined && isPresent(join(directory, name));
    const dialect = basename(process.argv0).startsWith("valkey") ? "valkey" : "redis";
    this.contents = has(LEDGER_FILE)
      ? read(join(directory as string, LEDGER_FILE))
      : { version: 2, dialect, own: [] };
    const { complete = FORMATS } = this.contents;
    this.#covering = new Set(complete.filter((format) => has(FLAG_FILES[format])));
    this.markers = directory === undefined ? undefined : new MarkerWriter(directory);
  }

  owns(found: Found | undefined): boolean {
    return found !== undefined && this.contents.own.includes(found.checksum);
  }

  records(format: Format): boolean {
    return this.checksumsOf(format).length > 0;
  }

  checksumsOf(format: Format): string[] {
    return this.contents.own.filter((checksum) => checksum.startsWith(format));
  }

  /** The checksums of kvnode's files of this format, including removed files, which may return. */
  known(format: Format): string[] {
    const all = [...this.contents.own, ...this.#forgotten];
    return all.filter((checksum) => checksum.startsWith(format));
  }

  /** Whether the files of this format that kvnode last loaded or wrote had every client write. */
  covers(format: Format): boolean {
    return this.#covering.has(format);
  }

  /**
   * Whether the node looks unused: the ledger lists no file, and any write that the node has was in
   * files that have since been removed.
   */
  get isUnused(): boolean {
    return this.contents.own.length === 0 && this.#covering.size > 0;
  }

  get idle(): Promise<unknown> {
    return this.#idle;
  }

  get refusesCommits(): boolean {
    return this.#detachedBy !== undefined;
  }

  get isDetached(): boolean {
    return this.#directory !== this.#home;
  }

  /**
   * If files in use are lost, keeps the ledger only in memory, so that saves need no data
   * directory. No commit succeeds until `reattach`, because the stored ledger is outdated.
   */
  detachIfLost(): boolean {
    if (this.isDetached) return true;
    const loss = this.checkFiles();
    if (loss === undefined) return false;
    this.#detachedBy = loss;
    this.#directory = undefined;
    // Make a stop save in any case, so that the next start prefers the save to the data directory.
    this.#covering.clear();
    return true;
  }

  /** The formats that a save must write before commits resume. Undefined unless that is due. */
  formatsToReattach(): Format[] | undefined {
    if (this.#detachedBy === undefined || this.checkFiles()) return undefined;
    return FORMATS.filter((format) => this.#savedDetached.has(format));
  }

  /**
   * Stores the ledger again, once the lost files are back. Call `complete` after a save of
   * `formatsToReattach`. Until then, a start would prefer the earlier saves to any later commit.
   */
  reattach() {
    this.#directory = this.#home;
    this.#covering.clear();
    this.#hasFalseFlags = true;
    return {
      complete: async (): Promise<undefined> => {
        await this.update({});
        if (this.isDetached) return;
        this.#detachedBy = undefined;
        this.#savedDetached.clear();
      },
      [Symbol.dispose]: () => {
        if (this.#detachedBy === undefined) return;
        this.#directory = undefined;
        this.#covering.clear();
      },
    };
  }

  update(change: Partial<Contents>): Promise<void> {
    return this.#inTurn(async () => {
      const contents = { ...this.contents, ...change };
      this.detachIfLost();
      try {
        if (this.#directory !== undefined) await replace(this.#directory, contents);
      } catch (error) {
        if (!this.detachIfLost()) throw error;
      }
      this.contents = contents;
      const detached = this.isDetached ? change.saving?.formats : undefined;
      for (const format of detached ?? []) this.#savedDetached.add(format);
      const isSaved = (checksum: string) =>
        change.saving?.formats.some((it) => checksum.startsWith(it));
      this.#forgotten = this.#forgotten.filter((checksum) => !isSaved(checksum));
    });
  }

  /**
   * Forgets the files of this format, except those with `checksum`. It waits for earlier changes of
   * the ledger. If `isCurrent()` is false by then, it changes nothing and resolves to false.
   */
  recordOnly(format: Format, checksum: string | undefined, isCurrent: () => boolean) {
    return this.#inTurn(async () => {
      const directory = this.#directory;
      if (directory === undefined || !isCurrent() || this.checkFiles()) return false;
      const others = this.contents.own.filter((each) => !each.startsWith(format));
      const contents = { ...this.contents, own: others.concat(checksum ?? []) };
      await replace(directory, contents).catch((error) => overwrite(directory, contents, error));
      this.#forgotten = [...new Set([...this.#forgotten, ...this.checksumsOf(format)])];
      this.contents = contents;
      return true;
    });
  }

  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const done = this.#idle.then(change);
    this.#idle = done.catch(() => {});
    return done;
  }

  /**
   * Like `update`, but on a full disk the change stays in memory until the next save stores it. Use
   * it only for a change that the next start would make again.
   */
  async updateIfRoom(change: Partial<Contents>): Promise<void> {
    await this.update(change).catch(ignoreFullDisk);
    this.contents = { ...this.contents, ...change };
  }

  /**
   * Records that the files of these formats have every client write. The files must be durable, and
   * no client may have written since they were loaded, or since their save began.
   */
  async cover(formats: readonly Format[]): Promise<void> {
    const { complete = FORMATS, saving } = this.contents;
    const isRecorded = saving === undefined && formats.every((it) => complete.includes(it));
    invariant(isRecorded, "only files that the ledger has settled can cover the data");
    if (!this.detachIfLost()) this.#removeFalseFlags();
    const directory = this.#directory;
    for (const format of formats) {
      if (directory !== undefined) disk.createEmpty(join(directory, FLAG_FILES[format]));
      this.#covering.add(format);
    }
    if (directory !== undefined) await disk.sync(directory);
  }

  /**
   * Removes the "has every write" flag files of all other formats, and the flag file of SHUTDOWN
   * NOSAVE. Call it before clients write.
   */
  async coverOnly(formats: readonly Format[]): Promise<void> {
    const directory = this.#directory as string;
    const others = FORMATS.filter((format) => !formats.includes(format));
    for (const format of others) this.#covering.delete(format);
    const paths = [...others, "nosave" as const].map((name) => join(directory, FLAG_FILES[name]));
    for (const path of paths.filter(isPresent)) await disk.remove(path);
    // Sync even if nothing was removed here. An earlier process may have removed a flag file and
    // been killed before it could sync.
    await disk.sync(directory);
  }

  /** Records that the next start must load the RDB file. Call it after the last write. */
  async discardUnsaved(): Promise<void> {
    if (this.detachIfLost() || this.#directory === undefined) return;
    this.beforeCommit();
    disk.createEmpty(join(this.#directory, FLAG_FILES.nosave));
    await disk.sync(this.#directory);
  }

  /**
   * Notes that Redis's files now lack a write. That write may be stored only after `beforeCommit`
   * has succeeded.
   */
  uncover(): void {
    this.markers?.outdate();
    if (this.#covering.size === 0) return;
    this.#covering.clear();
    this.#hasFalseFlags = true;
  }

  /**
   * Records on disk that Redis's files lack a write, if `uncover` was called. It needs no free
   * space, so a full node can still delete keys. Throws StorageError.
   */
  beforeCommit(): void {
    const loss = this.#detachedBy ?? (this.#hasFalseFlags && this.checkFiles());
    if (loss) throw loss;
    this.#removeFalseFlags();
  }

  #removeFalseFlags(): void {
    this.markers?.appendToStale();
    const directory = this.#directory;
    if (this.#hasFalseFlags && directory !== undefined) {
      this.passMilestoneAtOnce(() => removeFlagFiles(directory, false));
    }
    this.#hasFalseFlags = false;
  }
}

async function replace(directory: string, contents: Contents): Promise<void> {
  const path = join(directory, LEDGER_FILE);
  await disk.write(`${path}.new`, JSON.stringify(contents));
  await disk.sync(`${path}.new`);
  await disk.rename(`${path}.new`, path);
  await disk.sync(directory);
}

/**
 * Rewrites the ledger in place, because a full disk has no room for a temporary file. That is
 * atomic only within one sector. Rethrows `error` if the disk is not full, or the ledger is too
 * large.
 */
async function overwrite(directory: string, contents: Contents, error: unknown): Promise<void> {
  if (!isDiskFull(error)) throw error;
  const path = join(directory, LEDGER_FILE);
  const { size } = await stat(path);
  const text = JSON.stringify(contents);
  // The file must not grow: a power failure could keep the old size, and cut the text off.
  if (size > SECTOR_BYTES || Buffer.byteLength(text) > size) throw error;
  await disk.overwrite(path, text + " ".repeat(size - Buffer.byteLength(text)));
  await disk.sync(path);
}

function parseLedger(text: string): Contents {
  const stored: Contents | OldContents = JSON.parse(text);
  return stored.version === 1 ? fromOldLedger(stored) : stored;
}

function read(path: string): Contents {
  const text = readFileSync(path, "utf8");
  const contents = attempt(() => parseLedger(text));
  if (contents?.version === 2 && [contents.own, contents.complete ?? []].every(Array.isArray)) {
    return contents;
  }
  throw new UsageError(
    `${path} is damaged or from a newer kvnode; start that one, or remove the file, so that ` +
      "Redis's files count as written by Redis.",
  );
}
