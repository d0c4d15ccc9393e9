/** A new block file that is written in pieces, and synced on another thread. */
import { closeSync, constants } from "node:fs";
import { dirname } from "node:path";
import { own, syncDirectoryInBackground } from "#base/files/drive.ts";
import { modeLike } from "#base/files/private.ts";
import { openFile } from "#base/net/open-files.ts";
import type { GrowingFile } from "../../contracts/interfaces/storage.ts";
import { despiteFailingDisk, toStorageError } from "../disk/disk-error.ts";

/** A sync begins after this many bytes, so that no single one keeps the disk from the log. */
const SYNC_EVERY_BYTES = 8 * 1024 * 1024;

/** Its syncs share one descriptor and never overlap, so that one of them reports any lost page. */
export class GrowingDiskFile implements GrowingFile {
  readonly #path: string;
  readonly #handle: number;
  #bytes = 0;
  /** The size of the file when the last sync began. */
  #syncedBytes = 0;
  #isSyncing = false;
  #hasFailed = false;
  #isClosed = false;
  #done: ((isDurable: boolean) => void) | undefined;

  constructor(path: string, databasePath: string) {
    this.#path = path;
    // If another program truncates the file, appends leave it too short, which is noticed before it
    // is adopted. Writes at a position would leave a hole, which is not.
    const flags = constants.O_RDWR | constants.O_CREAT | constants.O_EXCL | constants.O_APPEND;
    this.#handle = this.#converting(() => openFile(path, flags, modeLike(databasePath)));
  }

  append(parts: readonly Uint8Array[]): void {
    for (const part of parts) {
      this.#converting(() => own.write(this.#handle, part, this.#bytes));
      this.#bytes += part.length;
    }
    if (!this.#isSyncing && this.#bytes - this.#syncedBytes >= SYNC_EVERY_BYTES) this.#sync();
  }

  finish(done: (isDurable: boolean) => void): void {
    this.#done = done;
    if (!this.#isSyncing) this.#sync();
  }

  close(): void {
    if (!this.#isClosed && !this.#isSyncing) closeSync(this.#handle);
    this.#isClosed = true;
  }

  #sync(): void {
    this.#isSyncing = true;
    this.#syncedBytes = this.#bytes;
    own.syncData(this.#handle, (error) => {
      this.#isSyncing = false;
      this.#hasFailed ||= error !== null;
      const done = this.#done;
      if (this.#isClosed) {
        closeSync(this.#handle);
        done?.(false);
      } else if (done && this.#syncedBytes < this.#bytes) this.#sync();
      else if (done) {
        this.close();
        const synced = (isSynced: boolean) => done(isSynced && !this.#hasFailed);
        despiteFailingDisk(
          () => syncDirectoryInBackground(dirname(this.#path), synced),
          () => done(false),
        );
      }
    });
  }

  #converting<T>(call: () => T): T {
    try {
      return call();
    } catch (error) {
      throw toStorageError(error, this.#path);
    }
  }
}
