/** Finds out which of Redis's files are meant, and opens them as one sequence of records. */

import { closeSync, openSync, readdirSync, readSync, statSync } from "node:fs";
import { join } from "node:path";
import { succeeds } from "#base/attempt.ts";
import { VALUE_BYTES_MAX } from "#base/encoding/value-bytes.ts";
import { kvnode } from "#base/text/terms.ts";
import { findAppendOnly } from "#server/redis-aof/find.ts";
import { readRdb, verifyRdb } from "#server/redis-files/rdb/read.ts";
import { RedisFileError, type RedisRecord } from "#server/redis-files/records.ts";
import { count, printNote } from "../../io/output.ts";
import { temporaryDirectory } from "../../io/temporary-files.ts";
import { extensionOf } from "../../transfer/formats.ts";

const LIMITS = { stringBytesMax: VALUE_BYTES_MAX };

/**
 * `input` is a path or a descriptor. The result reads the same records each time it is called.
 * Throws RedisFileError, and the errors of the file system.
 */
export async function openRecords(
  input: string | number,
  cleanup: DisposableStack,
): Promise<() => Iterable<RedisRecord>> {
  const path = typeof input === "number" ? `/dev/fd/${input}` : chooseIn(input);
  if (!/^(aof|manifest)$/.test(extensionOf(path))) {
    const fd = typeof input === "number" ? input : cleanup.adopt(openSync(path, "r"), closeSync);
    if (!hasCommands(fd)) return () => readRdb(fd, LIMITS);
  }
  // Loaded on demand: replaying an append-only file needs much of the server's code.
  const { readAppendOnly } = await import("#server/redis-aof/read.ts");
  const options = { ...LIMITS, temporaryDirectory: temporaryDirectory(), loadsTruncated: true };
  const state = cleanup.use(await readAppendOnly(findAppendOnly(path), options));
  if (state.droppedBytes > 0) {
    printNote(
      "Warning: the append-only file ends within a command or transaction. As in Redis, its " +
        `last ${count(state.droppedBytes, "byte")} are left out.`,
    );
  }
  if (state.hasMarker) {
    printNote(
      "Warning: kvnode has accepted writes that these append-only files lack. To get those " +
        `writes too, export them from the running node with ${kvnode("export")}.`,
    );
  }
  return () => state.records();
}

/**
 * Whether the file is an append-only file. Redis 6 starts one with an RDB preamble, whose end can
 * only be found by reading through it.
 */
function hasCommands(fd: number): boolean {
  const startsCommand = (position: number) => {
    const byte = Buffer.alloc(1);
    readSync(fd, byte, 0, 1, position);
    return /[*#]/.test(byte.toString("latin1"));
  };
  return startsCommand(0) || startsCommand(verifyRdb(fd, { ...LIMITS, isPreamble: true }).end);
}

/**
 * Chooses the file to import from a directory. Append-only files take precedence, because Redis
 * ignores an RDB file that is next to them.
 */
function chooseIn(path: string): string {
  if (!statSync(path).isDirectory()) return path;
  // Redis writes each file under a temporary name first.
  const within = (directory: string) =>
    readdirSync(directory).flatMap((it) => (it.startsWith("temp-") ? [] : join(directory, it)));
  const own = within(path);
  const below = own.flatMap((each) => (succeeds(() => readdirSync(each)) ? within(each) : []));
  const ending = (paths: string[], end: string) => paths.filter((each) => each.endsWith(end));
  const kinds = [
    ending(own, ".manifest"),
    ending(below, ".manifest"),
    ending(own, ".aof"),
    ending(own, ".rdb"),
  ];
  // The base and incr files of a directory without its manifest each hold only part of the data.
  const isWhole = (each: string) => !/\.\d+\.(base|incr)\.\w+$/.test(each);
  const [chosen, ...others] =
    kinds.map((it) => it.filter(isWhole)).find((it) => it.length > 0) ?? [];
  if (chosen === undefined) {
    throw new RedisFileError("is a directory without a manifest or an RDB file", "name a file");
  }
  if (others.length > 0) {
    throw new RedisFileError(`has both ${chosen} and ${others[0]}`, "name the one to import");
  }
  printNote(`Reading ${chosen}.`);
  return chosen;
}
