/** Blocking commands at one leader, whose commits and timers the test controls. */

import { expect, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import type { RedisCall } from "#core/contracts/requests/operations.ts";
import { Timing } from "#core/contracts/requests/timing.ts";
import type { Attempt, Wait } from "#core/contracts/requests/wait.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { REMEMBERED_MS, REMEMBERED_MS_MIN } from "#core/engine/once/retention.ts";
import type { Replica } from "#core/entries/replica.ts";
import { commandOf } from "#server/redis/commands/table/table.ts";
import { callOf } from "#server/redis/commands/toolkit/plans.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import type { Server, Session, ViewCommand } from "#server/redis/session/client.ts";
import { bulk, encode, times } from "../../../redis/wire.ts";
import { ManualLeader } from "./manual-leader.ts";

const server = { counts: { hits: 0, misses: 0 }, maxValueBytes: 2 ** 20 } as Server;
const REDIS = createInterpreter({ server });

function callFor(line: string): RedisCall {
  const args = line.split(" ");
  const session: Session = { server, protocol: 2, database: 0, token: undefined };
  return callOf(commandOf(args) as ViewCommand, args, session);
}

class Leader extends ManualLeader {
  /** Called before each command. */
  readonly hooks: { onRun(call: RedisCall): void };
  #timers: { atMs: number; run(): void }[] = [];

  constructor(replica?: Replica) {
    const hooks = { onRun(_: RedisCall) {} };
    const run: Interpreter["run"] = (call, view) => {
      hooks.onRun(call);
      return REDIS.run(call, view);
    };
    super(replica, { run });
    this.hooks = hooks;
  }

  override after(delayMs = 0, run = () => {}): () => void {
    const timer = { atMs: this.nowMs + delayMs, run };
    this.#timers.push(timer);
    return () => {
      this.#timers = this.#timers.filter((other) => other !== timer);
    };
  }

  pass(ms: number): void {
    this.nowMs += ms;
    const due = this.#timers.filter(({ atMs }) => atMs <= this.nowMs);
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.nowMs);
    for (const { run } of due) run();
  }

  async ask(line: string): Promise<string | undefined> {
    return (await this.redis(callFor(line))).results[0]?.value;
  }

  run(line: string): Promise<string | undefined> {
    return this.finish(this.ask(line));
  }

  /** Waits on the first key. The reply is `nil`, or an error's outcome, if there is no element. */
  block(line: string, more: Partial<Wait> = {}) {
    const call = callFor(line);
    const type = line.startsWith("XREAD") ? "stream" : "list";
    const wait = { call, awaited: [call.key], type, timeoutMs: Infinity, ...more } as const;
    const waiting = this.engine.block(wait);
    const reply = waiting.answer.then(
      (answer) => answer?.results[0]?.value ?? "nil",
      (error) => String(error.outcome),
    );
    return { reply, cancel: () => waiting.cancel() };
  }
}

function attempt(serial: number, doubtMs?: number): { attempt: Attempt } {
  return { attempt: { retryId: "node", serial, resumes: false, doubtMs } };
}

const PENDING = "pending";
const stateOf = (reply: Promise<unknown>) =>
  Promise.race([reply, new Promise((resolve) => setImmediate(resolve, PENDING))]);

test("a waiter is served in the batch of the push, and answered when that commits", async () => {
  const leader = new Leader();
  const { reply } = leader.block("BLPOP jobs 0", attempt(1));
  expect([leader.engine.busy, leader.batches.length]).toEqual([false, 0]);
  void leader.ask("RPUSH jobs a");
  expect(await stateOf(reply)).toBe(PENDING);
  leader.commit();
  expect([await reply, leader.batches.length]).toEqual([encode("jobs a"), 1]);
});

test("a push for a waiter shares no transaction with other clients' writes", async () => {
  const leader = new Leader();
  const share = (key: string) => {
    const operations = [callFor(`RPUSH ${key} a`), { do: "put", key, value: "1" } as const];
    const all = { conditions: [], operations, unversioned: true };
    return leader.engine.executeAtOnce(all, new Timing());
  };
  leader.block("BLPOP jobs 0");
  expect([share("jobs"), leader.batches.length]).toEqual([undefined, 0]);
  expect((await leader.finish(share("other")!)).results[0]?.value).toBe(":1\r\n");
});

test("a wait is reported as blocked only once it has found nothing", () => {
  const leader = new Leader();
  const blocked: string[] = [];
  void leader.ask("RPUSH jobs a");
  for (const name of ["served", "left"]) {
    leader.block("BLPOP jobs 0", { onBlocked: () => blocked.push(name) });
  }
  expect(blocked).toEqual([]);
  leader.commit();
  expect(blocked).toEqual(["left"]);
});

test("a move waits for its uncommitted destination, and nothing overtakes it", async () => {
  const leader = new Leader();
  const mover = leader.block("BLMOVE jobs active LEFT RIGHT 0");
  void leader.ask("RPUSH active old");
  void leader.ask("RPUSH jobs a");
  const later = leader.ask("LPOP jobs");
  leader.commit(2);
  void leader.redis({ do: "put", key: "jobs", value: "1" });
  expect([leader.batches.length, await stateOf(later)]).toEqual([2, PENDING]);
  expect(await leader.finish(mover.reply)).toBe(bulk("a"));
  expect(await later).toBe("$-1\r\n");
  expect(await leader.run("LRANGE active 0 -1")).toBe(encode("old a"));
});

test("a push costs what it serves, and a large one takes several batches", async () => {
  const leader = new Leader();
  const waiters = times(2_000, () => leader.block("BLPOP jobs 0"));
  let runs = 0;
  leader.hooks.onRun = () => runs++;
  await leader.run("RPUSH jobs 0");
  expect(runs).toBe(2);
  void leader.ask(`RPUSH jobs ${times(2_000, (at) => at + 1).join(" ")}`);
  expect(runs).toBeLessThan(1_000);
  expect(await leader.run("LPOP jobs")).toBe(bulk("2000"));
  const replies = await Promise.all(waiters.map(({ reply }) => reply));
  expect(replies).toEqual(times(2_000, (at) => encode(`jobs ${at}`)));
});

test("serving many readers of a stream yields", async () => {
  const leader = new Leader();
  const readers = times(1_500, () => leader.block("XREAD BLOCK 0 STREAMS events 0"));
  let runs = 0;
  leader.hooks.onRun = () => {
    runs += 1;
    leader.nowMs += 1;
  };
  await leader.run("XADD events 1-0 f v");
  const later = leader.ask("XTRIM events MAXLEN 0");
  expect(runs).toBeLessThan(1_100);
  for (let turn = 0; turn < 200; turn++) leader.pass(0);
  expect(await leader.finish(later)).toBe(":1\r\n");
  for (const { reply } of readers) expect(await reply).toContain("1-0");
});

test("a timeout or a cancellation does not undo a pop that awaits its commit", async () => {
  const leader = new Leader();
  const [served, late] = times(2, () => leader.block("BLPOP jobs 0", { timeoutMs: 10 }));
  void leader.ask("RPUSH jobs a");
  served?.cancel();
  leader.pass(10);
  leader.commit();
  expect([await served?.reply, await late?.reply]).toEqual([encode("jobs a"), "nil"]);
});

test("a canceled wait takes nothing, whether it is blocked or still queued", async () => {
  const leader = new Leader();
  const blocked = leader.block("BLPOP jobs 0");
  blocked.cancel();
  void leader.ask("RPUSH jobs a");
  const queued = leader.block("BLPOP jobs 0");
  queued.cancel();
  expect(await leader.run("LLEN jobs")).toBe(":1\r\n");
  expect([await blocked.reply, await queued.reply]).toEqual(["refused", "refused"]);
});

test("a waiter whose pop failed takes nothing while its error awaits a commit", async () => {
  const leader = new Leader();
  const { reply } = leader.block("BLPOP jobs 0");
  leader.hooks.onRun = ({ args }) => {
    if (args[0] !== "BLPOP") return;
    leader.hooks.onRun = () => {};
    throw refusal("too_large", "Too large.");
  };
  void leader.redis({ do: "delete", key: "jobs" }, { do: "put", key: "other", value: "1" });
  const both = times(2, () => leader.redis({ do: "get", key: "other" }, callFor("RPUSH jobs a")));
  await leader.finish(Promise.all(both));
  expect([await reply, await leader.run("LLEN jobs")]).toEqual(["refused", ":2\r\n"]);
});

test("a repeated attempt gets the same element, and an outdated one gets none", async () => {
  const leader = new Leader();
  await leader.run("RPUSH jobs a b c");
  const [first, again] = [attempt(1), attempt(1, 5)].map((it) => leader.block("BLPOP jobs 0", it));
  leader.commit();
  expect([await first?.reply, await again?.reply]).toEqual(times(2, () => encode("jobs a")));
  const next = new Leader(leader.replica);
  expect(await next.block("BLPOP jobs 0", attempt(1, 5)).reply).toBe(encode("jobs a"));
  expect(await next.finish(next.block("BLPOP jobs 0", attempt(2)).reply)).toBe(encode("jobs b"));
  expect(await next.block("BLPOP jobs 0", attempt(1)).reply).toBe("refused");
  expect(await next.run("LLEN jobs")).toBe(":1\r\n");
});

test("after a wait in doubt has timed out, its delayed first attempt takes nothing", async () => {
  const leader = new Leader();
  const { reply } = leader.block("BLPOP jobs 0", { ...attempt(1, 5), timeoutMs: 10 });
  leader.pass(10);
  expect(await stateOf(reply)).toBe(PENDING);
  expect(await leader.finish(reply)).toBe("nil");
  await leader.run("RPUSH jobs a");
  expect(await leader.block("BLPOP jobs 0", attempt(1)).reply).toBe("nil");
  expect(await leader.run("LLEN jobs")).toBe(":1\r\n");
});

test("a record outlasts any outage, and a forgotten one is indeterminate", async () => {
  const old = new Leader();
  await old.run("RPUSH jobs a b");
  await old.finish(old.block("BLPOP jobs 0", attempt(1)).reply);
  const leader = new Leader(old.replica);
  const outageMs = 2 * REMEMBERED_MS;
  leader.clockMs = () => leader.nowMs + outageMs;
  leader.tick();
  expect(await leader.block("BLPOP jobs 0", attempt(1, outageMs)).reply).toBe(encode("jobs a"));
  const { internalKeys } = leader.replica;
  leader.nowMs += REMEMBERED_MS_MIN;
  leader.tick();
  leader.commit();
  // The cutoff has taken the record's place.
  expect(leader.replica.internalKeys).toBe(internalKeys);
  const doubted = leader.block("BLPOP jobs 0", attempt(1, outageMs + REMEMBERED_MS_MIN));
  expect(await doubted.reply).toBe("indeterminate");
  const recent = leader.block("BLPOP jobs 0", attempt(2, 1_000));
  expect(await leader.finish(recent.reply)).toBe(encode("jobs b"));
});

test("a blocking pop works in a group that is far above its memory limit", async () => {
  const leader = new Leader();
  await leader.run("RPUSH jobs a b");
  Object.assign(leader.memory, { tight: true, full: true, overfull: true });
  const { reply } = leader.block("BLPOP jobs 0", attempt(1));
  expect(await leader.finish(reply)).toBe(encode("jobs a"));
});

test("waiters are refused when the leadership ends", async () => {
  const leader = new Leader();
  const { reply } = leader.block("BLPOP jobs 0");
  leader.engine.end(() => refusal("recovering", "Handing over."));
  expect(await reply).toBe("refused");
});
