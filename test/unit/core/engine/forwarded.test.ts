/** What a leader does with the attempts of a forwarded write. */
import { expect, test } from "bun:test";
import { ByteWriter } from "#base/encoding/codec.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { RECORDED_BYTES_MAX, RecordedRefusal } from "#core/contracts/requests/retry-id.ts";
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import { decodeOutcome } from "#core/engine/once/recorded-outcome.ts";
import { REMEMBERED_MS } from "#core/engine/once/retention.ts";
import { retryKeyOf } from "#core/engine/once/retry-record.ts";
import { absent, OWN_VERSION } from "#core/engine/results.ts";
import { writeResult } from "#core/engine/wire.ts";
import { ManualLeader } from "./manual-leader.ts";

const APPEND: Operation = { do: "append", key: "k", value: "x", bytesMax: 1_000 };
const PUT: Operation = { do: "put", key: "k", value: "1" };

function write(more: Partial<Transaction> = {}, retryId = "node:0", serial = 1) {
  const first = (leader: ManualLeader, doubtMs?: number) => {
    const attempt = { retryId, serial, doubtMs };
    const transaction = { conditions: [], operations: [APPEND], unversioned: true, attempt };
    return leader.engine.execute({ ...transaction, ...more });
  };
  return { first, retry: (leader: ManualLeader, doubtMs = 0) => first(leader, doubtMs) };
}

test("the next leader repeats the answer, although the precondition no longer holds", async () => {
  const conditions = [{ key: "k", exists: false }];
  const { first, retry } = write({ conditions, operations: [PUT], unversioned: false });
  const old = new ManualLeader();
  const answer = await old.finish(first(old));
  const next = new ManualLeader(old.replica);
  expect(answer.replayed).toBeUndefined();
  expect(await retry(next)).toEqual({ ...answer, replayed: true });
  expect(next.batches).toEqual([]);
});

test("a record in the form of release 0.4 has its own version as 0.0", () => {
  const to = new ByteWriter();
  // It has results, it wrote, and its one result has no flags.
  for (const byte of [1, 1, 0]) to.byte(byte);
  writeResult(to, absent("k"), { epoch: 0, sequence: 0 });
  expect(decodeOutcome(to.takeByteString(), [PUT]).results[0]?.version).toBe(OWN_VERSION);
});

test("an idempotency record replaces the retry record, and a retry never outlives it", async () => {
  const { first, retry } = write({ once: { idempotencyKey: "a", fingerprint: "" } });
  const leader = new ManualLeader();
  const { version } = await leader.finish(first(leader));
  expect(leader.replica.get(retryKeyOf({ retryId: "node:0" }))).toBeUndefined();
  expect(await retry(leader)).toMatchObject({ version, replayed: true });
  leader.nowMs += REMEMBERED_MS;
  leader.tick();
  leader.commit();
  expect(() => retry(leader, REMEMBERED_MS)).toThrow("it is unknown whether");
});

test("a retry is not answered before its first attempt is committed", async () => {
  const { first, retry } = write({ operations: [PUT] });
  const leader = new ManualLeader();
  const both = Promise.allSettled([first(leader), retry(leader)]);
  leader.timeOut();
  expect((await both).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
});

test("forwarded writes share a hot key's batch, also with their own retries", async () => {
  const leader = new ManualLeader();
  const [one, two] = [write({}, "node:1"), write({}, "node:2")];
  const sent = [write().first, one.first, two.first, one.retry].map((send) => send(leader));
  const answers = await leader.finish(Promise.all(sent));
  expect(answers[3]).toEqual(answers[1]!);
  expect([leader.replica.get("k")?.value, leader.batches.length]).toEqual(["xxx", 2]);
});

test("a retry's refusal is recorded, so that the late first attempt does not apply", async () => {
  const { first, retry } = write({ conditions: [{ key: "k", exists: true }] });
  const leader = new ManualLeader();
  const refused = { code: "condition_failed", constructor: RecordedRefusal, details: { key: "k" } };
  await expect(leader.finish(retry(leader))).rejects.toMatchObject(refused);
  await leader.finish(leader.redis(PUT));
  expect(() => first(leader)).toThrow("A later attempt");
  await expect(retry(leader)).rejects.toMatchObject(refused);
});

test("a full group records that it has refused a retry", async () => {
  const leader = new ManualLeader();
  Object.assign(leader.memory, { tight: true, full: true });
  const refused = { code: "out_of_memory", constructor: RecordedRefusal };
  await expect(leader.finish(write().retry(leader))).rejects.toMatchObject(refused);
  expect(leader.replica.get("k")).toBeUndefined();
});

test("an attempt is refused once its retry ID has been used again", async () => {
  const leader = new ManualLeader();
  await leader.finish(write({}, "node:0", 2).first(leader));
  expect(() => write().first(leader)).toThrow("A later attempt");
  expect(() => write().retry(leader)).toThrow("A later attempt");
});

test("a write whose reply is too large to record is still applied only once", async () => {
  const leader = new ManualLeader();
  const value = `"${"v".repeat(RECORDED_BYTES_MAX)}"`;
  await leader.finish(leader.redis({ do: "put", key: "large", value }));
  const operations: Operation[] = [APPEND, { do: "get", key: "large" }];
  await expect(write({ operations, shared: true }).first(leader)).rejects.toThrow("too large");
  const { first, retry } = write({ operations });
  await leader.finish(first(leader));
  expect(() => retry(leader)).toThrow("The request ran once");
  expect(leader.replica.get("k")?.value).toBe("x");
});
