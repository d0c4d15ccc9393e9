/** `kvnode restore`: checks a backup, and writes it into an empty group or cluster. */

import { type Command, Option } from "commander";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { restoreAt } from "../archive/restore-at.ts";
import { verifyArchive } from "../archive/status.ts";
import { isArchive } from "../archive/store.ts";
import { nameOfInput } from "../io/input.ts";
import { count, printable, printJson, printLine, printNote } from "../io/output.ts";
import { addClientOptions, type ClientOptions, clientOf } from "../options/client-options.ts";
import { type BackupCheck, countsOf, withLibraries } from "../transfer/backup-format.ts";
import { readBackup } from "../transfer/backup-source.ts";
import { PARTIAL_WARNING } from "../transfer/download.ts";
import { restoreInto } from "../transfer/restore-into.ts";
import { SortedBackup } from "../transfer/sorted-backup.ts";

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
        "checked, and sorted in TMPDIR, before anything is written. Keys get new versions, and " +
        "expire at the same time as the originals, so keys whose time has passed are left out. " +
        "From an archive, it restores the state at one time.",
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
  return options.verify ? verifyBackup(file, options) : restoreBackup(file, options);
}

async function verifyBackup(file: string, options: ClientOptions): Promise<void> {
  const check = await readBackup(file, { timeoutMs: options.timeout });
  warnIfInexact(check);
  const { entries, members } = check.end();
  const { made, stale } = check.head ?? {};
  const libraries = check.libraries.size || undefined;
  const sentence = `${nameOfInput(file)} is a complete backup: ${countsOf(check)}, made ${made}.`;
  if (options.json) printJson({ file, entries, members, libraries, made, stale });
  else printLine(printable(sentence));
}

async function restoreBackup(file: string, options: ClientOptions): Promise<void> {
  using state = new SortedBackup("all");
  const check = await readBackup(file, { timeoutMs: options.timeout, into: state });
  warnIfInexact(check);
  const { libraries } = check;
  const restored = await restoreInto(clientOf(options), { state, libraries, times: check.times() });
  const { written: entries, expired, changedByOthers } = restored;
  if (expired > 0) printNote(`Left out ${count(expired, "expired entry", "expired entries")}.`);
  const rare = { libraries: libraries.size || undefined, expired: expired || undefined };
  if (options.json) printJson({ file, entries, ...rare, changedByOthers });
  else printNote(`Restored ${count(entries, "entry", "entries")}${withLibraries(check)}.`);
}

function warnIfInexact({ head }: BackupCheck): void {
  if (head?.stale)
    printNote("Warning: this backup was made with --stale and may lack some writes.");
  if (head?.partial) printNote(PARTIAL_WARNING);
}
