/** Encodes transactions and their answers for forwarding. Decoding validates everything. */

import {
  BYTE_STRING,
  type ByteReader,
  type ByteWriter,
  COUNT,
  type Codec,
  checked,
  EPOCH,
  FLAG,
  FrameError,
  fields,
  listCodec,
  NAME,
  NUMBER,
  oneOf,
  optional,
  TEXT,
} from "#base/encoding/codec.ts";
import { tryParse } from "#base/encoding/json-text.ts";
import { COLLECTION_TYPES } from "#base/keyspace/collection-types.ts";
import type { HoldersQuestion } from "../contracts/requests/holders.ts";
import {
  FAILURES,
  type Operation,
  type OperationResult,
} from "../contracts/requests/operations.ts";
import type {
  Condition,
  Once,
  Span,
  Transaction,
  TransactionAnswer,
} from "../contracts/requests/transaction.ts";
import type { Attempt, Wait } from "../contracts/requests/wait.ts";
import type { Version } from "../entries/formats/version.ts";
import { KEY, VALUE } from "./operations/handler.ts";
import { CALL_HANDLERS, KEYS } from "./operations/redis-calls.ts";
import { handlerOf, OPERATION_NAMES } from "./operations/table.ts";
import { absent, type DraftResult } from "./results.ts";

const OPERATION_NAME = oneOf(OPERATION_NAMES);

const OPERATIONS = listCodec<Operation>(
  {
    write(to, operation) {
      OPERATION_NAME.write(to, operation.do);
      handlerOf(operation.do).codec.write(to, operation);
    },
    read: (from) => handlerOf(OPERATION_NAME.read(from)).codec.read(from),
  },
  6,
);

const JSON_TEXT = checked(TEXT, (text) => tryParse(text) !== undefined, "a value is not JSON");

const VERSION_TEXTS = optional(listCodec(TEXT, 4));

const CONDITIONS = listCodec(
  fields<Condition>({
    key: KEY,
    version: optional(TEXT),
    versionIn: VERSION_TEXTS,
    versionNotIn: VERSION_TEXTS,
    exists: optional(FLAG),
    value: optional(JSON_TEXT),
    unchangedSince: optional(COUNT),
  }),
  11,
);

const ONCE = optional(
  fields<Once>({ idempotencyKey: NAME, alias: optional(NAME), fingerprint: NAME }),
);
const OPTIONAL_COUNT = optional(COUNT);

/** The bits of a transaction's flags. */
const IS = { unversioned: 1, attempt: 2, partition: 4, shared: 8, client: 16 } as const;
const DOUBT = optional(NUMBER);

export const TRANSACTION: Codec<Transaction> = {
  write(to, transaction) {
    const { unversioned, attempt, partition, client } = transaction;
    CONDITIONS.write(to, transaction.conditions);
    OPERATIONS.write(to, transaction.operations);
    ONCE.write(to, transaction.once);
    to.byte(
      (unversioned ? IS.unversioned : 0) |
        (transaction.shared ? IS.shared : 0) |
        (attempt ? IS.attempt : 0) |
        (client === undefined ? 0 : IS.client) |
        (partition === undefined ? 0 : IS.partition),
    );
    to.flag(transaction.valuesOnly === true);
    OPTIONAL_COUNT.write(to, transaction.bytesMax);
    // This flag is unused, but the last release still expects it.
    to.flag(false);
    if (partition !== undefined) to.count(partition);
    if (client !== undefined) to.count(client);
    if (attempt === undefined) return;
    to.text(attempt.retryId);
    to.count(attempt.serial);
    DOUBT.write(to, attempt.doubtMs);
  },
  read(from) {
    const conditions = CONDITIONS.read(from);
    const operations = OPERATIONS.read(from);
    const once = ONCE.read(from);
    const is = from.byte();
    if (is >= 2 * IS.client) throw new FrameError("a flag is unknown");
    const valuesOnly = from.flag() || undefined;
    const bytesMax = OPTIONAL_COUNT.read(from);
    if (from.flag()) throw new FrameError("an unused flag is set");
    return {
      conditions,
      operations,
      once,
      unversioned: (is & IS.unversioned) !== 0,
      shared: (is & IS.shared) !== 0 || undefined,
      valuesOnly,
      bytesMax,
      partition: is & IS.partition ? from.count() : undefined,
      client: is & IS.client ? from.count() : undefined,
      attempt:
        is & IS.attempt
          ? { retryId: from.name(), serial: from.count(), doubtMs: DOUBT.read(from) }
          : undefined,
    };
  },
};

export const VERSION: Codec<Version> = {
  write(to, { epoch, sequence }) {
    EPOCH.write(to, epoch);
    COUNT.write(to, sequence);
  },
  read: (from) => ({ epoch: from.epoch(), sequence: from.count() }),
};

export const OPTIONAL_VERSION = optional(VERSION);
const MESSAGES = listCodec(BYTE_STRING, 4);
const FAILURE = oneOf(FAILURES);

/** The bits that say which fields a result has. */
const HAS = {
  value: 1,
  version: 2,
  ttlMs: 4,
  existed: 8,
  tombstone: 16,
  failed: 32,
  written: 64,
  messages: 128,
} as const;

/**
 * Writes a result without its key. Retry records hold the same bytes, so this is a
 * stored format.
 */
export function writeResult(
  to: ByteWriter,
  result: OperationResult,
  version = result.version,
): void {
  const { value, type, ttlMs, existed, tombstone, failed, written, messages } = result;
  to.byte(
    (value === undefined ? 0 : HAS.value) |
      (version === null ? 0 : HAS.version) |
      (ttlMs === undefined ? 0 : HAS.ttlMs) |
      (existed === undefined ? 0 : HAS.existed) |
      (tombstone === undefined ? 0 : HAS.tombstone) |
      (failed === undefined ? 0 : HAS.failed) |
      (written === undefined ? 0 : HAS.written) |
      (messages === undefined ? 0 : HAS.messages),
  );
  if (value !== undefined) VALUE.write(to, { value, type });
  if (version !== null) VERSION.write(to, version);
  if (ttlMs !== undefined) NUMBER.write(to, ttlMs);
  if (existed !== undefined) to.flag(existed);
  if (tombstone !== undefined) VERSION.write(to, tombstone);
  if (failed !== undefined) FAILURE.write(to, failed);
  if (written !== undefined) VERSION.write(to, written);
  if (messages !== undefined) MESSAGES.write(to, messages);
}

export function readResult(from: ByteReader, key: string): DraftResult {
  const result = absent(key);
  const has = from.byte();
  if (has & HAS.value) ({ value: result.value, type: result.type } = VALUE.read(from));
  if (has & HAS.version) result.version = VERSION.read(from);
  if (has & HAS.ttlMs) result.ttlMs = from.number();
  if (has & HAS.existed) result.existed = from.flag();
  if (has & HAS.tombstone) result.tombstone = VERSION.read(from);
  if (has & HAS.failed) result.failed = FAILURE.read(from);
  if (has & HAS.written) result.written = VERSION.read(from);
  if (has & HAS.messages) result.messages = MESSAGES.read(from);
  return result;
}

const RESULTS = listCodec<OperationResult>(
  {
    write(to, result) {
      to.key(result.key);
      writeResult(to, result);
    },
    read: (from) => readResult(from, from.key()),
  },
  5,
);

const SPAN = optional(fields<Span>({ from: COUNT, to: VERSION }));

/** `node` is not encoded, because the caller knows whom it asked. */
export const ANSWER: Codec<TransactionAnswer> = {
  write(to, { version, results, acks, required, span }) {
    OPTIONAL_VERSION.write(to, version ?? undefined);
    RESULTS.write(to, results);
    to.byte(acks);
    to.byte(required);
    SPAN.write(to, span);
  },
  read: (from) => ({
    version: OPTIONAL_VERSION.read(from) ?? null,
    results: RESULTS.read(from),
    acks: from.byte(),
    required: from.byte(),
    span: SPAN.read(from),
    node: undefined,
  }),
};

const ATTEMPT = optional(
  fields<Attempt>({ retryId: NAME, serial: COUNT, resumes: FLAG, doubtMs: DOUBT }),
);
const COLLECTION_TYPE = oneOf(COLLECTION_TYPES);
const TIMEOUT = optional(NUMBER);
/** The parameters of a WAIT command. They are encoded only if the list of awaited keys is empty. */
const HOLDERS = fields<HoldersQuestion>({ partition: COUNT, upTo: COUNT, seen: TEXT });

export const WAIT: Codec<Wait> = {
  write(to, { call, awaited, holders, type, timeoutMs, attempt }) {
    CALL_HANDLERS.call.codec.write(to, call);
    KEYS.write(to, awaited);
    if (holders !== undefined) HOLDERS.write(to, holders);
    COLLECTION_TYPE.write(to, type);
    TIMEOUT.write(to, Number.isFinite(timeoutMs) ? timeoutMs : undefined);
    ATTEMPT.write(to, attempt);
  },
  read(from) {
    const call = CALL_HANDLERS.call.codec.read(from);
    const awaited = KEYS.read(from);
    const holders = awaited.length === 0 ? HOLDERS.read(from) : undefined;
    const keys = new Set(call.keys);
    if (call.script || !awaited.every((key) => keys.has(key))) {
      throw new FrameError("a wait is malformed");
    }
    const type = COLLECTION_TYPE.read(from);
    const timeoutMs = TIMEOUT.read(from) ?? Number.POSITIVE_INFINITY;
    return { call, awaited, holders, type, timeoutMs, attempt: ATTEMPT.read(from) };
  },
};
