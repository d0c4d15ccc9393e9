import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { ByteReader, ByteWriter, type Codec, FrameError } from "#base/encoding/codec.ts";
import { toFingerprintForm } from "#core/contracts/requests/fingerprint-form.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Transaction, TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { OPERATION_NAMES } from "#core/engine/operations/table.ts";
import { ANSWER, TRANSACTION } from "#core/engine/wire.ts";
import { cases } from "../../../support/runner/tier.ts";
import { ManualLeader } from "./manual-leader.ts";

const key = "clé";
const version = { epoch: 1.5, sequence: 7 };

const TRANSACTION_EXAMPLE: Transaction = {
  conditions: [
    { key, version: "1.2", exists: true, value: '{"a":"é"}' },
    { key, versionIn: ["1.2"], versionNotIn: [], unchangedSince: 4 },
  ],
  operations: [
    { do: "put", key, value: "\xff\0", type: "string", ttlMs: 1.5, keepsTtl: false },
    { do: "put", key, value: '"é"', ttlMs: null, keepsTtl: true },
    { do: "append", key, value: "", type: "bytes", bytesMax: 100 },
    { do: "get", key },
    { do: "test", key, is: "sooner", ttlMs: 5, guards: 1 },
    { do: "compare", key, value: "\xff", type: "string", equal: false, guards: 2 },
    { do: "renew", key, ttlMs: null },
    { do: "test", key, is: "later", ttlMs: { unixMs: 4e12 }, guards: 1 },
    { do: "renew", key, ttlMs: { unixMs: 4e12 } },
    { do: "delete", key },
    { do: "add", key, by: -3 },
    { do: "increment", key, by: "-9223372036854775808" },
    { do: "addDecimal", key, by: "0.1" },
    { do: "watch", key },
    { do: "inspect", key, fact: "range", start: 1, end: -2 },
    {
      do: "load",
      key,
      type: "hash",
      members: [{ name: "\xff", value: "1" }],
      replaces: true,
      history: { lastId: "a5a0", entriesAdded: 7, maxDeletedId: "a3a0" },
      ttlMs: 5,
    },
    {
      do: "load",
      key,
      type: "hash",
      members: [{ unixMs: 4e12 }, 5, undefined].map((ttlMs) => ({ name: "f", value: "", ttlMs })),
      replaces: false,
      ttlMs: { unixMs: 4e12 },
    },
    {
      do: "browse",
      key,
      position: "",
      skip: Number.MAX_SAFE_INTEGER,
      limit: 1,
      reverse: true,
      contains: "\xff",
      part: "pending",
      group: "g",
    },
    { do: "members", key, position: "\xff\0", skip: 2, limit: 100 },
    {
      do: "call",
      key,
      keys: [key],
      args: ["1", "\xff"],
      writes: true,
      protocol: 3,
      database: 15,
      grant: { name: "app", role: "write", prefix: "é" },
      script: { sha: "ab", source: "return '\xff'", sendsSource: true },
    },
  ],
  once: { idempotencyKey: "id", alias: '"id"', fingerprint: "f" },
  unversioned: true,
  valuesOnly: true,
  bytesMax: 1_000,
  partition: 0,
  shared: true,
};

const ANSWER_EXAMPLE: TransactionAnswer = {
  version,
  results: [
    { key, value: "\xff", type: "bytes", version, ttlMs: 0.5 },
    { key, value: undefined, version: null, existed: false, tombstone: version },
    { key, value: undefined, version: null, failed: "too large" },
    { key, value: undefined, version, written: version, messages: ["channel", "\xff"] },
  ],
  acks: 2,
  required: 1,
  span: { from: 3, to: version },
};

function encode<T>(codec: Codec<T>, value: T): Uint8Array {
  const writer = new ByteWriter();
  codec.write(writer, value);
  return writer.take();
}

test("every operation and every field of a transaction and its answer cross the link", () => {
  const names = new Set(TRANSACTION_EXAMPLE.operations.map((operation) => operation.do));
  expect(names).toEqual(new Set(OPERATION_NAMES));
  const transaction = TRANSACTION.read(new ByteReader(encode(TRANSACTION, TRANSACTION_EXAMPLE)));
  expect(transaction).toEqual(TRANSACTION_EXAMPLE);
  expect(ANSWER.read(new ByteReader(encode(ANSWER, ANSWER_EXAMPLE)))).toEqual(ANSWER_EXAMPLE);
});

test("a stream's history keeps its stored spelling in a fingerprint", () => {
  const load = TRANSACTION_EXAMPLE.operations.find((it) => it.do === "load") as Operation;
  expect(JSON.stringify(toFingerprintForm(load))).toEndWith(
    'true,"lastId":"a5a0,7,a3a0","ttlMs":5}',
  );
});

test("a damaged transaction is either rejected as a frame, or runs without a fault", async () => {
  const intact = encode(TRANSACTION, { ...TRANSACTION_EXAMPLE, conditions: [] });
  const damage = fc.array(fc.tuple(fc.nat(intact.length - 1), fc.nat(255)), { maxLength: 3 });
  const property = fc.property(damage, async (changes) => {
    const bytes = Buffer.from(intact);
    for (const [at, byte] of changes) bytes[at] = byte;
    const leader = new ManualLeader();
    const run = () => leader.finish(leader.engine.execute(TRANSACTION.read(new ByteReader(bytes))));
    const error = await Promise.try(run).then(
      () => undefined,
      (thrown: Error) => thrown,
    );
    expect([undefined, "KvError", FrameError.name]).toContain(error?.name);
  });
  await fc.assert(property, { numRuns: cases(2_000) });
});
