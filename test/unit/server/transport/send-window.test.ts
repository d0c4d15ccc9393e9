/** Large messages in fragments, on a line whose speed the sender does not know. */
import { expect, test } from "bun:test";
import { Writable } from "node:stream";
import { SendWindow } from "#server/transport/send-window.ts";
import { framed, OPCODE, STEP_BYTES } from "#server/transport/web-socket-frames.ts";

const MIB = 1024 * 1024;

function setUp() {
  const written: Buffer[] = [];
  const clock = { timeMs: 0, nowMs: () => clock.timeMs };
  const socket = new Writable({
    write(bytes, _, done) {
      written.push(bytes);
      done();
    },
  });
  return { written, clock, window: new SendWindow(socket, clock) };
}

/** Sends a message over a line with unlimited buffers. Returns the times in ms. */
function send(bytes: number, mbits: number, roundTripMs: number) {
  const { written, clock, window } = setUp();
  const stepMs = STEP_BYTES / (mbits * 125);
  const confirmedAtMs: number[] = [];
  let [freeAtMs, queueMs] = [0, 0];
  window.write(framed(OPCODE.binary, new Uint8Array(bytes)));
  for (;;) {
    for (const { length } of written.splice(0)) {
      for (let left = length; left >= STEP_BYTES; left -= STEP_BYTES) {
        freeAtMs = Math.max(freeAtMs, clock.timeMs) + stepMs;
        queueMs = Math.max(queueMs, freeAtMs - clock.timeMs);
        confirmedAtMs.push(freeAtMs + roundTripMs);
      }
    }
    const nextMs = confirmedAtMs.shift();
    if (nextMs === undefined) return { queueMs, share: bytes / (mbits * 125) / clock.timeMs };
    clock.timeMs = nextMs;
    window.confirmed();
    window.flush();
  }
}

test.each([
  [1, 40],
  [10, 40],
  [10, 600],
  [100, 80],
  [1_000, 1],
])("%d Mbit/s with a round trip of %d ms are used, but not flooded", (mbits, roundTripMs) => {
  const { queueMs, share } = send(64 * MIB, mbits, roundTripMs);
  expect(share).toBeGreaterThan(0.85);
  expect(queueMs).toBeLessThan(Math.max(1_000, 2 * roundTripMs));
});

test("nothing overtakes a message that waits for the window", () => {
  const { written, window } = setUp();
  const messages = [MIB, 3, 2 * 16_384, 16_385, 2].map((length, at) =>
    framed(OPCODE.binary, Buffer.alloc(length, at)),
  );
  for (const frames of messages) window.write(frames);
  expect(Buffer.concat(written).length).toBe(4 * STEP_BYTES);
  while (window.holdsFrames) {
    window.confirmed();
    window.flush();
  }
  expect(Buffer.concat(written).equals(Buffer.concat(messages))).toBe(true);
});

test("messages that never fill the window do not widen it", () => {
  const { written, window } = setUp();
  for (let count = 0; count < 100; count++) {
    window.write(framed(OPCODE.binary, new Uint8Array(20_000)));
    window.confirmed();
  }
  written.length = 0;
  window.write(framed(OPCODE.binary, new Uint8Array(MIB)));
  expect(Buffer.concat(written).length).toBe(4 * STEP_BYTES);
});
