/** Reads and checks the backup that `kvnode restore` is given: a file, a pipe or an S3 object. */
import { createReadStream, statSync } from "node:fs";
import { linesOf } from "#base/net/lines.ts";
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { formatDuration } from "#base/text/duration.ts";
import { size } from "#base/text/words.ts";
import { isLibraryLine } from "#core/contracts/api/backup.ts";
import { compressionByMagic, nameOfInput, streamOf, unreadable, untilSilent } from "../io/input.ts";
import { Progress } from "../io/output.ts";
import { explainTemporary } from "../io/temporary-files.ts";
import { isS3 } from "../s3/bucket.ts";
import { readObject } from "../s3/single-backup.ts";
import { BackupCheck } from "./backup-format.ts";
import type { SortedBackup } from "./sorted-backup.ts";

const CHUNK_BYTES = 256 * 1024;

interface ReadOptions {
  /** How long a pipe or S3 may stay silent. */
  readonly timeoutMs: number;
  /** Receives the lines. Without it, the backup is only checked, which needs no disk. */
  readonly into?: SortedBackup;
}

/** Throws CommandError unless the backup is complete and undamaged. */
export async function readBackup(file: string, { timeoutMs, into }: ReadOptions) {
  const name = nameOfInput(file);
  const check = new BackupCheck(name);
  const progress = new Progress();
  async function* checked(): AsyncGenerator<Uint8Array> {
    let done = 0;
    for await (const bytes of decompressed(name, bytesOf(file, timeoutMs))) {
      check.add(bytes);
      done += bytes.length;
      progress.showText(`Checked ${size(done)} so far.`);
      yield bytes;
    }
    check.end();
  }
  try {
    if (into === undefined) for await (const _ of checked());
    else await addLines(checked(), into);
  } catch (error) {
    // Lines are parsed before the checksum is known, so a damaged one may fail first.
    const isMalformed = [SyntaxError, TypeError, DOMException].some((it) => error instanceof it);
    throw isMalformed ? check.damaged() : explainTemporary(error);
  } finally {
    progress.clear();
  }
  return check;
}

async function addLines(bytes: AsyncIterable<Uint8Array>, state: SortedBackup): Promise<void> {
  let others = 0;
  for await (const lines of linesOf(bytes)) {
    for (const line of lines) if (!state.add(line, "") && !isLibraryLine(line)) others += 1;
  }
  // To skip a line besides the first and the last might lose a key.
  if (others > 2) throw new SyntaxError("a line of an unknown kind");
}

async function* bytesOf(file: string, timeoutMs: number): AsyncGenerator<Uint8Array> {
  if (file === "-" && process.stdin.isTTY) {
    throw new UsageError(
      "The standard input is a terminal: pipe a backup into it, or name a file.",
    );
  }
  const name = nameOfInput(file);
  const silence = () =>
    new UsageError(
      `${name} was silent for ${formatDuration(timeoutMs)}: check the command that writes to it, ` +
        "or raise --timeout.",
    );
  try {
    if (isS3(file)) yield* readObject(file, { timeoutMs });
    else if (isOnDisk(file)) yield* createReadStream(file, { highWaterMark: CHUNK_BYTES });
    else yield* untilSilent(streamOf(file), timeoutMs, silence);
  } catch (error) {
    throw error instanceof CommandError ? error : unreadable(name, error);
  }
}

/** A directory counts too, so that reading it fails with a clear error. */
function isOnDisk(file: string): boolean {
  if (file === "-") return false;
  const stats = statSync(file);
  return stats.isFile() || stats.isDirectory();
}

const MAGIC_BYTES = 4;

/** The first bytes identify the compression, as a pipe has no name. Plain input passes through. */
async function* decompressed(
  name: string,
  input: AsyncGenerator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  try {
    let start = Buffer.alloc(0);
    while (start.length < MAGIC_BYTES) {
      const { done, value } = await input.next();
      if (done) break;
      start = Buffer.concat([start, value]);
    }
    const format = start.length < MAGIC_BYTES ? undefined : compressionByMagic(start);
    if (format === undefined) {
      yield start;
      yield* input;
      return;
    }
    const compressed = new ReadableStream({
      start: (controller) => controller.enqueue(start),
      async pull(controller) {
        const { done, value } = await input.next();
        if (done) controller.close();
        else controller.enqueue(value);
      },
    });
    yield* compressed.pipeThrough(new DecompressionStream(format));
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new UsageError(`${name} is truncated or damaged: use a complete copy or another backup.`);
  } finally {
    void input.return(undefined);
  }
}
