/** The writes that a leader's clients send in one turn share a transaction, but not their fate. */

import { expect, spyOn, test } from "bun:test";
import type { KvError } from "#base/errors.ts";
import type { LeaderForward } from "#core/contracts/interfaces/forward-port.ts";
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Origin } from "#core/contracts/requests/origin.ts";
import { Timing } from "#core/contracts/requests/timing.ts";
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { createForwardingService } from "#core/routing/group/service.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { ManualLeader } from "../engine/manual-leader.ts";
import { operationsOf, redisServer } from "../engine/redis-leader.ts";

const ROUND_MS = 50;
const server = redisServer();
const put = (key: string, value = "1"): Operation => ({ do: "put", key, value });
const writeOf = (...operations: Operation[]): Transaction => {
  return { conditions: [], operations, unversioned: true, bytesMax: 100_000 };
};

async function startGroup() {
  const delays = { minDelayMs: ROUND_MS, maxDelayMs: ROUND_MS };
  const group = new MemoryCluster({ followers: 1, writeQuorum: 1, ...delays });
  const { run, isBrief } = createInterpreter({ server });
  group.leader.interpreter = { run, isBrief } as Interpreter;
  await group.start();
  const parts = { forward: {} as LeaderForward, clock: group.clock };
  const service = createForwardingService(group.leader.node, parts);
  /** Sends the writes in one turn. A reply has the keys of its results, or else an error's code. */
  const send = (writes: readonly Transaction[], origins: readonly Origin[] = []) => {
    const replies = writes.map(async (write, at) => {
      const timing = new Timing(origins[at]);
      const outcome = await service.execute(write, timing).then(
        ({ results, version }) => ({ reply: results.map(({ key }) => key).join("+"), version }),
        ({ code }: KvError) => ({ reply: code, version: null }),
      );
      const waits = [timing.queueMs, timing.followersMs].map(Math.round);
      return { reply: outcome.reply, sequence: outcome.version?.sequence, waits };
    });
    return group.outcome(Promise.all(replies));
  };
  const valueAt = (key: string) => group.leader.service.readLocal(key)?.value;
  return { group, service, send, valueAt };
}

test("the writes of a turn share a version, and each has its own results and waits", async () => {
  const { send, valueAt } = await startGroup();
  const replies = await send([writeOf(put("a")), writeOf(put("b"), put("c", "3"))]);
  const common = { sequence: replies[0]?.sequence, waits: [0, ROUND_MS] };
  expect(replies).toEqual([
    { reply: "a", ...common },
    { reply: "b+c", ...common },
  ]);
  expect(["a", "b", "c"].map(valueAt)).toEqual(["1", "1", "3"]);
});

test("brief commands are shared, and an error of one is only its own reply", async () => {
  const { group, service } = await startGroup();
  const lines = ["HSET h f v", "RPUSH h a", "RPUSH l a", "RPUSH l b", "ZADD z 1 m"];
  const writes = lines.map((line) => service.execute(writeOf(...operationsOf(line, server))));
  const answers = await group.outcome(Promise.all(writes));
  const replies = answers.map(({ results }) => results[0]?.value?.split(/\s/)[0]);
  expect(replies).toEqual([":1", "-WRONGTYPE", ":1", ":2", ":1"]);
  expect(new Set(answers.map(({ version }) => version?.sequence)).size).toBe(1);
});

test("conditional writes are shared, and each sees those before it", async () => {
  const { group, service, valueAt } = await startGroup();
  const lines = ["SET l a NX PX 9000", "SET l b NX", "INCR n", "INCR n", "EXPIRE no 9", "DEL n"];
  const writes = lines.map((line) => service.execute(writeOf(...operationsOf(line, server))));
  const answers = await group.outcome(Promise.all(writes));
  expect(answers.map(({ results }) => results.at(-1))).toMatchObject([
    { failed: undefined },
    { failed: "skipped" },
    { value: "1" },
    { value: "2" },
    { failed: "skipped" },
    { existed: true },
  ]);
  expect(new Set(answers.map(({ version }) => version?.sequence)).size).toBe(1);
  expect(["l", "n"].map(valueAt)).toEqual(["a", undefined]);
});

test.each(["EXPIRE large 9", "INCR large"])("a large value ends the sharing: %s", async (line) => {
  const { group, service, send } = await startGroup();
  const unlimited = (...all: Operation[]) => ({ ...writeOf(...all), bytesMax: 2 ** 24 });
  await group.outcome(service.execute(unlimited(put("large", `"${"x".repeat(2 ** 21)}"`))));
  const others = [writeOf(put("a")), writeOf(put("b"))];
  const [first, a, b] = await send([unlimited(...operationsOf(line, server)), ...others]);
  expect(first?.reply).toStartWith("large");
  expect(b?.sequence).toBe((a?.sequence as number) + 1);
});

test.each([
  "LPOP l 1000",
  "APPEND s text",
  "XADD x MAXLEN 0 * f v",
  "SINTERSTORE s a b",
  `SADD s${" m".repeat(40)}`,
])("a command that may take long has its own transaction: %s", async (line) => {
  const { send } = await startGroup();
  const [first, second] = await send([writeOf(...operationsOf(line, server)), writeOf(put("k"))]);
  expect(first?.sequence).not.toBe(second?.sequence as number);
});

test("a transaction has at most 40 operations", async () => {
  const { send } = await startGroup();
  const replies = await send(Array.from({ length: 45 }, (_, at) => writeOf(put(`k${at}`))));
  const shares = Map.groupBy(replies, ({ sequence }) => sequence).values();
  expect([...shares].map(({ length }) => length)).toEqual([40, 5]);
});

test("a write that is refused neither fails nor delays the others", async () => {
  const { send } = await startGroup();
  const tooLong = keyOfBytes("k".repeat(2 ** 17));
  expect(await send([put("a"), put(tooLong), put("b")].map((it) => writeOf(it)))).toMatchObject([
    { reply: "a", waits: [0, ROUND_MS] },
    { reply: "too_large" },
    { reply: "b", waits: [0, ROUND_MS] },
  ]);
});

test("a write to a contended key does not delay the others", async () => {
  const { send, valueAt } = await startGroup();
  const add = writeOf({ do: "add", key: "hot", by: 1 });
  const replies = await send([add, add, writeOf(put("hot", "7")), writeOf(put("other"))]);
  expect(replies.map(({ waits }) => waits[0])).toEqual([0, ROUND_MS, ROUND_MS, 0]);
  expect(valueAt("hot")).toBe("7");
});

test("a held write runs before the requests that arrive after it", async () => {
  const { send, valueAt } = await startGroup();
  await send([writeOf(put("a")), { ...writeOf({ do: "delete", key: "a" }), unversioned: false }]);
  expect(valueAt("a")).toBeUndefined();
});

test("an abandoned write is dropped, and the others are not", async () => {
  const { send, valueAt } = await startGroup();
  const writes = ["a", "b", "c"].map((key) => writeOf(put(key)));
  const [first, second, third] = await send(writes, [{ isAbandoned: true } as Origin]);
  expect(first?.sequence).toBeUndefined();
  expect(third?.sequence).toBe(second?.sequence as number);
  expect(["a", "b", "c"].map(valueAt)).toEqual([undefined, "1", "1"]);
});

test("in a full group, a write that shrinks a value makes no room for another", async () => {
  const leader = new ManualLeader();
  await leader.finish(leader.redis(put("large", "1".repeat(1_000))));
  Object.assign(leader.memory, { tight: true, full: true });
  const both = writeOf(put("large"), put("new"));
  expect(leader.engine.executeAtOnce(both, new Timing())).toBeUndefined();
  expect(leader.replica.get("new")).toBeUndefined();
});

test("a shared transaction that does not fit counts as no refused write", () => {
  const leader = new ManualLeader();
  Object.assign(leader.memory, { tight: true, full: true, eviction: "expiring" });
  const refuse = spyOn(leader.memory, "refuse");
  expect(leader.engine.executeAtOnce(writeOf(put("a"), put("b")), new Timing())).toBeUndefined();
  expect(refuse).not.toHaveBeenCalled();
});

test("without a quorum, each write is indeterminate and none is repeated", async () => {
  const { group, service } = await startGroup();
  const before = group.leader.proposer?.sequence as number;
  group.stall(0);
  const errors = ["a", "b"].map((key) => service.execute(writeOf(put(key))).catch((it) => it));
  const error = { code: "quorum_timeout", outcome: "indeterminate" };
  expect(await group.outcome(Promise.all(errors))).toMatchObject([error, error]);
  expect(group.leader.proposer?.replica.sequenceOf("b")).toBe(before + 1);
});
