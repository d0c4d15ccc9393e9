/** Reads an RDB file of Redis or Valkey as records. See ../DESIGN.md. */
import { KEY_BYTES_MAX } from "#base/encoding/binary-keys.ts";
import { LAST_DATABASE } from "#base/keyspace/databases.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import {
  KEY_TOO_LARGE,
  type Origin,
  type RecordSteps,
  RedisFileError,
  type RedisRecord,
  type Refusal,
  type UnsupportedRecord,
  withoutPauses,
} from "../records.ts";
import { fileError } from "./cursor.ts";
import { headerOf, isForeign, OPCODES, TYPES, VERSIONS } from "./format.ts";
import { RdbInput } from "./input.ts";
import { encodingsOf } from "./read-collections.ts";
import { readParts } from "./read-parts.ts";
import { readStart } from "./read-start.ts";
import {
  skipArray,
  skipKeyMetadata,
  skipModuleAux,
  skipModuleValue,
  skipSlotMigration,
} from "./skip-foreign.ts";

export interface RdbOptions {
  /**
   * The size limit for values and members; a larger one is `unsupported`. The default is 512 MiB.
   */
  readonly stringBytesMax?: number | undefined;
  /** Whether other bytes may follow the checksum, as in an append-only file. */
  readonly isPreamble?: boolean | undefined;
  readonly onRead?: RdbInput["onRead"];
}

export interface RdbSummary extends Origin {
  readonly version: number;
  /** The offset after the checksum. */
  readonly end: number;
}

const STRING_BYTES_MAX = 512 * 1024 * 1024;
/**
 * The size limit for reading a library or a key's name. It is independent of the limit for values.
 */
const TEXT_BYTES = 16 * 1024 * 1024;
/**
 * The length of the random hex delimiter that ends a replication transfer. `redis-cli --rdb -`
 * leaves it at the end of its output.
 */
const DELIMITER_BYTES = 40;
/** What a block device or a shell's pipeline may add to a file. */
const PADDING = /^[\0\r\n]+$/;
const PADDING_STEP_BYTES = 64 * 1024;

/**
 * Yields the file's records. Each key comes either whole, or as one `unsupported` record. Throws
 * RedisFileError for damage, which the checksum may reveal only after the last record.
 */
export function readRdb(fd: number, options: RdbOptions = {}): Generator<RedisRecord, RdbSummary> {
  return withoutPauses(readRdbInSteps(fd, options));
}

export function* readRdbInSteps(fd: number, options: RdbOptions): RecordSteps<RdbSummary> {
  const input = new RdbInput(fd, 0, options.stringBytesMax ?? STRING_BYTES_MAX);
  input.onRead = options.onRead;
  const { version, origin, code: first } = readStart(input);
  const isValkey = version >= VERSIONS.fieldTtls.valkey;
  const encodings = encodingsOf(version);
  let db = 0;
  let expiresAtMs: number | undefined;
  for (let code = first; code !== OPCODES.end; code = input.byte()) {
    const encoding = encodings[code];
    if (code === TYPES.string || encoding !== undefined || isForeign(code, version)) {
      const key = input.string(TEXT_BYTES, "the key");
      const name = key !== "" || input.refusal === undefined ? key : undefined;
      if (key.length > KEY_BYTES_MAX) input.refusal ??= KEY_TOO_LARGE;
      if (db > LAST_DATABASE) input.refuse(`kvnode has only databases 0 to ${LAST_DATABASE}`);
      if (code === TYPES.string) {
        const value = input.string();
        if (input.refusal === undefined) yield { kind: "string", db, key, expiresAtMs, value };
      } else if (encoding) yield* readParts(input, encoding, { db, key, expiresAtMs });
      else input.refuse(code === TYPES.module ? skipModuleValue(input) : skipArray(input));
      if (input.refusal !== undefined) yield refused(input, { db, key: name, expiresAtMs });
      expiresAtMs = undefined;
    } else if (code === OPCODES.expiryMs || code === OPCODES.expirySeconds) {
      const time = code === OPCODES.expiryMs ? input.time() : 1000 * input.unsigned(4);
      expiresAtMs = time === -1 ? undefined : time;
    } else if (code === OPCODES.select) db = input.length();
    else if (code === OPCODES.keyMetadata && !isValkey) input.refuse(skipKeyMetadata(input));
    else if (!skipHint(input, code)) yield* readKeyless(input, { code, db, version });
  }
  return { ...origin, version, end: readEnd(input, version, options) };
}

/** Reads a whole file, so that damage is found before any of its records is used. */
export function verifyRdb(fd: number, options: RdbOptions): RdbSummary {
  return runAtOnce(readRdb(fd, options));
}

/** Skips a record that is only a hint for Redis, such as a table size. False for other records. */
function skipHint(input: RdbInput, code: number): boolean {
  if (code === OPCODES.slotInfo) input.skipLengths(3);
  else if (code === OPCODES.resize) input.skipLengths(2);
  else if (code === OPCODES.idle) input.length();
  else if (code === OPCODES.frequency) input.byte();
  else if (code === OPCODES.aux) {
    input.skipString();
    input.skipString();
  } else return false;
  return true;
}

function* readKeyless(
  input: RdbInput,
  { code, db, version }: Record<"code" | "db" | "version", number>,
): Generator<RedisRecord> {
  if (code === OPCODES.library) {
    const source = input.string(Math.max(input.stringBytesMax, TEXT_BYTES), "a function library");
    if (input.refusal === undefined) yield { kind: "library", source };
  } else if (code === OPCODES.moduleAux) input.refuse(skipModuleAux(input));
  else if (code === OPCODES.keyMetadata) input.refuse(skipSlotMigration(input));
  else throw unknownRecord(input, code, version);
  if (input.refusal !== undefined) {
    yield refused(input, { db, key: undefined, expiresAtMs: undefined });
  }
}

/** A record does not state its length, so an unknown one can't be skipped. */
function unknownRecord(input: RdbInput, code: number, version: number): RedisFileError {
  const newest = VERSIONS.newest[version >= VERSIONS.fieldTtls.valkey ? "valkey" : "redis"];
  if (version <= newest) return input.damaged(`a record has the unknown type ${code}`);
  return new RedisFileError(
    `has the format ${headerOf(version)} and a record of type ${code}, which this kvnode lacks`,
    "upgrade kvnode, or copy from the running server with kvnode import --from",
  );
}

function refused(
  input: RdbInput,
  place: Pick<UnsupportedRecord, "db" | "key" | "expiresAtMs">,
): UnsupportedRecord {
  const refusal = input.refusal as Refusal;
  input.refusal = undefined;
  return { kind: "unsupported", ...place, ...refusal };
}

function readEnd(input: RdbInput, version: number, { isPreamble }: RdbOptions): number {
  if (version >= VERSIONS.checksum) {
    const { checksum } = input;
    const stored = input.view(8).readBigUInt64LE();
    // With `rdbchecksum no`, Redis stores a checksum of zero.
    if (stored !== 0n && stored !== checksum) {
      throw fileError(`is damaged: the checksum at byte ${input.offset - 8} does not match`);
    }
  }
  const { offset, left } = input;
  if (isPreamble || left === 0) return offset;
  const start = input.text(Math.min(left, PADDING_STEP_BYTES));
  if (left === DELIMITER_BYTES && /^[\da-f]+$/.test(start)) return offset;
  // Redis ignores whatever follows. Anything but padding may be data, such as appended commands.
  for (
    let part = start;
    PADDING.test(part);
    part = input.text(Math.min(input.left, PADDING_STEP_BYTES))
  ) {
    if (input.left === 0) return offset;
  }
  throw fileError(`is damaged: its data ends at byte ${offset}, but ${left} more follow`);
}
