/** `kvnode export`: writes keys and values in formats that other programs can read. */

import { SQLiteError } from "bun:sqlite";
import type { Command } from "commander";
import { CommandError, UsageError } from "#base/exit-code.ts";
import type { DatabaseList } from "#core/contracts/api/answers.ts";
import { count, Progress, printJson, printNote } from "../io/output.ts";
import { selectedDatabase } from "../nodes/database.ts";
import { asFailure } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { addKeyOptions, type ClientOptions, clientOf } from "../options/client-options.ts";
import { staleOption } from "../transfer/download.ts";
import { type FileFormat, formatOfName, formatOption, writeEntries } from "../transfer/formats.ts";
import { type ReadOptions, readStore } from "../transfer/read-store.ts";
import { redisCommands } from "../transfer/redis-commands.ts";
import { encoded, isStandardOutput, saveAs } from "../transfer/save-as.ts";
import { SortedBackup } from "../transfer/sorted-backup.ts";

interface ExportOptions extends ClientOptions, ReadOptions {
  readonly format?: FileFormat | "resp";
}

export function addExport(program: Command): void {
  const command = program
    .command("export")
    .summary("export keys and values as CSV, TSV, JSON, JSON Lines or Redis commands")
    .description(
      "Writes all keys of a database at one point in time, sorted by key, to a file that kvnode " +
        "import can read. Collections need JSON or JSON Lines. In CSV and TSV, strings that a " +
        "spreadsheet would treat as formulas are prefixed with an apostrophe. The format resp is " +
        "for redis-cli --pipe, and replaces the same keys in Redis 7 or later (7.4 if a " +
        "hash field has a TTL). Without --prefix, it has the function libraries too.",
    )
    .argument("[file]", "the file, or - for standard output", "-")
    .addOption(formatOption("resp"))
    .option("--prefix <text>", "only keys with this prefix", "")
    .addOption(staleOption())
    .action(exportAll);
  addKeyOptions(command, [
    "kvnode export users.csv --prefix user/",
    "kvnode export all.jsonl.gz",
    "kvnode export --format json | jq length",
    "kvnode export --format resp --db 2 | redis-cli -h new-redis -n 2 --pipe",
  ]);
}

async function exportAll(file: string, options: ExportOptions): Promise<void> {
  const form = options.format ?? (isStandardOutput(file) ? "jsonl" : formatOfName(file));
  if (form === undefined) {
    throw new UsageError(
      `The format of ${file} is unknown: use .csv, .tsv, .json or .jsonl, or add --format.`,
    );
  }
  if (form === "resp" && isStandardOutput(file) && process.stdout.isTTY) {
    throw new UsageError("RESP is not for a terminal: add | redis-cli --pipe, or name a file.");
  }
  const client = clientOf(options);
  let entries = 0;
  const progress = new Progress();
  const onKey = () => {
    if (++entries % 10_000 === 0) progress.showText(`Exported ${entries} entries so far.`);
  };
  // Runs once the target is open, so that a bad path fails before the store is read.
  async function* content(format: FileFormat): AsyncGenerator<Uint8Array> {
    using backup = new SortedBackup();
    yield* encoded(writeEntries(format, await readStore(client, options, backup), onKey), "utf8");
  }
  const bytes = form === "resp" ? redisCommands(client, options, onKey) : content(form);
  await saveAs(file, explainingFullDisk(bytes)).finally(() => progress.clear());
  if (options.json && !isStandardOutput(file)) printJson({ file, entries });
  else printNote(`Exported ${count(entries, "entry", "entries")}.`);
  await noteOtherDatabases(client, form === "resp").catch((error: unknown) =>
    printNote(`The other databases were not checked for keys. ${asFailure(error).message}`),
  );
}

async function* explainingFullDisk(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* bytes;
  } catch (error) {
    if (!(error instanceof SQLiteError)) throw error;
    throw new CommandError(
      `The export can't be sorted on disk (${error.message}): set TMPDIR to a directory with room.`,
    );
  }
}

async function noteOtherDatabases(client: NodeClient, isResp: boolean): Promise<void> {
  for (const { db, keys } of (await client.get<DatabaseList>("/databases")).databases) {
    if (db === selectedDatabase()) continue;
    // An export does not record its database, so the receiver must be told too.
    const load = isResp ? `redis-cli -n ${db} --pipe` : `kvnode import --db ${db}`;
    printNote(
      `Database ${db}${keys ? ` (${count(keys, "key")})` : ""} was left out: export it ` +
        `separately with --db ${db}, and load that with ${load}.`,
    );
  }
}
