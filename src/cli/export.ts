/** `kvnode export`: writes keys and values in formats that other programs can read. */

import type { Command } from "commander";
import { UsageError } from "../base/exit-code.ts";
import { addKeyOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { count, printJson, printNote } from "./output.ts";
import { staleOption } from "./transfer/download.ts";
import { type FileFormat, formatOfName, formatOption, writeEntries } from "./transfer/formats.ts";
import type { StoredEntry } from "./transfer/operations.ts";
import { type ReadOptions, readStore } from "./transfer/read-store.ts";
import { isStandardOutput, saveAs } from "./transfer/save-as.ts";

interface ExportOptions extends ClientOptions, ReadOptions {
  readonly format?: FileFormat;
}

export function addExport(program: Command): void {
  const command = program
    .command("export")
    .summary("export keys and values as CSV, TSV, JSON or JSON Lines")
    .description(
      "Writes all keys of a database at one point in time, sorted by key, to a file that kvnode " +
        "import can read. Collections need JSON or JSON Lines. In CSV and TSV, strings that a " +
        "spreadsheet would treat as formulas are prefixed with an apostrophe.",
    )
    .argument("[file]", "the file, or - for standard output", "-")
    .addOption(formatOption())
    .option("--prefix <text>", "only keys with this prefix", "")
    .addOption(staleOption())
    .action(exportAll);
  addKeyOptions(command, [
    "kvnode export users.csv --prefix user/",
    "kvnode export all.jsonl.gz",
    "kvnode export --format json | jq length",
  ]);
}

async function exportAll(file: string, options: ExportOptions): Promise<void> {
  const form = options.format ?? (isStandardOutput(file) ? "jsonl" : formatOfName(file));
  if (form === undefined) {
    throw new UsageError(
      `The format of ${file} is unknown: use .csv, .tsv, .json or .jsonl, or add --format.`,
    );
  }
  const client = clientOf(options);
  let entries: readonly StoredEntry[] = [];
  // Runs once the target is open, so that a bad path fails before the store is read.
  async function* content(format: FileFormat): AsyncGenerator<Uint8Array> {
    entries = await readStore(client, options, format);
    yield* encoded(writeEntries(format, entries));
  }
  await saveAs(file, content(form));
  if (options.json && !isStandardOutput(file)) printJson({ file, entries: entries.length });
  else printNote(`Exported ${count(entries.length, "entry", "entries")}.`);
}

function* encoded(texts: Iterable<string>): Generator<Uint8Array> {
  const encoder = new TextEncoder();
  let waiting = "";
  for (const text of texts) {
    waiting += text;
    if (waiting.length < 64 * 1024) continue;
    yield encoder.encode(waiting);
    waiting = "";
  }
  yield encoder.encode(waiting);
}
