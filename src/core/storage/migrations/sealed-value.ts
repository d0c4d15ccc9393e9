/**
 * The value format of releases 0.1 and 0.2 (node file formats 2 and 3), which store only strings. A
 * value is JSON text, with raw bytes as base64. A value with an expiry time, a client version or
 * raw bytes is *sealed*, which means that it has a header:
 *
 *   U+0001 · the header as JSON · a line feed · the value as JSON
 */
import type { ByteReader } from "#base/encoding/codec.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { fromJson } from "../../entries/formats/value.ts";
import type { Version } from "../../entries/formats/version.ts";
import { readText } from "../formats/log-record.ts";

const SEAL = "\u0001";

interface Header {
  readonly version?: Version | undefined;
  readonly endsMs?: number | undefined;
  readonly raw?: true | undefined;
}

export interface SealedEntry extends Version {
  readonly key: string;
  readonly value: string | undefined;
}

/** Reads an entry of a log record that has sealed values in place of bodies. */
export function readSealedEntry(from: ByteReader): Entry {
  const key = readText(from) ?? "";
  return fromSealed({ key, value: readText(from), epoch: from.number(), sequence: from.number() });
}

/** Converts an entry from the old formats. Throws if its header is malformed. */
export function fromSealed(entry: SealedEntry): Entry {
  const { key, value: text, epoch, sequence } = entry;
  if (!text?.startsWith(SEAL)) return entry;
  const end = text.indexOf("\n");
  const { version, endsMs, raw }: Header = JSON.parse(text.slice(SEAL.length, end));
  const numbers = [
    endsMs ?? 0,
    ...(version === undefined ? [] : [version.epoch, version.sequence]),
  ];
  if (!numbers.every((each) => Number.isFinite(each) && each >= 0 && each < 2 ** 53)) {
    throw new SyntaxError("the header of a sealed value has an invalid number");
  }
  const { value, type } = fromJson({ value: text.slice(end + 1), ...(raw && { raw }) });
  return { key, value, type, expiresAtMs: endsMs, clientVersion: version, epoch, sequence };
}
