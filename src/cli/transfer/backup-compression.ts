/**
 * Decompresses a backup as it is read. The first bytes identify the format, as a pipe has no name.
 */
import { CommandError, EXIT } from "../../base/exit-code.ts";

const MAGIC_BYTES = 4;

/** Passes uncompressed input through; throws CommandError if it is truncated or damaged. */
export async function* decompressed(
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
    const format = formatOf(start);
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
    throw new CommandError(
      `${name} is truncated or damaged: use a complete copy or another backup.`,
      EXIT.usage,
    );
  } finally {
    void input.return(undefined);
  }
}

function formatOf(start: Buffer): "gzip" | "zstd" | undefined {
  if (start.length < MAGIC_BYTES) return undefined;
  if (start.readUInt16BE() === 0x1f8b) return "gzip";
  const magic = start.readUInt32LE();
  // The second is a skippable frame, with which pzstd starts its output.
  return magic === 0xfd2fb528 || magic >>> 4 === 0x184d2a5 ? "zstd" : undefined;
}
