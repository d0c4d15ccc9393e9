/** `kvnode export`: every key and value in a file for people and other programs. */
import type { Command } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { ForbiddenError } from "./call-errors.ts";
import { addClientOptions, type ClientOptions, clientOf } from "./client-options.ts";
import { count, printJson, printNote } from "./output.ts";
import { BackupCheck } from "./transfer/backup-check.ts";
import { type BackupEntry, RESET, readBackupEntry, ttlAt } from "./transfer/backup-entry.ts";
import { type Form, formOfName, formOption } from "./transfer/forms.ts";
import { linesOf } from "./transfer/lines.ts";
import { listedEntries } from "./transfer/listed-entries.ts";
import { checkedBackup, openBackup } from "./transfer/open-backup.ts";
import type { StoredEntry } from "./transfer/put-text.ts";
import { saveAs } from "./transfer/save-as.ts";
import { writeEntries } from "./transfer/write-entries.ts";

interface ExportOptions extends ClientOptions {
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
    .action(exportAll);
  addClientOptions(command, [
    "kvnode export users.csv --prefix user/",
    "kvnode export all.jsonl.gz",
    "kvnode export --format json | jq length",
  ]);
}

async function exportAll(file: string, options: ExportOptions): Promise<void> {
  const form = options.format ?? (file === "-" ? "jsonl" : formOfName(file));
  if (form === undefined) {
    throw new CommandError(
      `The name ${file} says no form: end it with .csv, .tsv, .json or .jsonl, or name a --format.`,
      EXIT.usage,
    );
  }
  const entries = await readAll(options).catch(async (error: unknown) => {
    if (!(error instanceof ForbiddenError)) throw error;
    const listed = await Array.fromAsync(listedEntries(clientOf(options), options.prefix));
    printNote("The token has a prefix: its keys were read page by page, not at one moment.");
    return listed;
  });
  await saveAs(file, encoded(writeEntries(form, entries)));
  if (options.json && file !== "-") printJson({ file, entries: entries.length });
  else printNote(`Exported ${count(entries.length, "entry", "entries")}.`);
}

/** What stood at one moment, in the order of the keys. */
async function readAll(options: ExportOptions): Promise<readonly StoredEntry[]> {
  const client = clientOf(options);
  const check = new BackupCheck(`The answer of ${client.url}`);
  const stands = new Map<string, BackupEntry>();
  for await (const line of linesOf(checkedBackup(await openBackup(client), check))) {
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

async function* encoded(texts: Iterable<string>): AsyncGenerator<Uint8Array> {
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
