/**
 * Detects data that the first release would misread: batches, sealed values and internal keys. The
 * first commit with such data raises the file's version, so that release rejects the file.
 */
import type { Database } from "bun:sqlite";
import type { GroupChange } from "../api/storage.ts";
import { isSealed } from "../compat/sealed-value.ts";
import type { Entry } from "../entries/entry.ts";
import { INTERNAL_PREFIX } from "../entries/internal-keys.ts";
import { NODE_SCHEMA, raise, versionOf } from "./schema.ts";

/** The first file version that may contain such data. */
const VERSION = 3;

/** Tracks the file's version for one database connection. */
export class BatchFormat {
  readonly #database: Database;
  /** Whether a committed transaction has raised the file to that version. */
  #allowed: boolean;

  constructor(database: Database) {
    this.#database = database;
    this.#allowed = versionOf(database) >= VERSION;
  }

  /** Whether these changes require raising the file's version in the same transaction. */
  needsUpgrade(changes: readonly GroupChange[]): boolean {
    return (
      !this.#allowed &&
      changes.some(
        ({ entries, incoming }) => needsBatchFormat(entries) || needsBatchFormat(incoming),
      )
    );
  }

  /** Raises the version within the current transaction. */
  raise(): void {
    raise(this.#database, NODE_SCHEMA, VERSION);
  }

  /** Records that the transaction that raised the version has committed. */
  raised(): void {
    this.#allowed = true;
  }
}

function needsBatchFormat(entries: readonly Entry[] = []): boolean {
  let last: Entry | undefined;
  for (const entry of entries) {
    const { key, value, epoch, sequence } = entry;
    // Entries that were seeded directly have epoch 0, and many may share a sequence number.
    const isBatch =
      last?.sequence === sequence && last.epoch === epoch && epoch > 0 && last.key !== key;
    if (isBatch || isSealed(value) || key.startsWith(INTERNAL_PREFIX)) return true;
    last = entry;
  }
  return false;
}
