/** Which forwarded writes are shared, and what each client gets if their transaction fails. */

import { expect, test } from "bun:test";
import { type KvError, refusal } from "#base/errors.ts";
import type { Sent } from "#core/contracts/interfaces/forward-port.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { RecordedRefusal } from "#core/contracts/requests/retry-id.ts";
import { Timing } from "#core/contracts/requests/timing.ts";
import type { Transaction, TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { Router, type RouterParts } from "#core/routing/router.ts";
import { SharedWrites } from "#core/routing/shared-writes.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";

interface Call {
  readonly transaction: Transaction;
  readonly end: (sent: Sent<TransactionAnswer>) => void;
}

const put = (key: string, value = "1"): Operation => ({ do: "put", key, value });
const writeOf = (...operations: Operation[]): Transaction => {
  return { conditions: [], operations, unversioned: true, bytesMax: 1_000 };
};
const keysOf = ({ transaction }: Call) => transaction.operations.map(({ key }) => key).join("+");

/** A follower whose calls to the leader end when the test says so. */
function setUp(ownNode: object = {}) {
  const clock = new VirtualClock();
  const settings = { address: "http://follower", replicationTimeoutMs: 2_000 };
  const hello = { instance: "follower" };
  const node = { settings, hello, groups: new Map(), ...ownNode };
  const topology = {
    route: () => ({ primary: "http://leader" }),
    leaderFields() {},
    outdated() {},
  };
  const parts = { clock, node, topology, forward: { confirm() {} } };
  const calls: Call[] = [];
  const shared = new SharedWrites(new Router(parts as unknown as RouterParts), {
    writes: true,
    repeats: {
      onlyReads: () => false,
      withAttempt: (transaction, attempt) => ({ ...transaction, attempt }),
      sizeOf: () => 0,
    },
    here: () => Promise.reject(new Error("this node does not lead")),
    there: (_port, _to, transaction) => new Promise((end) => calls.push({ transaction, end })),
  });
  /** The keys of each client's results, or the code of its error. */
  const replies: string[] = [];
  /** Advances time, and returns the calls that were made meanwhile. */
  const pass = (ms: number) => {
    clock.advanceNow(ms);
    return calls.splice(0);
  };
  const send = (writes: readonly Transaction[], partitionOf = (_at: number) => 0) => {
    for (const [at, write] of writes.entries()) {
      shared.add(partitionOf(at), write, undefined)?.then(
        ({ results }) => replies.push(results.map(({ key }) => key).join("+")),
        (error: KvError) => replies.push(error.code),
      );
    }
    return pass(0);
  };
  const sendPuts = (...keys: string[]) => send(keys.map((key) => writeOf(put(key))));
  const answer = (...answered: Call[]) => {
    for (const { transaction, end } of answered) {
      const results = transaction.operations.map(({ key }) => ({ key }));
      end({ kind: "answer", answer: { results } as unknown as TransactionAnswer });
    }
    pass(0);
  };
  /** Sends one write, whose reply takes `tookMs`, and then waits. */
  const prove = (write = writeOf(put("first")), { tookMs = 0, thenMs = 250 } = {}) => {
    const sent = send([write]);
    pass(tookMs);
    answer(...sent);
    pass(thenMs);
    replies.length = 0;
  };
  /** Returns the call in which the writes of `a` and `b` are shared. */
  const share = () => {
    prove();
    return sendPuts("a", "b")[0] as Call;
  };
  return { shared, replies, pass, send, sendPuts, answer, prove, share };
}

test("the writes of one turn leave together, and each client gets its own results", () => {
  const { replies, send, answer, prove } = setUp();
  prove(writeOf(put("a"), put("b")));
  const second = { ...writeOf(put("c"), put("d"), put("e")), bytesMax: 500 };
  const calls = send([writeOf(put("a"), put("b")), second]);
  expect(calls.map(keysOf)).toEqual(["a+b+c+d+e"]);
  expect(calls[0]?.transaction).toMatchObject({ shared: true, bytesMax: 500 });
  answer(...calls);
  expect(replies).toEqual(["a+b", "c+d+e"]);
});

test.each([
  { tookMs: 50, thenMs: 200, expected: ["a+b"] },
  { tookMs: 0, thenMs: 249, expected: ["a", "b"] },
  { tookMs: 51, thenMs: 1_000, expected: ["a", "b"] },
])("a kind is shared only after it has been quick for 250 ms: %j", ({ expected, ...times }) => {
  const { sendPuts, prove } = setUp();
  prove(undefined, times);
  expect(sendPuts("a", "b").map(keysOf)).toEqual([...expected]);
});

test("one slow write ends the sharing of its kind", () => {
  const { sendPuts, prove } = setUp();
  prove();
  prove(undefined, { tookMs: 51 });
  expect(sendPuts("a", "b").map(keysOf)).toEqual(["a", "b"]);
});

test("a transaction has one kind, one partition, and at most 40 operations", () => {
  const { send, sendPuts, prove } = setUp();
  const remove = (key: string) => writeOf({ do: "delete", key });
  prove();
  prove(remove("first"));
  const mixed = [writeOf(put("a")), remove("b"), writeOf(put("c")), remove("d"), remove("e")];
  expect(send(mixed, (at) => Number(at === 4)).map(keysOf)).toEqual(["a+c", "b+d", "e"]);
  const many = sendPuts(...Array.from({ length: 45 }, (_, at) => `k${at}`));
  expect(many.map(({ transaction }) => transaction.operations.length)).toEqual([40, 5]);
});

test.each<[string, Partial<Transaction>, object?]>([
  ["returns its version", { unversioned: false }],
  ["has a precondition", { conditions: [{ key: "a", exists: true }] }],
  ["has an idempotency key", { once: { idempotencyKey: "i", fingerprint: "" } }],
  ["is large", { operations: [put("a", "1".repeat(2_048))] }],
  ["has many operations", { operations: [..."abcdefghi"].map((key) => put(key)) }],
  ["returns a value", { operations: [put("a"), { do: "get", key: "a" }] }],
  [
    "is not brief at its leader",
    {},
    { groups: new Map([[0, { leader: { engine: { isBrief: () => false } } }]]) },
  ],
])("a write that %s is routed as usual", (_what, change, node = {}) => {
  const { shared } = setUp(node);
  expect(shared.add(0, { ...writeOf(put("a")), ...change }, undefined)).toBeUndefined();
});

test.each(["too_large", "out_of_memory"] as const)("after %s, each write is sent alone", (code) => {
  const { replies, pass, sendPuts, answer, share } = setUp();
  const error = refusal(code, "It is refused.");
  share().end({ kind: "error", error });
  const alone = pass(0);
  expect(alone.map(keysOf)).toEqual(["a", "b"]);
  alone[0]?.end({ kind: "error", error });
  answer(alone[1] as Call);
  expect(replies.toSorted()).toEqual(["b", code]);
  expect(sendPuts("c", "d").map(keysOf)).toEqual(["c", "d"]);
});

test("an attempt that certainly had no effect is followed by single writes, not by a probe", () => {
  const { pass, share } = setUp();
  share().end({ kind: "error", error: refusal("not_leader", "It is refused.") });
  expect(pass(10).map(keysOf)).toEqual(["a", "b"]);
});

test("a lost attempt is followed by probes that can't write, and get its recorded reply", () => {
  const { replies, pass, answer, share } = setUp();
  const first = share();
  const { retryId, serial } = first.transaction.attempt ?? {};
  let last = first;
  for (const _ of [1, 2]) {
    last.end({ kind: "lost" });
    last = pass(10)[0] as Call;
    expect(last.transaction).toMatchObject({
      operations: ["a", "b"].map((key) => ({ do: "watch", key })),
      conditions: [{ key: "a", version: "" }],
      attempt: { retryId, serial, doubtMs: expect.any(Number) },
    });
  }
  answer(last);
  expect(replies).toEqual(["a", "b"]);
});

test("each write is sent alone once a probe has recorded a refusal", () => {
  const { pass, share } = setUp();
  share().end({ kind: "lost" });
  const error = new RecordedRefusal(refusal("condition_failed", "It is refused."));
  pass(10)[0]?.end({ kind: "error", error });
  expect(pass(0).map(keysOf)).toEqual(["a", "b"]);
});

test("if no probe is answered, every write is indeterminate and none is sent again", () => {
  const { replies, pass, share } = setUp();
  let calls = [share()];
  for (let round = 0; round < 100; round++) {
    for (const { end } of calls) end({ kind: "lost" });
    calls = pass(100);
    expect(calls.filter(({ transaction }) => transaction.conditions.length === 0)).toEqual([]);
  }
  expect(replies).toEqual(["forward_lost", "forward_lost"]);
});

test("a write that replaces a refused one is not sent after the deadline of that one", async () => {
  const { shared, pass } = setUp();
  const timing = new Timing();
  const send = () => shared.add(0, writeOf(put("a")), timing)?.catch((error) => error);
  void send();
  pass(2_400)[0]?.end({ kind: "error", error: refusal("not_found", "The script is unknown.") });
  pass(0);
  const second = timing.withSameDeadline(send);
  expect(pass(0)).toEqual([]);
  expect(await second).toMatchObject({ code: "recovering", outcome: "refused" });
});
