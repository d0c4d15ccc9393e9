/** What the parts of a node file's migration share. */
import type { Database } from "bun:sqlite";
import type { Entry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { ROW_BYTES } from "../database/entry-table.ts";
import type { Sides } from "../database/sides.ts";
import type { Tables } from "../database/tables.ts";

/** The size of the rows that one step handles, in a few milliseconds. */
export const STEP_BYTES = 64 * 1024;

/** Short steps, after any of which a migration may end. Each may yield the bytes that it read. */
export type Steps<Result = void> = Generator<number | undefined, Result>;

export interface OldFile {
  readonly database: Database;
  readonly tables: Tables;
  readonly sides: Sides;
}

/** Divides entries into the portions of one step each. */
export function* portionsOf(entries: Iterable<Entry>): Generator<Entry[]> {
  let portion: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    portion.push(entry);
    bytes += entrySizeOf(entry) + ROW_BYTES;
    if (bytes < STEP_BYTES) continue;
    yield portion;
    portion = [];
    bytes = 0;
  }
  if (portion.length > 0) yield portion;
}

export function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entrySizeOf(entry) + ROW_BYTES, 0);
}
