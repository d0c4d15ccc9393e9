/** Decompresses a file. The format is recognized by content, because names are often wrong. */
import { crc32 } from "node:zlib";
import { type Entry, fromFdPromise } from "yauzl";
import { CommandError } from "#base/process/exit-code.ts";
import { compressionByMagic } from "../io/input.ts";
import { COMPRESSED_NAME } from "../transfer/formats.ts";
import { ByteFile } from "./byte-file.ts";
import { WrongFile } from "./input-file.ts";
import { WORKBOOK } from "./wrong-files.ts";

export interface Content {
  /** The name without the extensions of compression, which suggests the format. */
  readonly name: string;
  readonly bytes: ByteFile;
}

/**
 * The most layers of compression to remove. A download may add one to a compressed file, and an
 * archive that contains itself must not loop forever.
 */
const LAYERS_MAX = 3;

type Compression = "gzip" | "zstd" | "zip" | "brotli";

/** Throws WrongFile unless the data is complete and intact. */
export async function unpack(packed: Content, cleanup: DisposableStack): Promise<Content> {
  let content = packed;
  for (let layer = 0; layer < LAYERS_MAX; layer++) {
    const compression = compressionOf(content);
    if (compression === undefined) break;
    content = await decompress(compression, content).catch((error: unknown) => {
      if (error instanceof WrongFile || error instanceof CommandError) throw error;
      throw new WrongFile(
        `the ${compression} data is damaged or truncated; copy or create the file again.`,
      );
    });
    cleanup.use(content.bytes);
  }
  return content;
}

function compressionOf({ name, bytes }: Content): Compression | undefined {
  const magic = bytes.bytes(0, 4);
  const streamed = compressionByMagic(magic);
  if (streamed !== undefined) return streamed;
  if (/^504b(0304|0506|0708)/.test(magic.toString("hex"))) return "zip";
  if (/\.br$/i.test(name)) return "brotli";
  // A file too short for a magic number is judged by its name; it would otherwise pass as an empty
  // export.
  if (magic.length === 4) return undefined;
  if (/\.(gz|gzip)$/i.test(name)) return "gzip";
  if (/\.zstd?$/i.test(name)) return "zstd";
  return /\.zip$/i.test(name) ? "zip" : undefined;
}

async function decompress(compression: Compression, { name, bytes }: Content): Promise<Content> {
  if (compression === "zip") return unzip(bytes);
  const chunks = bytes.chunks();
  const compressed = new ReadableStream({
    pull(controller) {
      const { done, value } = chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
  });
  // Unlike node:zlib, this reports data after the end of the stream.
  const stream = compressed.pipeThrough(new DecompressionStream(compression));
  return { name: name.replace(COMPRESSED_NAME, ""), bytes: await ByteFile.from(stream) };
}

/** Directories, and what macOS adds to an archive. */
const NOT_CONTENT = /\/$|^__MACOSX\/|(^|\/)\.DS_Store$/;
/** The size of the records that follow the central directory, with those of ZIP64. */
const END_RECORDS_BYTES_MAX = 98;

/** Extracts the only file. Throws WrongFile for an unsuitable archive, and others for damage. */
async function unzip(archive: ByteFile): Promise<Content> {
  // With decoded names, yauzl refuses absolute paths, which do no harm here.
  const zip = await fromFdPromise(archive.descriptor(), { decodeStrings: false });
  let member: Entry | undefined;
  let files = 0;
  for await (const entry of zip.eachEntry()) {
    const name = entry.fileNameRaw.toString();
    if (name === "[Content_Types].xml" || name === "mimetype") throw new WrongFile(WORKBOOK);
    if (NOT_CONTENT.test(name)) continue;
    member = entry;
    files += 1;
  }
  // Of concatenated archives, yauzl would read only the first.
  const unread = archive.size - Number(zip.readEntryCursor) - zip.comment.length;
  if (unread > END_RECORDS_BYTES_MAX) throw new Error("data after the central directory");
  if (member === undefined || files > 1) {
    const what = `this zip archive contains ${files} files`;
    throw new WrongFile(`${what}; extract it and import one file at a time.`);
  }
  if (!member.canDecodeFileData()) {
    const what = member.isEncrypted() ? "is encrypted" : "uses an unsupported compression method";
    throw new WrongFile(`this zip archive ${what}; extract it and import the file inside.`);
  }
  const bytes = await ByteFile.from(await zip.openReadStreamPromise(member));
  // yauzl verifies only the size.
  const checksum = bytes.chunks().reduce((crc, chunk) => crc32(chunk, crc), 0);
  if (checksum !== member.crc32) throw new Error("wrong checksum");
  return { name: member.fileNameRaw.toString(), bytes };
}
