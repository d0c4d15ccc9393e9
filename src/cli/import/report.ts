/** What `kvnode import` prints at the end, for a file and for Redis alike. */
import { printEntries } from "../entry-table.ts";
import { count, printJson, printNote } from "../output.ts";
import type { FileEntry } from "../transfer/entry-rows.ts";
import type { StoredEntry } from "../transfer/put-text.ts";
import type { SkippedKeys } from "./skipped-keys.ts";

/** How many entries a dry run shows. */
export const PREVIEW_ENTRIES = 10;

export interface Outcome {
  readonly entries: number;
  readonly skipped: SkippedKeys;
  readonly json: boolean | undefined;
}

/** The result of a dry run. */
export function printPreview(
  first: readonly (StoredEntry & Pick<FileEntry, "deleted">)[],
  outcome: Outcome,
): void {
  const shown = first.slice(0, PREVIEW_ENTRIES).map(({ key, value, raw, ttl, deleted }) => ({
    key,
    ...(raw ? { base64: JSON.parse(value) as string } : { value: JSON.parse(value) as unknown }),
    ...(ttl && { ttl }),
    ...(deleted && { deleted }),
  }));
  if (!outcome.json) printEntries(shown.map((entry) => ({ ...entry, version: "-" })));
  const sentence = `${count(outcome.entries, "entry", "entries")}; nothing was written.`;
  print(outcome, sentence, { entries: outcome.entries, first: shown });
}

/** The result of an import; `source` holds the JSON field that names it. */
export function printImported(source: object, rate: string, outcome: Outcome): void {
  const sentence = `Imported ${count(outcome.entries, "entry", "entries")}${rate}.`;
  print(outcome, sentence, { ...source, entries: outcome.entries });
}

/** Reports that a failed import has already written some keys. */
export function printIncomplete(written: number, total: number): void {
  if (written === 0) return;
  printNote(`The import stopped after writing ${written} of ${total} keys; it is safe to rerun.`);
}

function print({ skipped, json }: Outcome, sentence: string, fields: object): void {
  for (const line of skipped.describe()) printNote(line);
  if (json) printJson({ ...fields, ...(skipped.total > 0 && { skipped: skipped.counts() }) });
  else printNote(sentence);
}
