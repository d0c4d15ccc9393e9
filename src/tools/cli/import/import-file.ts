/** Imports a file: checks all of it, then writes it. */
import { CommandError } from "#base/process/exit-code.ts";
import { list } from "#base/text/words.ts";
import { nameOfInput } from "../io/input.ts";
import { count, Progress, printNote } from "../io/output.ts";
import { quote } from "../io/quote.ts";
import type { BulkOperation, BulkWriter } from "../transfer/bulk-writer.ts";
import { ttlLeftOf } from "../transfer/expiry.ts";
import {
  deleteOperation,
  loadOperation,
  loadOperations,
  putOperation,
} from "../transfer/operations.ts";
import { TooLargeError } from "../transfer/post-batch.ts";
import type { CheckedEntries, Largest } from "./check-entries.ts";
import { importLibraries } from "./file-libraries.ts";
import { type FileEntry, type InputOptions, WrongFile } from "./input-file.ts";
import type { TextInput } from "./open-input.ts";
import { readFile } from "./read-file.ts";
import {
  PREVIEW_ENTRIES,
  type PreviewEntry,
  printImported,
  printIncomplete,
  printPreview,
} from "./report.ts";
import type { Scratch } from "./scratch.ts";
import { type WriterOptions, writerFor } from "./writer.ts";

export type FileImportOptions = WriterOptions & InputOptions;

/** A preview ends early once its values are this long, because it holds them all in memory. */
const PREVIEW_BYTES = 8 * 1024 * 1024;

export async function importFile(input: TextInput, options: FileImportOptions) {
  using cleanup = new DisposableStack();
  const { text, scratch, entries, notes, skipped, libraries } = await readFile(
    input,
    options,
    cleanup,
  );
  for (const note of notes) printNote(note);
  if (entries.expired > 0) printNote(`Left out ${count(entries.expired, "expired key")}.`);
  const used = [...entries.databases];
  if (used.some((db) => db !== 0)) {
    const names = list(used.sort((a, b) => a - b).map(String), used.length);
    printNote(`The keys go to ${used.length === 1 ? "database" : "databases"} ${names}.`);
  }
  const outcome = { entries: entries.length, skipped, json: options.json };
  const writer = await writerFor(options);
  if (libraries.size > 0) await importLibraries(libraries, options);
  if (writer === undefined) return printPreview(previewOf(entries), outcome);
  const progress = new Progress(entries.length);
  // Only the node knows its size limit. The largest value goes first, so that it is rejected
  // before anything is written.
  const { largest } = entries;
  try {
    if (largest !== undefined) await writeFirst(writer, largest, scratch);
    for (const entry of entries) {
      if (entry.at !== largest?.entry.at) await write(writer, entry, scratch);
      progress.show(writer.written);
    }
    await writer.end();
  } catch (error) {
    await writer.drain();
    progress.end(writer.written);
    if (!options.dryRun) printIncomplete(writer.written, entries.length);
    if (!(error instanceof TooLargeError) || largest === undefined) throw error;
    const { entry, bytes } = largest;
    const problem =
      `${entry.collection ? "a member" : "the value"} of ${quote(entry.key)} is larger than the ` +
      `node accepts; shorten it, or raise MAX_VALUE_BYTES to at least ${bytes}.`;
    const message = new WrongFile(problem, entry.at).in(nameOfInput(input.path), text);
    throw new CommandError(message, error.exitCode);
  }
  const rate = progress.end(writer.written);
  if (options.dryRun) printPreview(previewOf(entries), outcome);
  else printImported({ file: input.path }, rate, outcome);
}

async function writeFirst(writer: BulkWriter, { entry, member }: Largest, scratch: Scratch) {
  for (const operation of operationsOf(entry, scratch)) {
    if (
      entry.collection &&
      member !== undefined &&
      !operation.continues &&
      isChunk(operation, entry)
    ) {
      const target = { ...entry, type: entry.collection.type };
      const probe = loadOperation(target, { members: [member], isFirst: true });
      await writer.writeAlone({ ...probe, continues: true });
    }
    await writer.writeAlone(operation);
  }
}

async function write(writer: BulkWriter, entry: FileEntry, scratch: Scratch): Promise<void> {
  // The writer may reorder batches, but the chunks of a collection must stay in order.
  for (const operation of operationsOf(entry, scratch)) {
    await (isChunk(operation, entry) ? writer.writeAlone(operation) : writer.add(operation));
  }
}

function operationsOf(entry: FileEntry, scratch: Scratch): Iterable<BulkOperation> {
  const { deleted, collection } = entry;
  if (collection === undefined) return [deleted ? deleteOperation(entry) : putOperation(entry)];
  return loadOperations(entry, { ...collection, members: scratch.items(collection.members) });
}

/** Whether the operation writes only a part of the entry's collection. */
function isChunk({ members }: BulkOperation, { collection }: FileEntry): boolean {
  return members !== collection?.members.length;
}

function previewOf(entries: CheckedEntries): PreviewEntry[] {
  const first: PreviewEntry[] = [];
  let bytes = 0;
  for (const { collection, ...stored } of entries) {
    const entry = { ...stored, ...ttlLeftOf(stored) };
    const size = collection?.members.length ?? 0;
    first.push(collection ? { ...entry, collection: { ...collection, members: [] }, size } : entry);
    bytes += entry.value.length;
    if (first.length === PREVIEW_ENTRIES || bytes > PREVIEW_BYTES) break;
  }
  return first;
}
