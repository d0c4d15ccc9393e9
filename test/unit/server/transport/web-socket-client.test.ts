/** The ways in which a proxy may split a node's frames. */
import { expect, test } from "bun:test";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { WebSocketClient } from "#server/transport/web-socket-client.ts";
import { openingAnswer } from "../../../fuzz/web-socket-bytes.ts";

test.each([1, 7, 10_000])("fragments and pings are parsed, %d bytes at a time", (size) => {
  const sent: Buffer[] = [];
  const received: unknown[] = [];
  const wire = new Duplex({
    read() {},
    write(bytes, _, done) {
      sent.push(bytes);
      done();
    },
  });
  new WebSocketClient(wire as Socket, "http://node:1", {
    opened: () => received.push("opened"),
    message: (bytes) => received.push(String(bytes)),
    closed: (reason) => received.push(reason),
  });
  const long = "x".repeat(256);
  const frames = `\x02\x02he\x89\x01?\x80\x03llo\x82\x7e\x01\x00${long}\x88\x05\x03\xe8bye`;
  const all = Buffer.concat([openingAnswer(String(sent[0])), Buffer.from(frames, "latin1")]);
  for (let at = 0; at < all.length; at += size) wire.emit("data", all.subarray(at, at + size));
  expect(received).toEqual(["opened", "hello", long, "bye"]);
  expect(sent.map((frame) => frame.toString("latin1"))).toContain("\x8a\x81\0\0\0\0?");
});
