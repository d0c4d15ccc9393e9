import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { Outbox } from "#server/redis/resp/outbox.ts";
import { cases } from "../../../support/runner/tier.ts";

const reply = fc.oneof(
  fc.string(),
  fc.string({ unit: "binary" }),
  fc.uint8Array().map((bytes) => Buffer.from(bytes)),
);
const turn = fc.record({ isFirst: fc.boolean(), replies: fc.array(reply), room: fc.nat(40) });

function connection() {
  const state = { room: 0, added: [] as number[], sent: [] as number[] };
  const outbox = new Outbox({
    write(bytes) {
      const taken = Buffer.from(bytes).subarray(0, state.room);
      state.sent.push(...taken);
      state.room -= taken.length;
      return taken.length;
    },
  });
  return { state, outbox };
}

test("two connections each get their own bytes in order, even with partial writes", async () => {
  const property = fc.property(fc.array(turn), (turns) => {
    const [first, second] = [connection(), connection()];
    for (const { isFirst, replies, room } of turns) {
      const { state, outbox } = isFirst ? first : second;
      state.room = room;
      for (const each of replies) {
        state.added.push(...Buffer.from(each));
        outbox.add(each);
      }
      outbox.flush();
      outbox.drain();
      expect(outbox.blocked).toBe(state.sent.length < state.added.length);
    }
    for (const { state, outbox } of [first, second]) {
      state.room = state.added.length;
      outbox.drain();
      expect(state.sent).toEqual(state.added);
    }
  });
  await fc.assert(property, { numRuns: cases(2_000) });
});
