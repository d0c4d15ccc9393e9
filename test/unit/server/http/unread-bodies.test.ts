/** The bounds on how long a response waits for the body of a refused request. */
import { expect, test } from "bun:test";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { UnreadBodies } from "#server/http/request/unread-bodies.ts";

const CLOSE = { connection: "close" };

/** Returns how long each of `count` responses waits for a body that never ends. */
async function waitsOf({ headers = CLOSE as object, gapMs = 60_000, count = 1, hasRoom = true }) {
  const clock = new VirtualClock();
  const unread = new UnreadBodies(clock, () => hasRoom);
  const waits = Array.from({ length: count }, async () => {
    const startMs = clock.nowMs();
    let cancel = () => {};
    const body = new ReadableStream({
      start(sender) {
        cancel = clock.every(gapMs, () => sender.enqueue(new Uint8Array(1)));
      },
      cancel: () => cancel(),
    });
    const request = new Request("http://node", { method: "PUT", headers: { ...headers }, body });
    await unread.before(new Response(), request);
    return clock.nowMs() - startMs;
  });
  await clock.advance(60_000);
  return await Promise.all(waits);
}

test.each([
  ["a client that keeps sending", { gapMs: 1_000 }, 30_000],
  ["a silent client", {}, 5_000],
  ["a connection that stays open", { headers: {} }, 0],
  ["a terabyte", { headers: { ...CLOSE, "content-length": `${2 ** 40}` } }, 0],
  ["a crowded node", { hasRoom: false }, 0],
])("the wait is bounded for %s", async (_, options, waitMs) => {
  expect(await waitsOf(options)).toEqual([waitMs]);
});

test("only 16 responses wait at once", async () => {
  expect(await waitsOf({ count: 17 })).toEqual([...Array(16).fill(5_000), 0]);
});
