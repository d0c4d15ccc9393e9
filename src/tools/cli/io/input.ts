/** Reads files, standard input and streams. */
import { type CommandError, UsageError } from "#base/process/exit-code.ts";

/** Decodes the bytes and removes a trailing line break. `source` names the input in the error. */
export function textOf(bytes: Uint8Array, source: string): string {
  try {
    const text = new TextDecoder(markedEncoding(bytes), { fatal: true }).decode(bytes);
    return text.replace(/\r?\n$/, "");
  } catch {
    throw new UsageError(`${source} is not UTF-8 text: save the file as UTF-8.`);
  }
}

/** Checks the byte-order mark, because PowerShell's `>` writes UTF-16. */
function markedEncoding([first, second]: Uint8Array): "utf-16le" | "utf-16be" | undefined {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : undefined;
}

/** How messages refer to a file, at the start of a sentence. */
export function nameOfInput(file: string): string {
  return file === "-" ? "The standard input" : file;
}

/** Reads a file, or all of standard input for `-`. */
export function readInput(file: string): Promise<Uint8Array> {
  return file === "-" ? Bun.stdin.bytes() : readBytes(file);
}

export function streamOf(file: string): ReadableStream<Uint8Array> {
  // The standard input may be a socket, which can't be opened by name.
  return (["-", "/dev/stdin", "/dev/fd/0"].includes(file) ? Bun.stdin : Bun.file(file)).stream();
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EISDIR: "it is a directory",
  EACCES: "permission denied",
};

export async function readBytes(file: string): Promise<Uint8Array> {
  try {
    return await Bun.file(file).bytes();
  } catch (error) {
    throw unreadable(file, error);
  }
}

export function unreadable(file: string, error: unknown): CommandError {
  const { code, message } = error as NodeJS.ErrnoException;
  return new UsageError(`${file} can't be read: ${REASONS[code ?? ""] ?? message}.`);
}

/**
 * The timeout is counted in ticks, so that the time a process spends suspended (Ctrl-Z) is not
 * mistaken for a silent sender.
 */
const TICKS = 10;

/** Throws `silence()` after waiting `timeoutMs` for data. The caller's time does not count. */
export async function* untilSilent(
  stream: ReadableStream<Uint8Array>,
  timeoutMs: number,
  silence: () => Error,
): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  let timer: NodeJS.Timeout | undefined;
  try {
    for (;;) {
      const { promise, resolve, reject } = Promise.withResolvers<Uint8Array | undefined>();
      let ticks = 0;
      timer = setInterval(() => {
        if (++ticks === TICKS) reject(silence());
      }, timeoutMs / TICKS);
      reader.read().then(({ value }) => resolve(value), reject);
      const value = await promise;
      clearInterval(timer);
      if (value === undefined) return;
      yield value;
    }
  } finally {
    clearInterval(timer);
    reader.cancel().catch(() => {});
  }
}

export function compressionByMagic(start: Buffer): "gzip" | "zstd" | undefined {
  const magic = start.toString("hex", 0, 4);
  if (magic.startsWith("1f8b")) return "gzip";
  // A zstd file may start with a skippable frame, as those of pzstd do.
  return /^(28b52ffd|5.2a4d18)/.test(magic) ? "zstd" : undefined;
}
