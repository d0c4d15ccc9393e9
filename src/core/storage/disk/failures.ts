/** The failures of a node's disk between commits, where no caller could handle an error. */
import type { Logger } from "#base/logging/log.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";
import { despiteFailingDisk, toStorageError } from "./disk-error.ts";
import type { FilesInUse } from "./files-in-use.ts";

export class Failures {
  /** Damage that the background check has found. Every later commit throws it. */
  damage: unknown;
  #unreported: unknown;
  readonly #path: string;
  readonly #filesInUse: FilesInUse;
  readonly #logger: Pick<Logger, "warn"> | undefined;

  constructor(databasePath: string, filesInUse: FilesInUse, logger?: Pick<Logger, "warn">) {
    this.#path = databasePath;
    this.#filesInUse = filesInUse;
    this.#logger = logger;
  }

  /** Whether background work must not run. */
  get haltsWork(): boolean {
    return this.damage !== undefined || this.#filesInUse.loss !== undefined;
  }

  /** Makes the next commit throw this error of the disk. */
  note(error: unknown): void {
    this.#unreported ??= error;
  }

  /** Each commit calls this first. */
  throwIfAny(): void {
    if (this.damage) throw this.damage;
    const unreported = this.#unreported;
    this.#unreported = undefined;
    if (unreported) throw unreported;
  }

  /** Runs a step, and leaves an error of the disk to the next commit. */
  noting<T>(step: () => T): T | undefined {
    return despiteFailingDisk(step, (error) => this.note(error));
  }

  /** Runs a step that the next commit or start would repeat. Logs a failure, and returns false. */
  logging(step: () => void): boolean {
    try {
      step();
      return true;
    } catch (error) {
      const known = toStorageError(error, this.#path);
      if (!(known instanceof StorageError)) throw error;
      // Lost files have their own report, and may look like damage.
      const logger = this.#filesInUse.loss ? undefined : this.#logger;
      logger?.warn("storage.uncompacted", { reason: known.message });
      return false;
    }
  }
}
