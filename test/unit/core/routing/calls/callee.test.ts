/** How a callee stops, and how it treats callers that are faulty or not nodes at all. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { ByteWriter } from "#base/encoding/codec.ts";
import type { CallsMessage } from "#core/contracts/protocol/messages.ts";
import type { TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { CALL_PIECE_BYTES, WINDOW_BYTES } from "#core/routing/calls/batch-stream.ts";
import { SILENCE_MS } from "#core/routing/calls/incoming-calls.ts";
import { EXECUTE } from "#core/routing/calls/methods.ts";
import { UNANSWERED_MAX, writeCall } from "#core/routing/calls/records.ts";
import { cases } from "../../../../support/runner/tier.ts";
import { CallWorld, DONE, MAX_VALUE_BYTES, put, TO } from "./call-world.ts";

function batchOf(...ids: number[]): Uint8Array {
  const writer = new ByteWriter();
  for (const id of ids) writeCall(writer, id, { method: EXECUTE, request: put(`k${id}`) });
  return writer.take();
}

/** Opens a call link by hand. It confirms nothing that it receives. */
function dialByHand(world: CallWorld, cluster = "test") {
  const peer = { closed: undefined as string | undefined, receivedBytes: 0, refused: false, send };
  const link = world.network.connect(TO, {
    opened: (opened) => opened.send({ ...world.node.hello, purpose: "calls", cluster }),
    message(message) {
      if (message.type === "calls") peer.receivedBytes += message.bytes.length;
      peer.refused ||= message.type === "refuse";
    },
    closed(reason) {
      peer.closed = reason;
    },
  });
  function send(bytes: Uint8Array, others: Partial<CallsMessage> = {}): void {
    link.send({ type: "calls", offset: 0, confirmed: 0, last: true, bytes, ...others });
    world.clock.advanceNow(1);
  }
  world.clock.advanceNow(1);
  return peer;
}

function started() {
  const world = new CallWorld();
  return { world, callee: world.startCallee() };
}

describe("a stopping callee", () => {
  test("answers the calls that it has started, and reports the others as unsent", async () => {
    const { world, callee } = started();
    const held = Promise.withResolvers<TransactionAnswer>();
    world.serve = () => held.promise;
    const running = world.caller.execute(TO, put("running"));
    await world.untilHolds(() => world.ran.length === 1);
    // This call is on its way when the callee stops.
    world.network.stall(TO);
    const crossing = world.caller.execute(TO, put("crossing"));
    await world.clock.advance(1);
    const stopped = callee.stop(1_000);
    world.network.resume(TO);
    expect(await world.outcome(crossing)).toEqual({ kind: "unsent" });
    expect(await world.kindOf("late")).toBe("unsent");
    held.resolve(DONE);
    expect((await world.outcome(running)).kind).toBe("answer");
    await world.outcome(stopped, 10);
    expect(world.ran).toEqual(["running"]);
  });

  test("does not wait forever for a caller", async () => {
    const { world, callee } = started();
    const peer = dialByHand(world);
    await world.outcome(callee.stop(1_000), 1_000);
    await world.clock.advance(1);
    expect(peer.closed).toBe("this node is stopping");
  });
});

describe("a callee", () => {
  test.each([
    ["too_large", `"${"x".repeat(MAX_VALUE_BYTES + 1)}"`],
    ["invalid_request", "{not JSON"],
  ])("refuses a value with %s, and keeps the link", async (code, value) => {
    const { world } = started();
    const sent = await world.outcome(world.caller.execute(TO, put("bad", value)));
    expect(sent).toMatchObject({ error: { code, outcome: "refused" } });
    expect([await world.kindOf("good"), world.ran, world.dialed]).toEqual(["answer", ["good"], 1]);
  });

  test("logs a bug, and fails only its call", async () => {
    const { world } = started();
    world.serve = () => Promise.reject(new TypeError("a bug"));
    const sent = await world.outcome(world.caller.execute(TO, put("k")));
    expect(sent).toMatchObject({ error: { code: "internal", outcome: undefined } });
    expect([world.events, world.open]).toEqual([["call.failed"], 1]);
  });

  test("runs no call from another cluster", () => {
    const { world } = started();
    const peer = dialByHand(world, "other");
    peer.send(batchOf(1));
    expect([peer.refused, world.ran]).toEqual([true, []]);
  });

  test("never runs a repeated message or call twice", () => {
    for (const offset of [0, batchOf(1).length]) {
      const { world } = started();
      const peer = dialByHand(world);
      peer.send(batchOf(1));
      peer.send(batchOf(1), { offset });
      expect([world.ran, peer.closed]).toEqual([["k1"], expect.stringContaining("out of order")]);
    }
  });

  test("closes a link with too many unanswered calls", () => {
    const { world } = started();
    const peer = dialByHand(world);
    peer.send(batchOf(...Array.from({ length: UNANSWERED_MAX + 1 }, (_, at) => at + 1)));
    expect([world.ran.length, peer.closed]).toEqual([UNANSWERED_MAX, expect.any(String)]);
  });

  test("sends little to a caller that does not read, and closes its link", () => {
    const { world, callee } = started();
    const value = `"${"x".repeat(CALL_PIECE_BYTES)}"`;
    world.serve = async () => ({ ...DONE, results: [{ key: "k", value, version: null }] });
    const peer = dialByHand(world);
    peer.send(batchOf(...Array.from({ length: 100 }, (_, at) => at + 1)));
    expect(peer.receivedBytes).toBeWithin(WINDOW_BYTES, WINDOW_BYTES + CALL_PIECE_BYTES + 1);
    world.clock.advanceNow(2 * SILENCE_MS);
    expect([peer.closed, callee.links]).toEqual([expect.stringContaining("silent"), 0]);
  });

  test("survives any damage to a batch, and keeps serving other links", async () => {
    const { world } = started();
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(damage, fc.nat(9), (changes, cut) => {
        const bytes = batchOf(1, 2);
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        dialByHand(world).send(bytes.subarray(0, bytes.length - cut));
      }),
      { numRuns: cases(300) },
    );
    expect([await world.kindOf("k"), world.events]).toEqual(["answer", []]);
  });
});
