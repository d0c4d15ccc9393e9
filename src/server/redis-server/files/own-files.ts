/**
 * Tells the files that this process has loaded or written from a restore. That matters once the
 * data directory is lost, because someone is then replacing files. A checksum is not enough: a
 * backup of the last save has the same one.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { DATA_FOLDER, DATABASE_FILE } from "#base/process/data-names.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { DENIED, hasCode, isPresent, MISSING, tolerating } from "#base/tolerate.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import { SaveError } from "./errors.ts";
import { type Format, find, locate, manifestOf } from "./found.ts";
import { Ledger } from "./ledger.ts";

/** A save would overwrite or hide files that an operator has put in place. */
export class RestoreInPlace extends SaveError {}

export class OwnFiles {
  readonly #files: FileSettings;
  readonly #ledger: Ledger;
  readonly #identities = new Map<Format, string | undefined>();

  constructor(files: FileSettings, ledger: Ledger) {
    this.#files = files;
    this.#ledger = ledger;
    if (persists(files)) this.note(this.#loadable);
  }

  /** Call it after a save has renamed the files of these formats. */
  note(formats: readonly Format[]): void {
    for (const format of formats) this.#identities.set(format, this.#identityOf(format));
  }

  /**
   * Throws RestoreInPlace unless all that a start could load is this process's. It checks both
   * formats, because new append-only files would hide a restored RDB file.
   */
  async verify(): Promise<void> {
    const ledger = this.#ledger;
    const present = this.#loadable.filter((format) => locate(this.#files, format));
    for (const format of present) {
      const isOwn =
        this.#identityOf(format) === this.#identities.get(format) &&
        ledger.owns(await find(this.#files, format, ledger.contents.own));
      if (!isOwn) throw new RestoreInPlace();
    }
    if (present.length === 0 && this.#hasDataOfOtherRun()) throw new RestoreInPlace();
  }

  get #loadable(): Format[] {
    return this.#files.appendOnly ? ["rdb", "aof"] : ["rdb"];
  }

  /** No tool can set a ctime. The marker changes only files that a manifest lists. */
  #identityOf(format: Format): string | undefined {
    const path = locate(this.#files, format);
    const found = path && tolerating(MISSING, () => statSync(path, { bigint: true }));
    if (!found) return undefined;
    const mayGetMarker = format === "aof" && path !== manifestOf(this.#files);
    return mayGetMarker ? `${found.ino} ${found.birthtimeNs}` : `${found.ino} ${found.ctimeNs}`;
  }

  #hasDataOfOtherRun(): boolean {
    const data = join(this.#files.directory, DATA_FOLDER);
    try {
      if (!isPresent(join(data, DATABASE_FILE))) return false;
      return new Ledger(data).contents.run !== this.#ledger.contents.run;
    } catch (error) {
      if (error instanceof UsageError || hasCode(error, DENIED)) return true;
      throw error;
    }
  }
}
