/**
 * The input of `kvnode restore`, which is read several times: first to check it, and last to write
 * it. What comes from a pipe or from S3 is kept in a temporary file in between.
 */
import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { formatDuration } from "#base/text/duration.ts";
import { writeError } from "../io/files.ts";
import { compressionByMagic, nameOfInput, streamOf, unreadable, untilSilent } from "../io/input.ts";
import { isS3 } from "../s3/bucket.ts";
import { readObject } from "../s3/single-backup.ts";
import { writeAll } from "./save-as.ts";

const CHUNK_BYTES = 256 * 1024;

const readSome = promisify(fs.read);

export class BackupSource {
  /** The name to use at the start of a message. */
  readonly name: string;
  readonly #file: string;
  readonly #timeoutMs: number;
  readonly #twice: boolean;
  /** Stays open, so that both passes see the same file even if a new backup takes its name. */
  #fd: number | undefined;

  /** A pipe may stay silent for `timeoutMs`. `twice` says whether `read` will be called again. */
  constructor(file: string, { timeoutMs, twice }: { timeoutMs: number; twice: boolean }) {
    if (file === "-" && process.stdin.isTTY) {
      throw new UsageError(
        "The standard input is a terminal: pipe a backup into it, or name a file.",
      );
    }
    this.name = nameOfInput(file);
    this.#file = file;
    this.#timeoutMs = timeoutMs;
    this.#twice = twice;
  }

  /** The backup from its start, decompressed; throws CommandError. */
  read(): AsyncIterable<Uint8Array> {
    return decompressed(this.name, this.#readRaw());
  }

  async *#readRaw(): AsyncGenerator<Uint8Array> {
    try {
      if (this.#fd === undefined && this.#file !== "-" && !isS3(this.#file)) {
        const stats = fs.statSync(this.#file);
        // A directory is opened too, so that reading it fails with a clear error.
        if (stats.isFile() || stats.isDirectory()) this.#fd = fs.openSync(this.#file, "r");
      }
      yield* this.#fd === undefined ? this.#readStream() : chunksOf(this.#fd);
    } catch (error) {
      throw error instanceof CommandError ? error : unreadable(this.name, error);
    }
  }

  async *#readStream(): AsyncGenerator<Uint8Array> {
    const timeoutMs = this.#timeoutMs;
    const silence = () =>
      new UsageError(
        `${this.name} was silent for ${formatDuration(timeoutMs)}: check the command that ` +
          "writes to it, or raise --timeout.",
      );
    const pieces = isS3(this.#file)
      ? readObject(this.#file, { timeoutMs })
      : untilSilent(streamOf(this.#file), timeoutMs, silence);
    for await (const bytes of pieces) {
      if (this.#twice) this.#fd = await appendTemporary(this.#fd, bytes);
      yield bytes;
    }
  }
}

/** Appends to a private temporary file, which it creates if `fd` is undefined. Returns its `fd`. */
export async function appendTemporary(fd: number | undefined, bytes: Uint8Array): Promise<number> {
  try {
    const path = join(tmpdir(), `kvnode-input-${randomUUID()}`);
    const opened = fd ?? fs.openSync(path, "wx+", 0o600);
    // Once unlinked, the file disappears with the process, however that ends.
    if (fd === undefined) fs.unlinkSync(path);
    await writeAll(opened, bytes);
    return opened;
  } catch (error) {
    throw writeError(`a temporary file in ${tmpdir()} (TMPDIR)`, error);
  }
}

async function* chunksOf(fd: number): AsyncGenerator<Uint8Array> {
  for (let position = 0; ;) {
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    const { bytesRead } = await readSome(fd, buffer, 0, CHUNK_BYTES, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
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
    // Unlike node:zlib, this reports a truncated zstd frame.
    yield* compressed.pipeThrough(new DecompressionStream(format));
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new UsageError(`${name} is truncated or damaged: use a complete copy or another backup.`);
  } finally {
    void input.return(undefined);
  }
}
