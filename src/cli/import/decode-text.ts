/** Decodes a file by its byte-order mark, as UTF-8, or with --encoding. It never guesses. */
import { isAscii, isUtf8 } from "node:buffer";
import iconv from "iconv-lite";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { wrongFile } from "../transfer/entry-rows.ts";

const LINE_FEED = 0x0a;
const REPLACEMENT = "\ufffd";
/** Enough to recognize UTF-16, in which at least every fourth byte of such a file is zero. */
const SAMPLE_BYTES = 1_024;

/** The text without its byte-order mark. Throws CommandError for bytes that do not decode. */
export function decodeText(file: string, bytes: Uint8Array, encoding?: string): string {
  const text =
    encoding === undefined ? decodeUnicode(file, bytes) : decodeAs(file, bytes, encoding);
  // An interrupted download or a crash leaves a file of the full size that ends with zeros.
  if (text.endsWith("\0")) {
    throw wrongFile(file, "it ends with zero bytes, so it is incomplete or not a text file.");
  }
  return text;
}

function decodeUnicode(file: string, bytes: Uint8Array): string {
  if (/^(fffe0000|0000feff)$/.test(Buffer.from(bytes.subarray(0, 4)).toString("hex"))) {
    return decodeAs(file, bytes, "utf-32");
  }
  const encoding = markedEncoding(bytes) ?? unmarkedUtf16(bytes) ?? "utf-8";
  if (encoding === "utf-8" && !isUtf8(bytes)) {
    if (bytes.subarray(0, SAMPLE_BYTES).includes(0)) {
      throw wrongFile(file, "this is a binary file; kvnode imports CSV, TSV and JSON.");
    }
    throw wrongFile(
      file,
      "the text is not valid UTF-8; save the file as UTF-8, or name its encoding, such as " +
        "--encoding windows-1252.",
      firstInvalidLine(bytes),
    );
  }
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw wrongFile(
      file,
      encoding === "utf-8"
        ? "it is too large to import at once; split it into several files."
        : `it starts as ${encoding} but is truncated or damaged; save the file again.`,
    );
  }
}

function decodeAs(file: string, bytes: Uint8Array, encoding: string): string {
  if (!iconv.encodingExists(encoding)) {
    throw new CommandError(
      `The encoding ${JSON.stringify(encoding)} is unknown; common ones are windows-1252, cp850, ` +
        "macintosh, shift_jis, gb18030 and utf-16le.",
      EXIT.usage,
    );
  }
  const text = iconv.decode(Buffer.from(bytes), encoding);
  // A single-byte encoding would turn each "ü" into "Ã¼"; its own text is hardly ever valid UTF-8.
  if (text.length === bytes.length && !isAscii(bytes) && isUtf8(bytes)) {
    throw wrongFile(file, `the text is UTF-8, not ${encoding}; leave out --encoding.`);
  }
  const at = text.indexOf(REPLACEMENT);
  if (at === -1) return text;
  const line = text.slice(0, at).split("\n").length;
  throw wrongFile(file, `the text is not valid ${encoding}; check --encoding.`, line);
}

function markedEncoding([first, second]: Uint8Array): "utf-16le" | "utf-16be" | undefined {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : undefined;
}

/** In UTF-16 each ASCII character has a zero byte, always on the same side. */
function unmarkedUtf16(bytes: Uint8Array): "utf-16le" | "utf-16be" | undefined {
  const zeros = [0, 0];
  for (const [at, byte] of bytes.subarray(0, SAMPLE_BYTES).entries()) {
    if (byte === 0) zeros[at % 2] = (zeros[at % 2] ?? 0) + 1;
  }
  const [before = 0, behind = 0] = zeros;
  const least = Math.min(SAMPLE_BYTES, bytes.length) / 4;
  if (Math.max(before, behind) < least || Math.min(before, behind) > 0) return undefined;
  return behind > 0 ? "utf-16le" : "utf-16be";
}

function firstInvalidLine(bytes: Uint8Array): number {
  for (let [line, at] = [1, 0]; ; line++) {
    const feed = bytes.indexOf(LINE_FEED, at);
    if (feed === -1 || !isUtf8(bytes.subarray(at, feed))) return line;
    at = feed + 1;
  }
}
