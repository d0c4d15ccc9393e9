/** `kvnode backup`: a point-in-time copy of every key, in one file. */

import { type Command, Option } from "commander";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { follow } from "../archive/follow.ts";
import { printStatus } from "../archive/status.ts";
import { parseSpan } from "../archive/times.ts";
import { printJson, printNote } from "../io/output.ts";
import { addClientOptions, type ClientOptions, clientOf } from "../options/client-options.ts";
import { isS3 } from "../s3/bucket.ts";
import { saveObject } from "../s3/single-backup.ts";
import { BackupCheck, countsOf } from "../transfer/backup-format.ts";
import { downloadBackup, type StaleOptions, staleOption } from "../transfer/download.ts";
import { compressedFor, isStandardOutput, saveAs } from "../transfer/save-as.ts";

const KEEP = "7d";

interface BackupOptions extends ClientOptions, StaleOptions {
  readonly follow?: boolean;
  readonly keep?: string;
  readonly status?: boolean;
}

export function addBackup(program: Command): void {
  const command = program
    .command("backup")
    .summary("save a point-in-time copy of every key")
    .description(
      "Saves every key of the group or cluster at one point in time, with its TTL, while writes " +
        "continue. A file is replaced only once the backup is complete; pipes and devices are " +
        "written to. Use kvnode restore to check or restore it. With --follow, it keeps an " +
        "archive of every change, for kvnode undo and kvnode restore --at.",
    )
    .argument(
      "<file>",
      "a file or s3://bucket/key (.gz and .zst are compressed), an archive, or - for stdout",
    )
    .addOption(staleOption().conflicts(["follow", "status"]))
    .option("--follow", "keep an archive in this directory or s3://bucket/prefix, until stopped")
    .option("--keep <duration>", `with --follow: how far back it reaches (default: ${KEEP})`)
    .addOption(
      new Option("--status", "print an archive's lag; exit with 1 beyond a minute").conflicts(
        "follow",
      ),
    )
    .action(backup);
  addClientOptions(command, [
    kvnode("backup monday.kvbackup"),
    kvnode("backup - | zstd > monday.zst"),
    kvnode("backup rescued.kvbackup --stale --node db2:5000"),
    kvnode("backup --follow archive --keep 3d"),
  ]);
}

async function backup(file: string, options: BackupOptions): Promise<void> {
  if ((options.follow || options.status) && (file === "" || isStandardOutput(file))) {
    throw new UsageError("An archive has many files: name a directory, or s3://bucket/prefix.");
  }
  if (options.follow) return follow(file, options, parseSpan(options.keep ?? KEEP));
  if (options.keep !== undefined) throw new UsageError("Add --follow, or leave out --keep.");
  if (options.status) return printStatus(file, options);
  const client = clientOf(options);
  await client.connect();
  let check!: BackupCheck;
  const download = () => {
    check = new BackupCheck(`The backup of ${client.url}`);
    return downloadBackup(client, check, options);
  };
  if (isS3(file)) {
    await saveObject(file, () => compressedFor(file, download()), { timeoutMs: options.timeout });
  } else await saveAs(file, download());
  const { entries, members } = check.end();
  const stale = check.head?.stale;
  const libraries = check.libraries.size || undefined;
  if (options.json && !isStandardOutput(file))
    printJson({ file, entries, members, libraries, stale });
  else printNote(`Saved ${countsOf(check)}.`);
}
