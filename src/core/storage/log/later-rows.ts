/**
 * Detects a copy of a running node whose database was read later than its log. Such a database may
 * pass all other checks, although its last pages have writes that the log lacks.
 */
import type { Version } from "../../entries/formats/version.ts";
import type { Connected } from "../database/group-changes.ts";
import { damageError } from "../disk/disk-error.ts";
import type { LoggedChange } from "../formats/log-record.ts";
import { recordFromJson } from "../formats/record-json.ts";

/** The only group of a single node. */
const GROUP = 0;

/**
 * Looks for rows that are newer than the log's last entry. A leader stores its writes in order, so
 * a consistent directory has no such rows.
 */
export class LaterRows {
  #last: Version | undefined;
  #record: string | undefined;

  /** Call this with each commit of the log, in order. */
  note(commit: readonly LoggedChange[]): void {
    for (const { group, entries, record } of commit) {
      if (group !== GROUP) continue;
      this.#last = entries.at(-1) ?? this.#last;
      this.#record = record ?? this.#record;
    }
  }

  /**
   * Throws StorageError if a row is newer than the log. Must run before the replay, which could
   * overwrite such rows.
   */
  *checking({ tables, sides }: Connected, path: string): Generator<undefined> {
    const text = this.#record ?? tables.recordOf(GROUP);
    const version = this.#last;
    const side = sides.knownCurrent(GROUP);
    if (version === undefined || side === undefined || text === undefined) return;
    const { led, promised } = recordFromJson(text);
    if (led !== version.epoch || promised !== led) return;
    if (!(yield* tables.findingRowAfter(side, version))) return;
    const problem = `${path} has writes that its log lacks, so it is damaged or was copied in use`;
    throw damageError("corrupt", problem);
  }
}
