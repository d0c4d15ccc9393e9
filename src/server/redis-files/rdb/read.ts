/** Reads an RDB file of Redis or Valkey as records. See ../DESIGN.md. */
import { KEY_BYTES_MAX } from "#base/binary-keys.ts";
import { LAST_DATABASE } from "#base/databases.ts";
import {
  type Dialect,
  RedisFileError,
  type RedisRecord,
  type UnsupportedRecord,
} from "../records.ts";
import { fileError } from "./cursor.ts";
import { HEADER_BYTES, headerOf, OPCODES, TYPES, VERSIONS } from "./format.ts";
import { RdbInput } from "./input.ts";
import { REDIS_ENCODINGS, VALKEY_ENCODINGS } from "./read-collections.ts";
import { readParts } from "./read-parts.ts";
import {
  skipArray,
  skipKeyMetadata,
  skipModuleAux,
  skipModuleValue,
  skipSlotMigration,
} from "./skip-foreign.ts";

export interface RdbOptions {
  /** The offset of the header. */
  readonly start?: number | undefined;
  /** A key with a larger value, member or entry is `unsupported`. By default, Redis's limit. */
  readonly stringBytesMax?: number | undefined;
  /** Other bytes may follow the checksum, as in an append-only file. */
  readonly isPreamble?: boolean | undefined;
}

export interface RdbSummary {
  readonly dialect: Dialect;
  readonly version: number;
  /** The offset after the checksum. */
  readonly end: number;
}

export interface VerifiedRdb extends RdbSummary {
  /** Those that kvnode can hold, even if they have expired. */
  readonly keys: number;
  readonly libraries: number;
  readonly unsupported: number;
  readonly firstUnsupported: UnsupportedRecord | undefined;
}

const STRING_BYTES_MAX = 512 * 1024 * 1024;
/** A library of this size is yielded whatever the limit for values is. */
const LIBRARY_BYTES = 16 * 1024 * 1024;
/** `redis-cli --rdb -` can't remove the random hex digits that end a transfer to a replica. */
const MARK_BYTES = 40;

/**
 * Throws RedisFileError, at the latest for the checksum after the last record. A key is either
 * yielded whole, or as one `unsupported` record.
 */
export function* readRdb(fd: number, options: RdbOptions = {}): Generator<RedisRecord, RdbSummary> {
  const input = new RdbInput(fd, options.start ?? 0, options.stringBytesMax ?? STRING_BYTES_MAX);
  const version = readHeader(input);
  const isValkey = version >= VERSIONS.fieldTtls.valkey;
  const encodings = isValkey ? VALKEY_ENCODINGS : REDIS_ENCODINGS;
  let dialect: Dialect = isValkey ? "valkey" : "redis";
  let db = 0;
  let expiresAtMs: number | undefined;
  for (let code = input.byte(); code !== OPCODES.end; code = input.byte()) {
    if (code < OPCODES.keyMetadata) {
      const key = input.string(KEY_BYTES_MAX, "the key");
      const isNamed = key !== "" || input.refusal === undefined;
      if (db > LAST_DATABASE) input.refusal ??= `kvnode has only databases 0 to ${LAST_DATABASE}`;
      const encoding = encodings[code];
      if (code === TYPES.string) {
        const value = input.string();
        if (input.refusal === undefined) yield { kind: "string", db, key, expiresAtMs, value };
      } else if (encoding) yield* readParts(input, encoding, { db, key, expiresAtMs });
      else if (code === TYPES.module) input.refusal = skipModuleValue(input);
      else if (code === TYPES.array && !isValkey) input.refusal = skipArray(input);
      else throw input.damaged(`a key has the unknown type ${code}`);
      if (input.refusal !== undefined) yield refused(input, db, isNamed ? key : undefined);
      expiresAtMs = undefined;
    } else if (code === OPCODES.expiryMs || code === OPCODES.expirySeconds) {
      const time = code === OPCODES.expiryMs ? input.time() : 1000 * input.unsigned(4);
      expiresAtMs = time === -1 ? undefined : time;
    } else if (code === OPCODES.select) db = input.length();
    else if (code === OPCODES.aux) {
      // Valkey 7 and 8 write Redis's header.
      if (input.string(KEY_BYTES_MAX) === "valkey-ver") dialect = "valkey";
      input.skipString();
    } else if (code === OPCODES.keyMetadata && !isValkey) input.refusal = skipKeyMetadata(input);
    else if (!skipHint(input, code)) yield* readKeyless(input, code, db);
  }
  return { dialect, version, end: readEnd(input, version, options) };
}

/** Reads a whole file, so that damage is found before any of its records is used. */
export function verifyRdb(fd: number, options: RdbOptions = {}): VerifiedRdb {
  const counts = { keys: 0, libraries: 0, unsupported: 0 };
  let firstUnsupported: UnsupportedRecord | undefined;
  const records = readRdb(fd, options);
  for (;;) {
    const { done, value } = records.next();
    if (done) return { ...value, ...counts, firstUnsupported };
    if (value.kind === "unsupported") {
      firstUnsupported ??= value;
      counts.unsupported++;
    } else if (value.kind === "library") counts.libraries++;
    else if (value.kind === "string" || value.isFirst) counts.keys++;
  }
}

function readHeader(input: RdbInput): number {
  const header = input.text(HEADER_BYTES);
  const [, magic, digits] = /^(REDIS|VALKEY)(\d+)$/.exec(header) ?? [];
  const version = Number(digits);
  const newest = VERSIONS.newest[magic === "VALKEY" ? "valkey" : "redis"];
  if (version > newest) {
    throw new RedisFileError(
      `has the format ${header}, and this kvnode reads up to ${headerOf(newest)}; upgrade ` +
        "kvnode, or copy from the running server with kvnode import --from",
    );
  }
  if (version > 0 && header === headerOf(version)) return version;
  throw new RedisFileError("does not start like an RDB file; use one that Redis or Valkey saved");
}

/** Returns false unless the record only helps Redis to size its tables or to evict. */
function skipHint(input: RdbInput, code: number): boolean {
  if (code === OPCODES.slotInfo) input.skipLengths(3);
  else if (code === OPCODES.resize) input.skipLengths(2);
  else if (code === OPCODES.idle) input.length();
  else if (code === OPCODES.frequency) input.byte();
  else return false;
  return true;
}

function* readKeyless(input: RdbInput, code: number, db: number): Generator<RedisRecord> {
  if (code === OPCODES.library) {
    const source = input.string(
      Math.max(input.stringBytesMax, LIBRARY_BYTES),
      "a function library",
    );
    if (input.refusal === undefined) yield { kind: "library", source };
  } else if (code === OPCODES.moduleAux) input.refusal = skipModuleAux(input);
  else if (code === OPCODES.keyMetadata) input.refusal = skipSlotMigration(input);
  else throw input.damaged(`a record has the unknown type ${code}`);
  if (input.refusal !== undefined) yield refused(input, db, undefined);
}

function refused(input: RdbInput, db: number, key: string | undefined): UnsupportedRecord {
  const reason = input.refusal as string;
  input.refusal = undefined;
  return { kind: "unsupported", db, key, reason };
}

function readEnd(input: RdbInput, version: number, { isPreamble }: RdbOptions): number {
  if (version >= VERSIONS.checksum) {
    const { checksum } = input;
    const stored = input.view(8).readBigUInt64LE();
    // With `rdbchecksum no`, it is zero.
    if (stored !== 0n && stored !== checksum) {
      throw fileError(`is damaged: the checksum at byte ${input.offset - 8} does not match`);
    }
  }
  const { offset, left } = input;
  if (isPreamble || left === 0) return offset;
  if (left === MARK_BYTES && /^[\da-f]+$/.test(input.text(left))) return offset;
  throw fileError(`is damaged: its data ends at byte ${offset}, but ${left} more follow`);
}
