/**
 * Saves the data in memory under a new name while the files in use are lost, because it may be the
 * only copy; see src/core/storage/LOST-FILES.md.
 */
import { closeSync, readdirSync, renameSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { syncDirectory, syncInBackground } from "#base/files/drive.ts";
import type { Logger } from "#base/logging/log.ts";
import { openFile } from "#base/net/open-files.ts";
import { CommandError } from "#base/process/exit-code.ts";
import { size } from "#base/text/words.ts";
import { removeIfPresent, tolerating, UNREADABLE } from "#base/tolerate.ts";
import { type FilesLost, StorageError } from "#core/contracts/interfaces/storage.ts";
import { despiteFailingDisk, throwIfBug } from "#core/storage/disk/disk-error.ts";
import { freeBytesIn } from "#core/storage/disk/volume.ts";

const PREFIX = "kvnode-rescued-";
const DRAFT = ".incomplete";
const NAME = /^kvnode-rescued-(.*)-\d{8}T\d{9}Z(\.\w+)(\.incomplete)?$/;
/** How long a loss must last before the node saves by itself. A `mv` and back takes less. */
const PATIENCE_MS = 1_000;
/** The free space for such a save, as a multiple of the data. A restore may need room beside it. */
const AMPLE_COPIES = 3;

export interface RescueFormat {
  /** The end of the file's name, with the period. */
  readonly suffix: string;
  /** Fills the empty file. Throws StorageError, or an error of the file system. */
  write(path: string): Promise<void> | void;
  /** Whole sentences. */
  howToLoad(path: string): string;
}

export interface RescueParts {
  /** The best place for the file. It may no longer exist. */
  readonly directory: string;
  readonly nodeId: string;
  readonly logger: Logger;
  findLoss(): FilesLost | undefined;
  /** About the size of the file. Undefined if the node has no data. */
  dataBytes(): number | undefined;
  format(): RescueFormat;
}

interface Saved {
  readonly path: string;
  readonly bytes: number;
  /** Commits are refused during one loss, so the file has every write for as long as that lasts. */
  readonly loss: FilesLost | undefined;
  /** Whether a client was told of the save. Only the operator may then remove the file. */
  isPromised: boolean;
}

export class Rescue {
  readonly #parts: RescueParts;
  readonly #directory: string;
  readonly #name: string;
  #loss: FilesLost | undefined;
  /** When the node saves by itself, which it tries once for each loss. */
  #dueAtMs = Number.POSITIVE_INFINITY;
  #saved: Saved | undefined;
  #idle: Promise<unknown> = Promise.resolve();

  constructor(parts: RescueParts) {
    this.#parts = parts;
    this.#directory = resolve(parts.directory);
    this.#name = parts.nodeId.replace(/[^\w.-]/g, "_");
  }

  /** Reports the files of earlier runs, because this run may serve without their data. */
  warnOfEarlier(): void {
    const { logger, format } = this.#parts;
    for (const place of this.#places()) {
      for (const name of this.#namesIn(place)) {
        const [, node, suffix, draft] = NAME.exec(name) ?? [];
        if (node === undefined || (node !== this.#name && place !== this.#directory)) continue;
        const file = join(place, name);
        const how = suffix === format().suffix ? format().howToLoad(file) : "";
        const reason = draft
          ? `An earlier run lost its files, and was killed while it saved its data in ${file}, ` +
            "which can't be loaded. If data is missing, restore a backup. Then delete the file."
          : `An earlier run lost its files, and saved its data in ${file}. Delete that file once ` +
            `you no longer need it. ${how}`;
        logger.warn("storage.rescue_found", { file, reason: reason.trim() });
      }
    }
  }

  /** The directory above the node's own may be another user's, or on another disk. */
  #namesIn(place: string): string[] {
    const warn = (error: unknown) => {
      const reason = `${place} may hold rescued data, but can't be read (${causeOf(error)}).`;
      this.#parts.logger.warn("storage.rescue_found", { file: place, reason });
    };
    return despiteFailingDisk(() => tolerating(UNREADABLE, () => readdirSync(place)), warn) ?? [];
  }

  /** Checks the files, and returns their loss. Call it regularly. */
  check(): FilesLost | undefined {
    this.#look();
    if (this.#loss === undefined && this.#saved !== undefined) {
      void this.#inTurn(() => this.#saved?.loss !== this.#loss && this.#discard());
    }
    if (performance.now() >= this.#dueAtMs) this.#saveEarly();
    return this.#loss;
  }

  /** A node that saves before its stop keeps its data even if it is killed. */
  #saveEarly(): void {
    this.#dueAtMs = Number.POSITIVE_INFINITY;
    const bytes = this.#parts.dataBytes();
    if (bytes === undefined) return;
    const places = this.#places().filter((it) => freeBytesAt(it) >= AMPLE_COPIES * bytes);
    this.#inTurn(() => this.#saveIn(places)).catch((error) => {
      if (!(error instanceof StorageError)) throw error;
      this.#parts.logger.error("storage.rescue_failed", { reason: error.message });
    });
  }

  /** Saves for a client that has asked for it. Throws StorageError. */
  async save(): Promise<void> {
    this.#look();
    await this.#inTurn(async () => {
      const saved = await this.#saveIn(this.#places());
      saved.isPromised = true;
    });
  }

  /** Call it right before the storage closes, which ends all checks. */
  close(): void {
    this.#look();
  }

  /**
   * The save at a stop. Call it once the storage is closed, because only then does the system free
   * the space of removed files. Throws CommandError unless the data is in a place that lasts.
   */
  async finish(isWanted = true): Promise<void> {
    await this.#idle;
    if (this.#loss === undefined || !isWanted) return this.#discard();
    if (this.#parts.dataBytes() === undefined) return;
    const places = this.#places();
    const { path } = await this.#saveIn([...new Set([...places, tmpdir()])]).catch((error) => {
      if (!(error instanceof StorageError)) throw error;
      throw new CommandError(
        `${error.message} Its data is left only in other nodes, in backups, and in any files ` +
          "that you have moved; put those files back, or restore a backup if no node has the data.",
      );
    });
    if (places.includes(dirname(path))) return;
    throw new CommandError(
      `This node has lost its files, and could save its data only in ${path}, which a restart ` +
        "of the machine or container may delete; move that file to a safe place now.",
    );
  }

  #look(): void {
    const loss = this.#parts.findLoss();
    if (loss === this.#loss) return;
    this.#loss = loss;
    this.#dueAtMs = loss ? performance.now() + PATIENCE_MS : Number.POSITIVE_INFINITY;
  }

  #inTurn<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#idle.then(work);
    this.#idle = Promise.allSettled([done]);
    return done;
  }

  /**
   * The directory, and the nearest one above it. None is created, because a `mv` that puts the
   * directory back would then move it into the new one.
   */
  #places(): string[] {
    let above = dirname(this.#directory);
    while (!isDirectory(above) && above !== dirname(above)) above = dirname(above);
    return isDirectory(this.#directory) ? [this.#directory, above] : [above];
  }

  /** Uses the first place that works, unless the data is saved already. */
  async #saveIn(places: readonly string[]): Promise<Saved> {
    const { logger, format, dataBytes } = this.#parts;
    const loss = this.#loss;
    const earlier = this.#saved;
    if (earlier && earlier.loss === loss && sizeOf(earlier.path) === earlier.bytes) return earlier;
    const failures: string[] = [];
    for (const place of places) {
      const time = new Date().toISOString().replace(/[-:.]/g, "");
      const path = join(place, `${PREFIX}${this.#name}-${time}${format().suffix}`);
      try {
        const bytes = await writeWhole(path, format());
        this.#discard();
        const reason = `This node has saved its data in ${path}. ${format().howToLoad(path)}`;
        logger.warn("storage.rescued", { file: path, reason });
        this.#saved = { path, bytes, loss, isPromised: false };
        return this.#saved;
      } catch (error) {
        failures.push(`${place} (${causeOf(error)})`);
      }
    }
    const problem =
      failures.length > 0
        ? `can't save its data in ${failures.join(" or ")}`
        : "has too little disk space to save its data before its stop";
    throw new StorageError(
      `This node has lost its files, and ${problem}; that takes about ${size(dataBytes() ?? 0)}.`,
    );
  }

  /** Removes a file that has become unnecessary, so that passing losses do not fill the disk. */
  #discard(): void {
    const saved = this.#saved;
    this.#saved = undefined;
    if (saved === undefined || saved.isPromised) return;
    const { logger } = this.#parts;
    try {
      removeIfPresent(saved.path);
      logger.info("storage.rescue_removed", { file: saved.path });
    } catch (error) {
      const reason = `${saved.path} can't be removed (${causeOf(error)}); delete it.`;
      logger.warn("storage.rescue_found", { file: saved.path, reason });
    }
  }
}

/** The file gets its name only once it is complete and durable. Resolves to its size. */
async function writeWhole(path: string, format: RescueFormat): Promise<number> {
  const draft = path + DRAFT;
  closeSync(openFile(draft, "wx", 0o600));
  try {
    await format.write(draft);
    await syncInBackground(draft);
    renameSync(draft, path);
  } catch (error) {
    removeIfPresent(draft);
    throw error;
  }
  syncDirectory(dirname(path));
  return statSync(path).size;
}

/** Rethrows an error that is neither the disk's nor the storage's, which is a bug. */
function causeOf(error: unknown): string {
  throwIfBug(error);
  const { code, message } = error as NodeJS.ErrnoException;
  return code ?? message.replace(/\.$/, "");
}

/** A path that can't be examined is as useless as a missing one. */
const statOf = (path: string) => despiteFailingDisk(() => statSync(path));
const isDirectory = (path: string) => statOf(path)?.isDirectory() === true;
const sizeOf = (path: string) => statOf(path)?.size;
const freeBytesAt = (path: string) => despiteFailingDisk(() => freeBytesIn(path)) ?? 0;
