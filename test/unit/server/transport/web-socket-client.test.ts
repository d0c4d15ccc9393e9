/** The ways in which a proxy may split a node's frames. */
import { expect, test } from "bun:test";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { WebSocketClient } from "#server/transport/web-socket-client.ts";
import { openingAnswer } from "../../../fuzz/web-socket-bytes.ts";

function createWire() {
  const sent: Buffer[] = [];
  const request = Promise.withResolvers<string>();
  const wire = new Duplex({
    read() {},
    write(bytes, _, done) {
      sent.push(bytes);
      request.resolve(String(bytes));
      done();
    },
  });
  return { wire, sent, request: request.promise };
}

test.each([1, 7, 10_000])("fragments and pings are parsed, %d bytes at a time", async (size) => {
  const { wire, sent, request } = createWire();
  const received: unknown[] = [];
  new WebSocketClient(wire as Socket, "http://node:1", {
    opened: () => received.push("opened"),
    message: (bytes) => received.push(String(bytes)),
    closed: (reason) => received.push(reason),
  });
  const long = "x".repeat(256);
  const frames = `\x02\x02he\x89\x01?\x80\x03llo\x82\x7e\x01\x00${long}\x88\x05\x03\xe8bye`;
  const all = Buffer.concat([openingAnswer(await request), Buffer.from(frames, "latin1")]);
  for (let at = 0; at < all.length; at += size) wire.emit("data", all.subarray(at, at + size));
  expect(received).toEqual(["opened", "hello", long, "bye"]);
  expect(sent.map((frame) => frame.toString("latin1"))).toContain("\x8a\x81\0\0\0\0?");
});

test.each([
  { bytes: 2_000, reports: 0 },
  { bytes: 20_000, reports: 1 },
])(
  "only a large message in several packets counts as a transfer: %j",
  async ({ bytes, reports }) => {
    const { wire, request } = createWire();
    const seen = { bytes: 0, reports: 0 };
    new WebSocketClient(wire as Socket, "http://node:1", {
      opened() {},
      closed() {},
      transferring: () => (seen.reports += 1),
      message: ({ length }) => (seen.bytes = length),
    });
    wire.emit("data", openingAnswer(await request));
    const frame = Buffer.concat([
      Buffer.of(0x82, 126, bytes >> 8, bytes & 255),
      Buffer.alloc(bytes),
    ]);
    wire.emit("data", frame.subarray(0, 1_400));
    wire.emit("data", frame.subarray(1_400));
    expect(seen).toEqual({ bytes, reports });
  },
);
