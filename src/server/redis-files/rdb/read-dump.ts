/** Reads the payload of RESTORE or FUNCTION RESTORE: values, the RDB version, and a checksum. */
import { type RedisRecord, type StringRecord, withoutPauses } from "../records.ts";
import { crc64 } from "./crc64.ts";
import { fileError } from "./cursor.ts";
import { OPCODES, TYPES, VERSIONS } from "./format.ts";
import { RdbInput } from "./input.ts";
import { REDIS_ENCODINGS, VALKEY_ENCODINGS } from "./read-collections.ts";
import { readParts } from "./read-parts.ts";

const FOOTER_BYTES = 10;

type Target = Pick<StringRecord, "db" | "key" | "expiresAtMs">;

/** `payload` is a byte string. Without a target, it must have only libraries. */
export function* readDump(
  payload: string,
  stringBytesMax: number,
  target?: Target,
): Generator<RedisRecord> {
  const bytes = Buffer.from(payload, "latin1");
  const end = bytes.length - FOOTER_BYTES;
  const checksum = end < 0 ? undefined : bytes.readBigUInt64LE(end + 2);
  if (checksum !== 0n && checksum !== crc64(bytes.subarray(0, end + 2))) {
    throw fileError("has a wrong checksum");
  }
  const isValkey = bytes.readUInt16LE(end) >= VERSIONS.fieldTtls.valkey;
  const input = new RdbInput(bytes.subarray(0, end), 0, stringBytesMax);
  if (target === undefined) {
    while (input.left > 0) {
      if (input.byte() !== OPCODES.library) throw input.damaged("a library is expected");
      yield { kind: "library", source: input.string(Infinity) };
    }
    return;
  }
  const code = input.byte();
  const encoding = (isValkey ? VALKEY_ENCODINGS : REDIS_ENCODINGS)[code];
  if (code === TYPES.string) {
    const value = input.string();
    if (input.refusal === undefined) yield { kind: "string", ...target, value };
  } else if (encoding) yield* withoutPauses(readParts(input, encoding, target));
  else input.refuse(`it has the type ${code}, which kvnode lacks`);
  if (input.refusal !== undefined) yield { kind: "unsupported", ...target, ...input.refusal };
}
