/** Imports a file: checks all of it, then writes it. */

import { CommandError } from "../../base/exit-code.ts";
import { type ClientOptions, clientOf } from "../client-options.ts";
import { printNote } from "../output.ts";
import { BulkWriter, TooLargeError } from "../transfer/bulk-writer.ts";
import { type FileEntry, wrongFile } from "../transfer/entry-rows.ts";
import { Progress } from "../transfer/progress.ts";
import { putText } from "../transfer/put-text.ts";
import type { ReadOptions } from "./input-file.ts";
import { quote } from "./quote.ts";
import { readEntries } from "./read-entries.ts";
import { printImported, printIncomplete, printPreview } from "./report.ts";

export interface FileImportOptions extends ClientOptions, ReadOptions {
  readonly dryRun?: boolean;
}

export async function importFile(path: string, options: FileImportOptions): Promise<void> {
  const { name, entries, notes, skipped } = await readEntries(path, options);
  for (const note of notes) printNote(note);
  const outcome = { entries: entries.length, skipped, json: options.json };
  if (options.dryRun) return printPreview(entries, outcome);
  const writer = await BulkWriter.at(clientOf(options), { distinct: true });
  const progress = new Progress(entries.length);
  // Only the node knows its size limit. The largest value goes first, so that it is rejected
  // before anything is written.
  const largest = largestOf(entries);
  try {
    if (largest !== undefined) await writer.writeAlone({ ...largest, text: textOf(largest) });
    for (const entry of entries) {
      if (entry !== largest)
        await writer.add({ db: entry.db, key: entry.key, text: textOf(entry) });
      progress.show(writer.written);
    }
    await writer.end();
  } catch (error) {
    await writer.drain();
    progress.end(writer.written);
    printIncomplete(writer.written, entries.length);
    if (!(error instanceof TooLargeError) || largest === undefined) throw error;
    const problem =
      `the value of ${quote(largest.key)} is larger than the node accepts; shorten it, or raise ` +
      `MAX_VALUE_BYTES to at least ${Buffer.byteLength(largest.value)}.`;
    throw new CommandError(wrongFile(name, problem, largest.line).message, error.exitCode);
  }
  printImported({ file: path }, progress.end(writer.written), outcome);
}

function textOf(entry: FileEntry): string {
  return entry.deleted ? `{"delete":${JSON.stringify(entry.key)}}` : putText(entry);
}

function largestOf(entries: readonly FileEntry[]): FileEntry | undefined {
  let [largest, largestBytes] = [entries[0], 0];
  for (const entry of entries) {
    const bytes = Buffer.byteLength(entry.value);
    if (bytes > largestBytes) [largest, largestBytes] = [entry, bytes];
  }
  return largest;
}
