/** `kvnode export`: writes keys and values in formats that other programs can read. */

import { type Command, Option } from "commander";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import type { DatabaseList } from "#core/contracts/api/answers.ts";
import { count, Progress, printJson, printNote } from "../io/output.ts";
import { explainTemporary } from "../io/temporary-files.ts";
import { selectedDatabase } from "../nodes/database.ts";
import { asFailure } from "../nodes/errors.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { addKeyOptions, type ClientOptions, clientOf } from "../options/client-options.ts";
import { staleOption } from "../transfer/download.ts";
import {
  extensionOf,
  type FileFormat,
  formatOfName,
  formatOption,
  writeEntries,
} from "../transfer/formats.ts";
import type { RdbExportOptions } from "../transfer/rdb-export.ts";
import { readStore } from "../transfer/read-store.ts";
import { redisCommands } from "../transfer/redis-commands.ts";
import { encoded, isStandardOutput, saveAs } from "../transfer/save-as.ts";
import { SortedBackup } from "../transfer/sorted-backup.ts";

interface ExportOptions extends ClientOptions, RdbExportOptions {
  readonly format?: FileFormat | "resp" | "rdb";
}

const NOT_FOR_TERMINALS: Readonly<Record<string, string>> = {
  resp: "RESP is not for a terminal: add | redis-cli --pipe, or name a file.",
  rdb: "An RDB file is not for a terminal: name a file, such as dump.rdb.",
};

export function addExport(program: Command): void {
  const command = program
    .command("export")
    .summary("export keys and values as CSV, TSV, JSON, JSON Lines, RDB or Redis commands")
    .description(
      "Writes all keys of a database at one point in time, sorted by key, to a file that kvnode " +
        "import can read. Collections need JSON or JSON Lines. In CSV and TSV, strings that a " +
        "spreadsheet would run or convert are prefixed with an apostrophe. The format resp is " +
        "for redis-cli --pipe, and replaces the same keys in Redis 7 or later (7.4 if a " +
        "hash field has a TTL). The format rdb is a file that Redis and Valkey start from, " +
        "with all databases unless --db selects one. Without --prefix, both have the function " +
        "libraries too.",
    )
    .argument("[file]", "the file, or - for standard output", "-")
    .addOption(formatOption("resp", "rdb"))
    .addOption(
      new Option("--dialect <server>", "who will load an RDB file (default: redis)").choices([
        "redis",
        "valkey",
      ]),
    )
    .option("--prefix <text>", "only keys with this prefix", "")
    .addOption(staleOption())
    .action(exportAll);
  addKeyOptions(command, [
    kvnode("export users.csv --prefix user/"),
    kvnode("export all.jsonl.gz"),
    kvnode("export dump.rdb"),
    kvnode("export --format json | jq length"),
    kvnode("export --format resp --db 2 | redis-cli -h new-redis -n 2 --pipe"),
  ]);
}

async function exportAll(file: string, options: ExportOptions): Promise<void> {
  const form = formOf(file, options);
  const client = clientOf(options);
  let entries = 0;
  const progress = new Progress();
  const onKey = () => {
    if (++entries % 10_000 === 0) progress.showText(`Exported ${entries} entries so far.`);
  };
  // Runs once the target is open, so that a bad path fails before the store is read.
  async function* content(): AsyncGenerator<Uint8Array> {
    if (form === "resp") return yield* redisCommands(client, options, onKey);
    if (form === "rdb") {
      const { rdbFile } = await import("../transfer/rdb-export.ts");
      return yield* rdbFile(client, options, onKey);
    }
    using backup = new SortedBackup();
    yield* encoded(writeEntries(form, await readStore(client, options, backup), onKey), "utf8");
  }
  await saveAs(file, explainingFullDisk(content())).finally(() => progress.clear());
  if (options.json && !isStandardOutput(file)) printJson({ file, entries });
  else printNote(`Exported ${count(entries, "entry", "entries")}.`);
  if (form === "rdb") return;
  await noteOtherDatabases(client, form === "resp").catch((error: unknown) =>
    printNote(`The other databases were not checked for keys. ${asFailure(error).message}`),
  );
}

function formOf(file: string, { format, dialect }: ExportOptions) {
  const byName = extensionOf(file) === "rdb" ? "rdb" : formatOfName(file);
  const form = format ?? (isStandardOutput(file) ? "jsonl" : byName);
  if (form === undefined) {
    throw new UsageError(
      `The format of ${file} is unknown: use .csv, .tsv, .json, .jsonl or .rdb, or add --format.`,
    );
  }
  const refusal = isStandardOutput(file) && process.stdout.isTTY && NOT_FOR_TERMINALS[form];
  if (refusal) throw new UsageError(refusal);
  if (dialect && form !== "rdb") throw new UsageError("--dialect needs --format rdb.");
  return form;
}

async function* explainingFullDisk(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* bytes;
  } catch (error) {
    throw explainTemporary(error);
  }
}

async function noteOtherDatabases(client: NodeClient, isResp: boolean): Promise<void> {
  // The node may have no leader.
  const { databases } = await client.get<DatabaseList>("/databases?level=local");
  for (const { db, keys } of databases) {
    if (db === selectedDatabase()) continue;
    // An export does not record its database, so the command that loads it must name that too.
    const load = isResp ? `redis-cli -n ${db} --pipe` : kvnode(`import --db ${db}`);
    printNote(
      `Database ${db}${keys ? ` (${count(keys, "key")})` : ""} was left out: export it ` +
        `separately with --db ${db}, and load that with ${load}.`,
    );
  }
}
