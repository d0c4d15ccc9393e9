/**
 * Saves a stream under a name, compressed if the name ends in .gz or .zst. A regular file is
 * replaced atomically; anything else is written to directly.
 */

import * as fs from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { pipeline } from "node:stream";
import { promisify } from "node:util";
import { constants, createGzip, createZstdCompress } from "node:zlib";
import { succeeds } from "#base/attempt.ts";
import { syncIfPossible } from "#base/files/drive.ts";
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { DraftFile, resolveLinks, writeError } from "../io/files.ts";
import { onClosedOutput } from "../io/output.ts";

type Content = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/**
 * Resolves when everything is written and synced. A regular file keeps its old content until then.
 * The content is not read before the target is open. A new file gets `mode`, and a replaced one
 * gives other users no more rights than that.
 */
export async function saveAs(file: string, content: Content, mode = 0o600): Promise<void> {
  if (isStandardOutput(file)) onClosedOutput("fail");
  try {
    const target = openTarget(file, mode);
    try {
      const { fd } = target;
      for await (const bytes of compressedFor(file, content)) {
        await (fd === STDOUT ? writeStdout(bytes) : writeAll(fd, bytes));
      }
      target.commit();
    } finally {
      target.close();
    }
  } catch (error) {
    throw error instanceof CommandError ? error : writeError(file, error);
  }
}

/** Throws if the file can't be written, so that a long command fails before it does its work. */
export function refuseUnwritable(file: string): void {
  try {
    checkTarget(file);
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new UsageError(writeError(file, error).message);
  }
}

/** Compresses the content if the name ends in .gz or .zst. */
export async function* compressedFor(file: string, content: Content): AsyncGenerator<Uint8Array> {
  const compressor = compressorFor(file);
  // The compressor passes any error of the pipeline on to its reader.
  yield* compressor === undefined ? content : pipeline(content, compressor, () => {});
}

function compressorFor(file: string) {
  if (/\.(gz|gzip)$/i.test(file)) return createGzip({ level: 3 });
  if (!/\.(zst|zstd)$/i.test(file)) return undefined;
  // Unlike gzip, zstd has no checksum by default, and a damaged export would import wrong values.
  return createZstdCompress({ params: { [constants.ZSTD_c_checksumFlag]: 1 } });
}

const STDOUT = 1;
const LINKS_MAX = 40;
/** Directories whose entries stand for open descriptors; the group is the process's ID. */
const DESCRIPTORS = /^(?:\/dev\/fd|\/proc\/(\d+)(?:\/task\/\d+)?\/fd)$/;

const writeSome = promisify(fs.write);

/** Waits for a reader if the file is a named pipe. Throws the errors of the file system. */
function openTarget(file: string, mode: number): Pick<DraftFile, "fd" | "commit" | "close"> {
  if (isStandardOutput(file)) {
    restrictIfNew(STDOUT, mode);
    return { fd: STDOUT, commit: () => syncIfPossible(STDOUT), close() {} };
  }
  checkTarget(file);
  if (isReplaced(file)) return new DraftFile(resolveLinks(file), mode, mode | 0o770);
  // A regular file behind a descriptor was opened by the shell, perhaps with >>.
  const { O_WRONLY, O_APPEND } = fs.constants;
  const fd = fs.openSync(file, fs.statSync(file).isFile() ? O_WRONLY | O_APPEND : O_WRONLY);
  restrictIfNew(fd, mode);
  return { fd, commit: () => syncIfPossible(fd), close: () => fs.closeSync(fd) };
}

/** A file that the shell has just created for the output gets no more rights than `mode` has. */
function restrictIfNew(fd: number, mode: number): void {
  const stats = fs.fstatSync(fd);
  if (stats.isFile() && stats.size === 0) succeeds(() => fs.fchmodSync(fd, stats.mode & mode));
}

/**
 * Throws if the file can't be written. It does not open the file, because closing a named pipe
 * again would end its reader.
 */
function checkTarget(file: string): void {
  if (isStandardOutput(file)) return;
  if (file === "") throw new UsageError("The file name is empty.");
  const stats = fs.statSync(file, { throwIfNoEntry: false });
  if (stats?.isDirectory() || file.endsWith("/")) {
    throw Object.assign(new Error("is a directory"), { code: "EISDIR" });
  }
  // Reject ` # `, which looks like a pasted shell comment. A name like `backup #2` is fine.
  if (stats === undefined && /\s#\s/.test(basename(file))) {
    throw new UsageError("The comment would become part of the file name: remove it.");
  }
  if (stats !== undefined) fs.accessSync(file, fs.constants.W_OK);
  if (isReplaced(file)) fs.accessSync(dirname(resolveLinks(file)), fs.constants.W_OK);
}

/** Whether the file is `-`, /dev/stdout or another name for it. */
export function isStandardOutput(file: string): boolean {
  const descriptor = descriptorOf(file);
  return file === "-" || (descriptor?.fd === STDOUT && descriptor.pid === process.pid);
}

function isReplaced(file: string): boolean {
  const stats = fs.statSync(file, { throwIfNoEntry: false });
  return stats === undefined || (stats.isFile() && descriptorOf(file) === undefined);
}

/** The open descriptor that a path such as /dev/fd/63 leads to. */
function descriptorOf(file: string): { pid: number; fd: number } | undefined {
  try {
    for (let [path, links] = [file, 0]; links < LINKS_MAX; links++) {
      const directory = fs.realpathSync(dirname(path));
      const match = DESCRIPTORS.exec(directory);
      if (match) return { pid: Number(match[1] ?? process.pid), fd: Number(basename(path)) };
      path = resolve(directory, fs.readlinkSync(path));
    }
  } catch {
    // It is not a link, or the path is wrong, which opening it will report.
  }
  return undefined;
}

async function writeAll(fd: number, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    done += (await writeSome(fd, bytes, done, bytes.length - done, null)).bytesWritten;
  }
}

/**
 * Writes through `process.stdout`, which copes with a non-blocking descriptor. Its errors are
 * handled in output.ts.
 */
function writeStdout(bytes: Uint8Array): Promise<void> {
  return new Promise((done) => {
    process.stdout.write(bytes, (error) => {
      if (!error) done();
    });
  });
}

/** Joins short texts, so that they take few writes. */
export function* encoded(texts: Iterable<string>, encoding: BufferEncoding): Generator<Uint8Array> {
  let waiting = "";
  for (const text of texts) {
    waiting += text;
    if (waiting.length < 64 * 1024) continue;
    yield Buffer.from(waiting, encoding);
    waiting = "";
  }
  yield Buffer.from(waiting, encoding);
}
