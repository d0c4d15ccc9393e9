/** `kvnode export`: every key and value in a file for people and other programs. */
import type { Command } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { ForbiddenError } from "./call-errors.ts";
import { addClientOptions, type ClientOptions, clientOf } from "./client-options.ts";
import type { NodeClient } from "./node-client.ts";
import { count, printJson, printNote } from "./output.ts";
import { BackupCheck } from "./transfer/backup-check.ts";
import { type BackupEntry, RESET, readBackupEntry, ttlAt } from "./transfer/backup-entry.ts";
import { type Form, formOfName, formOption } from "./transfer/forms.ts";
import { linesOf } from "./transfer/lines.ts";
import { listedEntries } from "./transfer/listed-entries.ts";
import { downloadBackup } from "./transfer/open-backup.ts";
import { isStandardOutput } from "./transfer/open-target.ts";
import type { StoredEntry } from "./transfer/put-text.ts";
import { saveAs } from "./transfer/save-as.ts";
import { type StaleOptions, staleOption } from "./transfer/stale.ts";
import { writeEntries } from "./transfer/write-entries.ts";

interface ExportOptions extends ClientOptions, StaleOptions {
  readonly format?: Form;
  readonly prefix: string;
}

/** Adds the command to the program. */
export function addExport(program: Command): void {
  const command = program
    .command("export")
    .summary("every key and value as CSV, TSV, JSON or JSON Lines")
    .description(
      "Writes all keys as they stood at one moment, in the order of the keys, to a file that " +
        "kvnode import reads back. In a table, an apostrophe stands before each text that a " +
        "spreadsheet would take for a formula.",
    )
    .argument("[file]", "the file, or - for the standard output", "-")
    .addOption(formOption())
    .option("--prefix <text>", "only keys that begin so", "")
    .addOption(staleOption())
    .action(exportAll);
  addClientOptions(command, [
    "kvnode export users.csv --prefix user/",
    "kvnode export all.jsonl.gz",
    "kvnode export --format json | jq length",
  ]);
}

async function exportAll(file: string, options: ExportOptions): Promise<void> {
  const form = options.format ?? (isStandardOutput(file) ? "jsonl" : formOfName(file));
  if (form === undefined) {
    throw new CommandError(
      `The format of ${file} is unknown: use .csv, .tsv, .json or .jsonl, or add --format.`,
      EXIT.usage,
    );
  }
  const client = clientOf(options);
  let entries: readonly StoredEntry[] = [];
  // Runs once the target is open, so that a bad path fails before the store is read.
  async function* content(format: Form): AsyncGenerator<Uint8Array> {
    entries = await readAll(client, options).catch((error: unknown) => {
      if (!(error instanceof ForbiddenError)) throw error;
      return listedEntries(client, options);
    });
    yield* encoded(writeEntries(format, entries));
  }
  await saveAs(file, content(form));
  if (options.json && !isStandardOutput(file)) printJson({ file, entries: entries.length });
  else printNote(`Exported ${count(entries.length, "entry", "entries")}.`);
}

/** All entries at one point in time, sorted by key. */
async function readAll(
  client: NodeClient,
  options: ExportOptions,
): Promise<readonly StoredEntry[]> {
  const check = new BackupCheck(`The response of ${client.url}`);
  const stands = new Map<string, BackupEntry>();
  for await (const line of linesOf(downloadBackup(client, check, options))) {
    if (line === RESET) stands.clear();
    else if (line.startsWith('{"key":')) {
      const entry = readBackupEntry(line);
      if (entry.value === undefined) stands.delete(entry.key);
      else if (entry.key.startsWith(options.prefix)) stands.set(entry.key, entry);
    }
  }
  const { moment } = check.end();
  return [...stands.values()]
    .flatMap((entry) => {
      const ends = ttlAt(moment, entry);
      const { key, value = "null", raw } = entry;
      return ends === null ? [] : [{ key, value, ...(raw && { raw }), ...ends }];
    })
    .sort((one, other) => (one.key < other.key ? -1 : 1));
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
