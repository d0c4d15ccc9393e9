/** `kvnode restore`: checks a backup, and writes it into an empty group or cluster. */

import { type Command, Option } from "commander";
import { linesOf } from "#base/net/lines.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { size } from "#base/text/words.ts";
import { type BackupEnd, isLibraryLine, isMemberLine, RESET } from "#core/contracts/api/backup.ts";
import { restoreAt } from "../archive/restore-at.ts";
import { verifyArchive } from "../archive/status.ts";
import { isArchive } from "../archive/store.ts";
import { count, Progress, printable, printJson, printLine, printNote } from "../io/output.ts";
import { addClientOptions, type ClientOptions, clientOf } from "../options/client-options.ts";
import { BackupCollections, type Numbered } from "../transfer/backup-collections.ts";
import {
  BackupCheck,
  countsOf,
  type Ending,
  expiryIn,
  readBackupEntry,
  withLibraries,
} from "../transfer/backup-format.ts";
import { BackupSource } from "../transfer/backup-source.ts";
import type { BulkOperation } from "../transfer/bulk-writer.ts";
import { PARTIAL_WARNING } from "../transfer/download.ts";
import type { Expiring } from "../transfer/expiry.ts";
import { deleteOperation, putOperation } from "../transfer/operations.ts";
import { restoreInto } from "../transfer/restore-into.ts";

interface RestoreOptions extends ClientOptions {
  readonly verify?: boolean;
  readonly at?: string;
}

export function addRestore(program: Command): void {
  const command = program
    .command("restore")
    .summary("restore a backup or an archive into an empty store")
    .description(
      "Writes a backup into a running group or cluster that has no keys. The whole backup is " +
        "checked before anything is written. Keys get new versions, and expire at the same " +
        "time as the originals, so keys whose time has passed are left out. From an archive, it " +
        "restores the state at one time.",
    )
    .argument("<file>", "the backup (plain, gzip or zstd), an archive, or - for standard input")
    .option("--verify", "only check the backup; needs no node and no token")
    .addOption(
      new Option(
        "--at <time>",
        'for an archive: a time with a zone, "10m ago" or latest',
      ).conflicts("verify"),
    )
    .action(restore);
  addClientOptions(command, [
    kvnode("restore monday.kvbackup --node 127.0.0.1:5000"),
    kvnode("restore --verify monday.kvbackup"),
    kvnode("restore archive --at 2027-01-31T12:00:00Z"),
    `ssh vault cat monday.kvbackup.zst | ${kvnode("restore -")}`,
  ]);
}

async function restore(file: string, options: RestoreOptions): Promise<void> {
  if (await isArchive(file)) {
    return options.verify ? verifyArchive(file, options) : restoreAt(file, options.at, options);
  }
  if (options.at !== undefined) {
    throw new UsageError(`${file} is no archive: check the path, or restore it without --at.`);
  }
  const source = new BackupSource(file, { timeoutMs: options.timeout, twice: !options.verify });
  const check = new BackupCheck(source.name);
  const progress = new Progress();
  let checked = 0;
  try {
    for await (const bytes of source.read()) {
      check.add(bytes);
      checked += bytes.length;
      progress.showText(`Checked ${size(checked)} so far.`);
    }
  } finally {
    progress.clear();
  }
  const end = check.end();
  const { made, stale, partial } = check.head ?? {};
  if (stale) printNote("Warning: this backup was made with --stale and may lack some writes.");
  if (partial) printNote(PARTIAL_WARNING);
  const libraries = check.libraries.size || undefined;
  if (options.verify) {
    const { entries, members } = end;
    const counts = countsOf(check);
    if (options.json) printJson({ file, entries, members, libraries, made, stale });
    else printLine(printable(`${source.name} is a complete backup: ${counts}, made ${made}.`));
    return;
  }
  let expired = 0;
  const operations = (nowMs: number) => {
    const times = check.times();
    const expiryOf = (ending: Ending) => expiryIn(times, ending, nowMs);
    return operationsIn(source, end, { expiryOf, onExpired: () => expired++ });
  };
  const contents = { libraries: check.libraries, operations, distinct: false };
  const { written: entries, changedByOthers } = await restoreInto(clientOf(options), contents);
  if (expired > 0) printNote(`Left out ${count(expired, "expired entry", "expired entries")}.`);
  const rare = { expired: expired || undefined, changedByOthers };
  if (options.json) printJson({ file, entries, libraries, ...rare });
  else printNote(`Restored ${count(entries, "entry", "entries")}${withLibraries(check)}.`);
}

async function* operationsIn(
  source: BackupSource,
  end: BackupEnd,
  { expiryOf, onExpired }: { expiryOf(ending: Ending): Expiring | null; onExpired(): void },
): AsyncGenerator<BulkOperation> {
  const collections = new BackupCollections(expiryOf);
  // Skip the planning pass if the backup can't contain collections. Every collection has a line
  // that starts with "db" or "keyBase64", and the trailer counts those lines in `others`.
  if (end.others) await collections.plan(linesIn(source, end, "Finding the collections"));
  for await (const numbered of linesIn(source, end, "Restoring")) {
    const [line] = numbered;
    if (isMemberLine(line)) {
      for (const operation of collections.add(numbered)) yield operation;
      continue;
    }
    const entry = readBackupEntry(line);
    if (collections.has(entry)) continue;
    const { db, key, value, raw } = entry;
    const expiry = expiryOf(entry);
    if (expiry === null) {
      onExpired();
      // An earlier line may have put the key.
      yield { ...deleteOperation({ db, key }), continues: true };
    } else if (value === undefined) yield deleteOperation({ db, key });
    else yield putOperation({ db, key, value, ...(raw && { raw }), ...expiry });
  }
  yield* collections.end();
}

/**
 * Yields the lines of keys and members after the last reset line, which voids all lines before it.
 * `doing` labels the progress.
 */
async function* linesIn(
  source: BackupSource,
  end: BackupEnd,
  doing: string,
): AsyncGenerator<Numbered> {
  const last = 1 + end.entries + (end.members ?? 0) + (end.replaced ?? 0) + (end.libraries ?? 0);
  let number = 0;
  let resets = 0;
  const progress = new Progress();
  try {
    for await (const lines of linesOf(unchanged(source, end))) {
      for (const line of lines) {
        number += 1;
        if (number === 1 || number > last) continue;
        if (number % 1_000 === 0)
          progress.showText(`${doing}: ${Math.floor((100 * number) / last)} %`);
        if (line === RESET) resets += 1;
        else if (resets === end.resets && !isLibraryLine(line)) yield [line, number];
      }
    }
  } finally {
    progress.clear();
  }
}

/** Reads the backup again, and throws if the file has changed since it was first checked. */
async function* unchanged(source: BackupSource, end: BackupEnd): AsyncGenerator<Uint8Array> {
  const check = new BackupCheck(source.name);
  for await (const bytes of source.read()) {
    check.add(bytes);
    yield bytes;
  }
  if (check.end().sha256 !== end.sha256) {
    throw new UsageError(`${source.name} changed while it was read.`);
  }
}
