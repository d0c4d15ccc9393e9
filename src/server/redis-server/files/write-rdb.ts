/** Writes a moment as RDB files, in steps between which clients are served. */
import type { FileHandle } from "node:fs/promises";
import { writeBack } from "#base/files/drive.ts";
import { moreProcessMemory } from "#base/text/terms.ts";
import type { RdbWriterOptions } from "../../redis-files/rdb/write.ts";
import type { SavedMoment } from "../../redis-files/saved-moment.ts";
import type { ExtensionParts } from "../../serving/extension.ts";
import { encodeRdb, KEPT_SHARE } from "../../serving/rdb/encode-rdb.ts";
import type { Values } from "../config/read.ts";
import { disk } from "./disk.ts";
import { SaveError } from "./errors.ts";
import { noRoomFor, type RoomParts, roomToSave, SMALL_BYTES } from "./room.ts";

const WRITE_BYTES = 1024 * 1024;
/**
 * The file is flushed after this many bytes. One large sync at the end could delay the syncs of
 * clients' writes.
 */
const SYNC_BYTES = 4 * 1024 * 1024;

export interface WritingParts extends RoomParts, Pick<ExtensionParts, "garbage"> {
  /** The directives in effect, which CONFIG SET changes in place. */
  readonly values: Pick<Values, "rdbcompression">;
  readonly signal: AbortSignal;
  /**
   * Whether the node is starting or stopping. A supervisor waits for that, so the save never
   * pauses.
   */
  readonly isUrgent: boolean;
}

/** Writes the moment to each path, and resolves to the size of one file. The caller must sync. */
export async function writeRdb(
  moment: SavedMoment,
  paths: readonly string[],
  options: WritingParts & Pick<RdbWriterOptions, "dialect" | "loadedVersion" | "auxiliary">,
): Promise<number> {
  const { node, garbage, signal, isUrgent, dialect, loadedVersion, auxiliary } = options;
  const compresses = options.values.rdbcompression ?? true;
  await using stack = new AsyncDisposableStack();
  const files: FileHandle[] = [];
  for (const path of paths) files.push(stack.use(await disk.create(path)));
  const chunks: Buffer[] = [];
  let encoded = 0;
  let written = 0;
  let synced = 0;
  let fits = true;
  const write = (chunk: Buffer) => {
    chunks.push(chunk);
    encoded += chunk.length;
  };
  async function flush(): Promise<void> {
    const addedBytes = files.length * (encoded - written);
    if (fits && encoded > SMALL_BYTES && addedBytes > roomToSave(options)) {
      // The disk is too full. Only measure the rest, so that the error can say how much is needed.
      fits = false;
      for (const path of paths) await disk.truncate(path, 0);
    }
    const due = chunks.splice(0);
    if (fits) await writeAll(files, due, written);
    written = encoded;
    if (isUrgent || written < synced + SYNC_BYTES) return;
    for (const file of files) await writeBack(file);
    synced = written;
  }
  function afterStep(): Promise<void> | undefined {
    const keptShare = moment.keptBytes / node.memory.processLimitBytes;
    if (keptShare > KEPT_SHARE.most) throw tooManyChanges();
    return encoded >= written + WRITE_BYTES ? flush() : undefined;
  }
  const encoding = { node, garbage, signal, isUrgent, dialect, loadedVersion, auxiliary };
  const { header } = await encodeRdb(moment, { ...encoding, compresses, write, afterStep });
  await flush();
  if (!fits) throw noRoomFor("A save", files.length * written, options);
  if (header !== undefined) await writeAll(files, [header], 0);
  return written;
}

function tooManyChanges(): SaveError {
  return new SaveError(
    "So much data changed during the save that its earlier values do not fit in memory; " +
      `save again, or ${moreProcessMemory()}.`,
  );
}

async function writeAll(files: readonly FileHandle[], chunks: Buffer[], position: number) {
  const bytes = Buffer.concat(chunks);
  for (const file of files) {
    // On a nearly full disk, a write may be partial, and only the next one reports the error.
    for (let at = 0; at < bytes.length;) {
      at += (await file.write(bytes, at, bytes.length - at, position + at)).bytesWritten;
    }
  }
}
