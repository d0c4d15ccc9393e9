/** What becomes of a forwarded call, and when its link is opened and closed. */
import { describe, expect, spyOn, test } from "bun:test";
import { ReceivedBytes } from "#base/encoding/received-bytes.ts";
import { KvError, refusal } from "#base/errors.ts";
import { RecordedRefusal } from "#core/contracts/requests/retry-id.ts";
import type { TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import type { Link } from "#core/links/network.ts";
import { WINDOW_BYTES } from "#core/routing/calls/batch-stream.ts";
import { IDLE_MS, REDIAL_MS, TRUSTED_MS } from "#core/routing/calls/outgoing-calls.ts";
import { UNANSWERED_MAX } from "#core/routing/calls/records.ts";
import { FRAME_BYTES_MAX } from "#server/transport/socket.ts";
import { CallWorld, DONE, keyOf, put, TIMEOUT_MS, TO } from "./call-world.ts";

const never = () => new Promise<never>(() => {});

/** A world whose link is already open. */
async function connected() {
  const world = new CallWorld();
  const callee = world.startCallee();
  await world.kindOf("first");
  await world.clock.advance(1);
  world.ran.length = 0;
  world.received.length = 0;
  return { world, callee };
}

function callMany(world: CallWorld, length: number, value?: string) {
  const calls = Array.from({ length }, (_, at) => world.caller.execute(TO, put(`k${at}`, value)));
  return Promise.all(calls).then((sent) => sent.map(({ kind }) => kind));
}

describe("a call", () => {
  test("shares one message in each direction with the other calls of its turn", async () => {
    const { world } = await connected();
    expect(await world.outcome(callMany(world, 100))).toEqual(Array(100).fill("answer"));
    expect(world.ran).toEqual(Array.from({ length: 100 }, (_, at) => `k${at}`));
    expect(world.received).toHaveLength(1);
    expect(world.clock.waiting).toBeLessThan(5);
  });

  test("gets its own answer, with the callee's name, while an earlier one is running", async () => {
    const { world } = await connected();
    const slow = Promise.withResolvers<TransactionAnswer>();
    world.serve = async (asked) => (keyOf(asked) === "slow" ? slow.promise : { ...DONE, acks: 2 });
    const first = world.caller.execute(TO, put("slow"));
    const second = await world.outcome(world.caller.execute(TO, put("quick")));
    expect(second).toMatchObject({ answer: { acks: 2, node: "callee" } });
    slow.resolve({ ...DONE, acks: 3 });
    expect(await world.outcome(first)).toMatchObject({ answer: { acks: 3, node: "callee" } });
  });

  test("keeps a large value until it ends, although its request has ended earlier", async () => {
    const world = new CallWorld();
    world.startCallee();
    const value = new ReceivedBytes();
    value.addText("v".repeat(20_000));
    const operations = [{ do: "put", key: "k", value, type: "string" }] as const;
    const sending = world.caller.execute(TO, { conditions: [], operations });
    value.release();
    expect((await world.outcome(sending)).kind).toBe("answer");
    expect(() => value.toString()).toThrow("after their last reader");
  });

  test("learns of a replay", async () => {
    const world = new CallWorld();
    world.startCallee();
    world.serve = async () => ({ ...DONE, replayed: true });
    const sent = await world.outcome(world.caller.execute(TO, put("k")));
    expect<unknown>(sent).toEqual({
      kind: "answer",
      answer: { ...DONE, node: "callee", replayed: true },
    });
  });

  test("learns that its followers may lack an earlier write", async () => {
    const world = new CallWorld();
    world.startCallee();
    world.serve = async () => ({ ...DONE, followsGap: true });
    const sent = await world.outcome(world.caller.execute(TO, put("k")));
    expect(sent).toMatchObject({ answer: { acks: 1, followsGap: true } });
  });

  test("may have an answer that is larger than a frame", async () => {
    const { world } = await connected();
    const value = "x".repeat(1_000_000);
    const result = { key: "mega", value, type: "string", version: null } as const;
    const length = Math.ceil(FRAME_BYTES_MAX / value.length) + 1;
    world.serve = async () => ({ ...DONE, results: Array.from({ length }, () => result) });
    const sent = await world.outcome(world.caller.execute(TO, put("mega")));
    const results = sent.kind === "answer" ? sent.answer.results : [];
    expect(results.filter((each) => each.value === value)).toHaveLength(length);
  });

  test("carries reads and settlements", async () => {
    const { world } = await connected();
    const version = { epoch: 1.5, sequence: 7 };
    const found = { key: "k", value: "\xff", type: "bytes", ttlMs: 12, ...version } as const;
    const tombstone = { key: "k", value: undefined, ...version };
    const settled: unknown[] = [];
    Object.assign(world.service, {
      readLocal: (key: string) => (key === "k" ? found : undefined),
      readLinearizable: async () => tombstone,
      settle: async (request: unknown) => settled.push(request) && { outcome: "applied", version },
    });
    const { caller } = world;
    const request = { idempotencyKey: "a", alias: '"a"', key: "k", ageMs: 1.5 };
    const calls = [
      ...[caller.read(TO, "k", "local"), caller.read(TO, "absent", "local")],
      ...[caller.read(TO, "k", "linearizable"), caller.settle(TO, request)],
    ];
    const node = "callee";
    const answers = [{ ...found, node }, undefined, { ...tombstone, node }];
    expect<unknown>(await world.outcome(Promise.all(calls))).toEqual(
      [...answers, { outcome: "applied", version }].map((answer) => ({ kind: "answer", answer })),
    );
    expect(settled).toEqual([request]);
  });

  test.each([
    new KvError({ code: "quorum_timeout", message: "Late.", outcome: "indeterminate" }),
    new KvError({ code: "recovering", message: "Later." }),
    refusal("condition_failed", "It differs.", { key: "k", version: null, nodes: ["a"] }),
    new RecordedRefusal(refusal("condition_failed", "It differs.", { key: "k" })),
  ])("keeps the class, code, message, outcome and details of an error (%#)", async (error) => {
    const { world } = await connected();
    world.serve = () => {
      throw error;
    };
    const { code, message, outcome, details } = error;
    const sent = await world.outcome(world.caller.execute(TO, put("k")));
    expect(sent.kind === "error" && sent.error.constructor).toBe(error.constructor);
    expect(sent.kind === "error" && { ...sent.error, message: sent.error.message }).toEqual({
      name: "KvError",
      code,
      message,
      outcome,
      details,
    });
  });

  test("and its answer may be larger than everything that is in flight at once", async () => {
    const { world } = await connected();
    const value = `"${"x".repeat(WINDOW_BYTES + 12_345)}"`;
    world.serve = async ({ operations: [asked] }) => {
      const echo = asked?.do === "put" ? String(asked.value) : undefined;
      return { ...DONE, results: [{ key: "k", value: echo, version: null }] };
    };
    const sent = await world.outcome(world.caller.execute(TO, put("k", value)));
    expect(sent.kind === "answer" && sent.answer.results[0]?.value === value).toBe(true);
    const sizes = world.received.map((one) => (one.type === "calls" ? one.bytes.length : 0));
    expect(Math.max(...sizes)).toBe(2 ** 20);
  });
});

describe("a call without a reply", () => {
  test("is unsent if no node listens, and the next one dials again at once", async () => {
    const world = new CallWorld();
    expect(await world.kindOf("early")).toBe("unsent");
    world.startCallee();
    expect(await world.kindOf("late")).toBe("answer");
    expect(world.clock.nowMs()).toBe(0);
  });

  test("is unsent if the link does not open in time, and never runs later", async () => {
    const world = new CallWorld();
    world.startCallee();
    world.network.stall(TO);
    expect(await world.kindOf("k")).toBe("unsent");
    world.network.resume(TO);
    await world.clock.advance(100);
    expect(world.ran).toEqual([]);
  });

  test("is lost if the link closes after it was sent", async () => {
    const { world } = await connected();
    world.serve = never;
    const call = world.caller.execute(TO, put("k"));
    await world.untilHolds(() => world.ran.length === 1);
    const unsent = world.caller.execute(TO, put("later"));
    world.network.cut(TO);
    expect([await call, await unsent]).toEqual([{ kind: "lost" }, { kind: "unsent" }]);
  });

  test("is lost at its timeout, and a silent link is reset", async () => {
    const { world } = await connected();
    const close = spyOn(world.lastLink as Link, "close");
    world.network.stall(TO);
    const startedAtMs = world.clock.nowMs();
    expect(await world.kindOf("k")).toBe("lost");
    expect(world.clock.nowMs() - startedAtMs).toBe(TIMEOUT_MS);
    expect(world.open).toBe(0);
    expect(close).toHaveBeenNthCalledWith(1, expect.stringContaining("silent"), true);
  });

  test("leaves a link open that answers others, and its late reply is ignored", async () => {
    const { world } = await connected();
    const slow = Promise.withResolvers<TransactionAnswer>();
    world.serve = async (asked) => (keyOf(asked) === "slow" ? slow.promise : DONE);
    const call = world.caller.execute(TO, put("slow"));
    await world.kindOf("quick");
    expect(await world.outcome(call)).toEqual({ kind: "lost" });
    slow.resolve(DONE);
    expect([await world.kindOf("next"), world.dialed]).toEqual(["answer", 1]);
  });

  test("is unsent if its link died while it was idle", async () => {
    const { world } = await connected();
    world.network.stall(TO);
    await world.clock.advance(TRUSTED_MS + 1);
    expect(await world.kindOf("k")).toBe("unsent");
  });

  test("is unsent if a stuck peer had no room for its bytes", async () => {
    const { world } = await connected();
    world.network.stall(TO);
    const kinds = await world.outcome(callMany(world, 12, `"${"x".repeat(2 ** 20 - 100)}"`));
    expect(kinds).toEqual([...Array(9).fill("lost"), ...Array(3).fill("unsent")]);
  });

  test("that was sent outlasts a large message on its link by its timeout", async () => {
    const { world } = await connected();
    world.network.stall(TO);
    const large = world.caller.execute(TO, put("large", `"${"x".repeat(2 ** 24)}"`));
    const behind = world.caller.execute(TO, put("behind"));
    const kinds: string[] = [];
    for (const call of [large, behind]) void call.then(({ kind }) => kinds.push(kind));
    for (let second = 0; second < 60; second++) {
      await world.clock.advance(1_000);
      world.transferring();
    }
    await world.clock.advance(TIMEOUT_MS - 1);
    expect([kinds, world.open]).toEqual([["unsent"], 1]);
    await world.clock.advance(300);
    expect(kinds).toEqual(["unsent", "lost"]);
  });

  test("holds back later calls once too many are unanswered", async () => {
    const { world } = await connected();
    const held = Promise.withResolvers<TransactionAnswer>();
    world.serve = () => held.promise;
    const kinds = callMany(world, 3 * UNANSWERED_MAX);
    await world.clock.advance(100);
    expect(world.ran).toHaveLength(UNANSWERED_MAX);
    held.resolve(DONE);
    expect(new Set(await world.outcome(kinds))).toEqual(new Set(["answer"]));
  });
});

describe("a call link", () => {
  test("is not logged, outlasts silence, and is closed by the caller when idle", async () => {
    const { world, callee } = await connected();
    await world.clock.advance(IDLE_MS - 100);
    expect([await world.kindOf("k"), world.dialed]).toEqual(["answer", 1]);
    await world.clock.advance(IDLE_MS + TIMEOUT_MS);
    expect([world.open, callee.links, world.events]).toEqual([0, 0, []]);
  });

  test.each([
    refusal("not_leader", "Ask another node."),
    refusal("recovering", "This worker is not the primary.", { primary: TO }),
  ])("is replaced now and then while its peer is not the leader (%#)", async (error) => {
    const world = new CallWorld();
    world.startCallee("bystander");
    world.serve = () => Promise.reject(error);
    await world.kindOf("young");
    await world.clock.advance(REDIAL_MS);
    expect([await world.kindOf("old"), world.dialed]).toEqual(["error", 1]);
    world.serve = async () => DONE;
    world.startCallee("successor");
    const sent = await world.outcome(world.caller.execute(TO, put("k")));
    expect([sent, world.open]).toMatchObject([{ answer: { node: "successor" } }, 1]);
  });

  test("of a stopping caller finishes its calls before it closes", async () => {
    const { world } = await connected();
    const call = world.caller.execute(TO, put("k"));
    world.caller.close();
    expect([(await world.outcome(call)).kind, await world.kindOf("last")]).toEqual([
      "answer",
      "answer",
    ]);
    expect(world.open).toBe(0);
  });
});
