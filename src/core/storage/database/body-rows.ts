/**
 * Encodes the rows of the table of entries. A row holds an entry's body (see
 * src/core/entries/formats/body.ts). Its checksum covers side, epoch and sequence as three
 * little-endian doubles, the packed key, and the body.
 */
import { crc32 } from "node:zlib";
import { writeKey } from "#base/encoding/packed-keys.ts";
import type { TextBytes } from "#base/encoding/utf8.ts";
import { entryOfBody } from "../../entries/formats/body.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { bodyLengthMaxOf, writeBodyOf } from "../../entries/formats/packed-entry.ts";
import type { Version } from "../../entries/formats/version.ts";
import { DamagedRow } from "../disk/disk-error.ts";

const KEY_START = 24;
/** A reusable buffer for one row. Larger rows get a buffer of their own. */
const SHARED = Buffer.allocUnsafeSlow(256 * 1024) as TextBytes;
/** Views of the start of SHARED, by length. Creating one costs more than a small row's checksum. */
const PREFIXES = new Array<Uint8Array | undefined>(2_048);

/** The columns of a row after its side and its key. */
export interface Row extends Version {
  readonly body: Uint8Array;
  readonly checksum: number;
}

/** The returned body is valid until the next call. */
export function encodeRow(side: number, key: string, entry: Entry): Pick<Row, "body" | "checksum"> {
  const bytes = bufferFor(key, bodyLengthMaxOf(entry));
  const bodyStart = writeHead(bytes, side, key, entry);
  const bodyEnd = writeBodyOf(entry, bytes, bodyStart);
  return { body: view(bytes, bodyStart, bodyEnd), checksum: checksumOf(bytes, bodyEnd) };
}

/** Throws DamagedRow if the row fails its checksum. */
export function decodeRow(side: number, key: string, row: Row): Entry {
  const { body, checksum } = row;
  const bytes = bufferFor(key, body.length);
  const bodyStart = writeHead(bytes, side, key, row);
  const bodyEnd = bodyStart + body.length;
  bytes.set(body, bodyStart);
  if (checksumOf(bytes, bodyEnd) !== checksum) {
    throw new DamagedRow(`the entry for the key ${JSON.stringify(key)}`);
  }
  return entryOfBody({ bytes, bodyStart, bodyEnd }, key, row);
}

/** Returns a buffer for everything that the checksum covers, so that one call computes it. */
function bufferFor(key: string, bodyBytes: number): TextBytes {
  // A UTF-16 unit takes at most three bytes.
  const length = KEY_START + 3 * key.length + bodyBytes;
  return length <= SHARED.length ? SHARED : (Buffer.allocUnsafeSlow(length) as TextBytes);
}

/** Writes what precedes the body, and returns where it ends. */
function writeHead(to: TextBytes, side: number, key: string, version: Version): number {
  to.writeDoubleLE(side, 0);
  to.writeDoubleLE(version.epoch, 8);
  to.writeDoubleLE(version.sequence, 16);
  return KEY_START + writeKey(key, to, KEY_START);
}

function checksumOf(bytes: TextBytes, end: number): number {
  if (bytes !== SHARED || end >= PREFIXES.length) return crc32(view(bytes, 0, end));
  PREFIXES[end] ??= view(bytes, 0, end);
  return crc32(PREFIXES[end]);
}

function view(bytes: TextBytes, start: number, end: number): Uint8Array {
  return new Uint8Array(bytes.buffer, start, end - start);
}
