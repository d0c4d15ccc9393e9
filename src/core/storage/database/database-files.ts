/** Watches the database file and the WAL of one connection; see ../LOST-FILES.md. */

import { constants, type Database } from "bun:sqlite";
import { syncFile } from "#base/files/drive.ts";
import type { FilesLost } from "../../contracts/interfaces/storage.ts";
import { despiteFailingDisk } from "../disk/disk-error.ts";
import type { FileInUse, FilesInUse, ReadPart } from "../disk/files-in-use.ts";
import { NO_STAMP, type Stamp, stampInPage } from "../formats/stamp.ts";
import { hasFrames, syncWal, walOf } from "./wal.ts";

/** The file control that makes SQLite close its descriptor of the database. Bun lacks the name. */
export const SQLITE_FCNTL_NULL_IO = 43;

/** Keeps SQLite from removing or truncating the WAL when the connection closes. */
export function keepWal(connection: Database): void {
  // The pragma can fail with the disk, which must not skip the file control.
  despiteFailingDisk(() => connection.run("PRAGMA journal_size_limit = -1"));
  connection.fileControl(constants.SQLITE_FCNTL_PERSIST_WAL, 1);
}

/** Also keeps SQLite from copying the WAL into the database. The connection can only close. */
export function abandon(connection: Database): void {
  keepWal(connection);
  connection.fileControl(SQLITE_FCNTL_NULL_IO, 0);
}

/** What the connection has written. */
interface Writer {
  readonly runId: number;
  readonly pageBytes: number;
  /** How many frames of the WAL are durable, and not in the database file yet. */
  syncedFrames(): number;
}

export class DatabaseFiles {
  readonly #connection: Database;
  readonly #files: FilesInUse;
  readonly #writer: Writer;
  readonly #database: FileInUse;
  readonly #wal: FileInUse;
  /** The last stamp that is known to be durable in the database file, and the page's position. */
  #stored: { readonly stamp: Stamp; readonly position: number } | undefined;
  /** It stays set, because an unfinished copy may have the right stamp, but not yet every page. */
  #wasOverwritten = false;

  constructor(connection: Database, files: FilesInUse, writer: Writer) {
    this.#connection = connection;
    this.#files = files;
    this.#writer = writer;
    this.#database = files.watch(connection.filename);
    this.#database.hasOwnBytes = (read) => this.#hasOwnStamp(read);
    this.#wal = files.watch(walOf(connection.filename));
    this.#wal.hasOwnBytes = (read) => hasFrames(read, writer.syncedFrames(), writer.pageBytes);
  }

  /** Notes that the database file itself durably has this stamp. */
  stored(stamp: Stamp): void {
    if (stamp === NO_STAMP) return;
    this.#stored = { stamp, position: this.#stored?.position ?? this.#findStamp() };
  }

  check(): void {
    this.#database.check();
    this.#wal.check();
  }

  /**
   * Why the connection must not write, as of the last check. It may still use a WAL that has lost
   * its name, so that a stop can complete the database.
   */
  get loss(): FilesLost | undefined {
    return this.#database.loss ?? (this.#wal.fate === "overwritten" ? this.#wal.loss : undefined);
  }

  /** Whether the WAL could be opened by its path at the last check. */
  get hasNamedWal(): boolean {
    return this.#wal.fate === undefined;
  }

  syncWal(): void {
    if (this.#wal.handle === undefined) syncWal(this.#connection.filename);
    else syncFile(this.#wal.handle);
  }

  /** Call it when the connection closes. A lost WAL stays watched, which rules out a reconnect. */
  close(): void {
    if (this.hasNamedWal) this.#files.release(walOf(this.#connection.filename));
  }

  /** Each checkpoint stores a later stamp of this connection, so any other stamp is a copy's. */
  #hasOwnStamp(read: ReadPart): boolean {
    if (this.#stored === undefined || this.#wasOverwritten) return !this.#wasOverwritten;
    const { stamp, position } = this.#stored;
    const { pageBytes, runId } = this.#writer;
    const page = read(position, pageBytes);
    const found = (page.length === pageBytes && stampInPage(page)) || NO_STAMP;
    this.#wasOverwritten = found.count < stamp.count || ![stamp.run, runId].includes(found.run);
    return !this.#wasOverwritten;
  }

  #findStamp(): number {
    const query = this.#connection.query("SELECT rootpage FROM sqlite_master WHERE name = 'stamp'");
    const [[page]] = query.values() as [[number]];
    return (page - 1) * this.#writer.pageBytes;
  }
}
