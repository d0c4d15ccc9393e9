/** Opens and decompresses the input of an import. Redis's files are recognized by their start. */
import { fstatSync, openSync, statSync } from "node:fs";
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { nameOfInput, streamOf, unreadable } from "../io/input.ts";
import { extensionOf } from "../transfer/formats.ts";
import { ByteFile } from "./byte-file.ts";
import { WrongFile } from "./input-file.ts";
import { type Content, unpack } from "./unpack.ts";

export interface TextInput extends Content {
  /** As the user gave it. */
  readonly path: string;
  /** Whether the file has been written to since it was opened. */
  hasChanged(): boolean;
}

/** For Redis's files, a path or the file descriptor of the content. */
export type Input = { readonly redis: string | number } | TextInput;

const RDB_START = /^(REDIS\d{4}|VALKEY\d{3})/;
const COMMANDS_START = /^(\*\d+\r\n\$|#TS:\d+\r\n)/;
const START_BYTES = 32;

/** Opens a file, a directory, or standard input for `-`. `format` is the value of --format. */
export async function openInput(
  path: string,
  format: string | undefined,
  cleanup: DisposableStack,
): Promise<Input> {
  try {
    const stats = path === "-" ? undefined : statSync(path);
    if (stats?.isDirectory()) return { redis: path };
    const fd = stats?.isFile() ? openSync(path, "r") : undefined;
    const stamp = () => (fd === undefined ? undefined : stampOf(fd));
    const opened = stamp();
    const bytes = cleanup.use(
      fd === undefined ? await ByteFile.from(streamOf(path)) : new ByteFile(fd),
    );
    if (fd !== undefined && isRedis(bytes)) return { redis: path };
    const content = await unpack({ name: path, bytes }, cleanup);
    // The extension or --format can also mark a Redis file. Otherwise a truncated RDB file could be
    // read as an empty CSV.
    const isNamed = /^(rdb|aof|manifest)$/.test(format ?? extensionOf(path));
    if (!isNamed && !isRedis(content.bytes)) {
      return { ...content, path, hasChanged: () => stamp() !== opened };
    }
    return { redis: extensionOf(path) === "manifest" ? path : content.bytes.descriptor() };
  } catch (error) {
    if (error instanceof WrongFile) throw new UsageError(`${nameOfInput(path)}: ${error.message}`);
    throw error instanceof CommandError ? error : unreadable(path, error);
  }
}

function stampOf(fd: number): string {
  const { size, mtimeNs } = fstatSync(fd, { bigint: true });
  return `${size} ${mtimeNs}`;
}

function isRedis(bytes: ByteFile): boolean {
  const start = bytes.bytes(0, START_BYTES).toString("latin1");
  return RDB_START.test(start) || COMMANDS_START.test(start);
}
