/** Saves a stream under a name, compressed if the name ends in .gz or .zst. */

import { pipeline } from "node:stream/promises";
import { constants, createGzip, createZstdCompress } from "node:zlib";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { onClosedOutput } from "../output.ts";
import { writeError } from "../write-error.ts";
import { checkTarget, isStandardOutput, openTarget } from "./open-target.ts";

type Content = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/**
 * Resolves when everything is written and synced. A regular file keeps its old content until then.
 * The content is not read before the target is open.
 */
export async function saveAs(file: string, content: Content): Promise<void> {
  if (isStandardOutput(file)) onClosedOutput("fail");
  try {
    const target = openTarget(file);
    try {
      const write = async (pieces: Content) => {
        for await (const bytes of pieces) await target.write(bytes);
      };
      const compressor = compressorFor(file);
      await (compressor === undefined ? write(content) : pipeline(content, compressor, write));
      target.commit();
    } finally {
      target.close();
    }
  } catch (error) {
    throw error instanceof CommandError ? error : writeError(file, error);
  }
}

/** For a command that saves its result only after a long run. */
export function refuseUnwritable(file: string): void {
  try {
    checkTarget(file);
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(writeError(file, error).message, EXIT.usage);
  }
}

function compressorFor(file: string) {
  if (/\.(gz|gzip)$/i.test(file)) return createGzip({ level: 3 });
  if (!/\.(zst|zstd)$/i.test(file)) return undefined;
  // Unlike gzip, zstd has no checksum by default, and a damaged export would import wrong values.
  return createZstdCompress({ params: { [constants.ZSTD_c_checksumFlag]: 1 } });
}
