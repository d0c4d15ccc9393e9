/** Turns a file into UTF-8. Its encoding is that of its byte-order mark, --encoding, or UTF-8. */
import { isUtf8 } from "node:buffer";
import iconv from "iconv-lite";
import { succeeds } from "#base/attempt.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { ByteFile } from "./byte-file.ts";
import { WrongFile } from "./input-file.ts";

/** In hex. That of UTF-32LE starts with that of UTF-16LE, so it comes first. */
const BYTE_ORDER_MARKS = [
  ["efbbbf", "utf-8"],
  ["fffe0000", "utf-32le"],
  ["0000feff", "utf-32be"],
  ["fffe", "utf-16le"],
  ["feff", "utf-16be"],
] as const;

/** How much of a refused file is searched for zero bytes, to choose the advice. */
const HEAD_BYTES = 1_024;

export interface Decoded {
  /** Invalid input has left bytes in it that are not UTF-8, which `checkText` reports. */
  readonly text: ByteFile;
  /** The offset after the byte-order mark. */
  readonly start: number;
  readonly encoding: string;
}

/** UTF-8 is returned without a copy. */
export async function decodeText(bytes: ByteFile, given: string | undefined): Promise<Decoded> {
  const magic = bytes.bytes(0, 4).toString("hex");
  const [mark = "", encoding = given ?? "utf-8"] =
    BYTE_ORDER_MARKS.find(([mark]) => magic.startsWith(mark)) ?? [];
  if (/^utf-?8$/i.test(encoding)) return { text: bytes, start: mark.length / 2, encoding: "utf-8" };
  if (!iconv.encodingExists(encoding)) {
    throw new UsageError(
      `The encoding ${JSON.stringify(encoding)} is unknown; common ones are windows-1252, cp850, ` +
        "macintosh, shift_jis, gb18030 and utf-16le.",
    );
  }
  return { text: await ByteFile.from(transcode(bytes, encoding)), start: 0, encoding };
}

/** Marks an invalid character, and is never part of UTF-8. */
const INVALID = Uint8Array.of(0xff);

/** Ends with INVALID at the first bytes that are not text in this encoding. */
function* transcode(file: ByteFile, encoding: string): Generator<Uint8Array> {
  const strict = iconv.getDecoder(encoding, { fatal: true });
  // The error of the strict decoder has no position, so a second one marks that with U+FFFD.
  const lenient = iconv.getDecoder(encoding);
  for (const bytes of file.chunks()) {
    const text = lenient.write(bytes);
    if (!succeeds(() => strict.write(bytes))) {
      yield Buffer.concat([Buffer.from(text.replace(/\ufffd.*/s, "")), INVALID]);
      return;
    }
    yield Buffer.from(text);
  }
  yield succeeds(() => strict.end()) ? Buffer.from(lenient.end() ?? "") : INVALID;
}

/** Throws WrongFile unless all of the file was valid text. */
export function checkText({ text, encoding }: Decoded): void {
  const head = text.bytes(0, HEAD_BYTES).toString("latin1");
  const invalidAt = findInvalidUtf8(text);
  // UTF-16 can be valid UTF-8, but no table or JSON text has zeros in these places.
  const zeros = invalidAt === undefined ? /^[^\r\n]*\0|\0[\r\n]\0/ : /\0/;
  if (zeros.test(head)) {
    throw new WrongFile(
      "this is a binary file, or UTF-16 without a byte-order mark; if it is text, name its " +
        "encoding with --encoding utf-16le or --encoding utf-16be.",
    );
  }
  if (invalidAt !== undefined) {
    const advice =
      encoding === "utf-8"
        ? "save the file as UTF-8, or name its encoding, such as --encoding windows-1252"
        : "check --encoding, or save the file again if it is truncated or damaged";
    const name = encoding === "utf-8" ? "UTF-8" : encoding;
    throw new WrongFile(`the text is not valid ${name}; ${advice}.`, invalidAt);
  }
  // An interrupted download or a crash leaves a file of the full size that ends with zeros.
  if (text.lastByte() === 0) {
    throw new WrongFile("it ends with zero bytes, so it is incomplete or not a text file.");
  }
}

function findInvalidUtf8(file: ByteFile): number | undefined {
  let at = 0;
  for (const bytes of file.chunks()) {
    if (!isUtf8(bytes)) {
      const replaced = Buffer.from(bytes.toString());
      const index = bytes.findIndex((byte, index) => byte !== replaced[index]);
      // A truncated last character can equal the start of its replacement.
      return at + (index === -1 ? bytes.length - 1 : index);
    }
    at += bytes.length;
  }
  return undefined;
}
