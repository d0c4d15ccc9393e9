/** What `kvnode import` prints at the end, for a file and for Redis alike. */

import { keyFields } from "#base/binary-keys.ts";
import { printEntries } from "../io/entry-table.ts";
import { count, printJson, printNote } from "../io/output.ts";
import type { StoredEntry } from "../transfer/operations.ts";
import type { FileEntry, SkippedKeys } from "./input-file.ts";

export const PREVIEW_ENTRIES = 10;

export interface Outcome {
  readonly entries: number;
  readonly skipped: SkippedKeys;
  readonly json: boolean | undefined;
}

export interface PreviewEntry extends StoredEntry, Pick<FileEntry, "deleted"> {
  /** The number of members of a collection, if it does not have them all. */
  readonly size?: number;
}

/** `more` holds further JSON fields. */
export function printPreview(first: readonly PreviewEntry[], outcome: Outcome, more = {}): void {
  const shown = first.slice(0, PREVIEW_ENTRIES).map((entry) => ({
    ...keyFields(entry.key),
    ...shownValue(entry),
    ...(entry.ttl && { ttl: entry.ttl }),
    ...(entry.deleted && { deleted: entry.deleted }),
  }));
  if (!outcome.json) printEntries(shown.map((entry) => ({ ...entry, version: "-" })));
  const sentence = `${count(outcome.entries, "entry", "entries")}; nothing was written.`;
  print(outcome, sentence, { entries: outcome.entries, first: shown, ...more });
}

function shownValue({ value, raw, collection, size }: PreviewEntry) {
  if (collection !== undefined)
    return { type: collection.type, size: size ?? collection.members.length };
  return raw ? { base64: JSON.parse(value) as string } : { value: JSON.parse(value) as unknown };
}

/** The result of an import; `source` holds the JSON field that names it. */
export function printImported(source: object, rate: string, outcome: Outcome): void {
  const sentence = `Imported ${count(outcome.entries, "entry", "entries")}${rate}.`;
  print(outcome, sentence, { ...source, entries: outcome.entries });
}

export function printIncomplete(written: number, total: number): void {
  if (written === 0) return;
  printNote(`The import stopped after writing ${written} of ${total} keys; it is safe to rerun.`);
}

function print({ skipped, json }: Outcome, sentence: string, fields: object): void {
  for (const line of skipped.describe()) printNote(line);
  if (json) printJson({ ...fields, ...(skipped.total > 0 && { skipped: skipped.counts() }) });
  else printNote(sentence);
}
