/** `kvnode export`: writes keys and values in formats that other programs can read. */

import type { Command } from "commander";
import { isEntryLine, isMemberLine } from "../api/backup.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { ForbiddenError } from "./call-errors.ts";
import { addClientOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { addDatabaseOption, selectedDatabase } from "./database.ts";
import type { NodeClient } from "./node-client.ts";
import { count, printJson, printNote } from "./output.ts";
import { BackupCheck } from "./transfer/backup-check.ts";
import { type BackupEntry, RESET, readBackupEntry, ttlAt } from "./transfer/backup-entry.ts";
import { type FileFormat, formatOfName, formatOption } from "./transfer/formats.ts";
import { GatheredMembers } from "./transfer/gathered-members.ts";
import { linesOf } from "./transfer/lines.ts";
import { listedEntries } from "./transfer/listed-entries.ts";
import { downloadBackup } from "./transfer/open-backup.ts";
import { isStandardOutput } from "./transfer/open-target.ts";
import type { StoredEntry } from "./transfer/put-text.ts";
import { saveAs } from "./transfer/save-as.ts";
import { type StaleOptions, staleOption } from "./transfer/stale.ts";
import { writeEntries } from "./transfer/write-entries.ts";

interface ExportOptions extends ClientOptions, StaleOptions {
  readonly format?: FileFormat;
  readonly prefix: string;
}

/** Registers the command. */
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
  addDatabaseOption(command);
  addClientOptions(command, [
    "kvnode export users.csv --prefix user/",
    "kvnode export all.jsonl.gz",
    "kvnode export --format json | jq length",
  ]);
}

async function exportAll(file: string, options: ExportOptions): Promise<void> {
  const form = options.format ?? (isStandardOutput(file) ? "jsonl" : formatOfName(file));
  if (form === undefined) {
    throw new CommandError(
      `The format of ${file} is unknown: use .csv, .tsv, .json or .jsonl, or add --format.`,
      EXIT.usage,
    );
  }
  const client = clientOf(options);
  let entries: readonly StoredEntry[] = [];
  // Runs once the target is open, so that a bad path fails before the store is read.
  async function* content(format: FileFormat): AsyncGenerator<Uint8Array> {
    entries = await readAll(client, options, format).catch((error: unknown) => {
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
  format: FileFormat,
): Promise<readonly StoredEntry[]> {
  await client.connect();
  const check = new BackupCheck(`The response of ${client.url}`);
  const entries = new Map<string, BackupEntry>();
  const members = new GatheredMembers();
  for await (const line of linesOf(downloadBackup(client, check, options))) {
    if (line === RESET) {
      entries.clear();
      members.clear();
    } else if (isMemberLine(line)) {
      if (format === "json" || format === "jsonl") members.add(line);
    } else if (isEntryLine(line)) {
      const entry = readBackupEntry(line);
      if (entry.db !== selectedDatabase()) continue;
      if ((entry.value ?? entry.collection) === undefined) entries.delete(entry.key);
      else if (entry.key.startsWith(options.prefix)) entries.set(entry.key, entry);
    }
  }
  const { moment } = check.end();
  return [...entries.values()]
    .flatMap((entry) => {
      const expiry = ttlAt(moment, entry);
      const { key, value = "null", raw } = entry;
      if (expiry === null) return [];
      const contents = entry.collection && { collection: members.take(entry.collection) };
      return [{ key, value, ...(raw && { raw }), ...contents, ...expiry }];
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
