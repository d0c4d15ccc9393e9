/** The bypass depends on how the runtime builds its sockets, so these tests use real ones. */
import { expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { connectTo } from "#base/net/dial.ts";
import { readDirectly, writeDirectly } from "#base/net/direct-socket.ts";
import { Credentials } from "../../../support/processes/credentials.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const PIECE_BYTES = 100_003;
const newDirectory = temporaryDirectories();

test.each(["TCP", "TLS"])("bytes keep their order under back pressure, over %s", async (kind) => {
  const pair = new Credentials(newDirectory()).issue();
  const echo = (far: Socket) => far.pipe(far);
  const server = kind === "TLS" ? createTlsServer(pair, echo) : createServer(echo);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const tls = kind === "TLS" ? { rejectUnauthorized: false } : undefined;
  const socket = await connectTo(address, new AbortController().signal, tls);
  const received: Buffer[] = [];
  readDirectly(socket, (bytes) => received.push(bytes));
  const [write, emit] = [spyOn(socket, "write"), spyOn(socket, "emit")];
  const sent = randomBytes(200 * PIECE_BYTES);
  writeDirectly(socket, sent.subarray(0, 100));
  expect(write).not.toHaveBeenCalled();
  for (let at = 100, round = 0; at < sent.length; at += PIECE_BYTES) {
    writeDirectly(socket, sent.subarray(at, at + PIECE_BYTES));
    // The echo frees room now, which later pieces must not take before the queued ones.
    if (++round > 150) await new Promise(setImmediate);
  }
  expect(write).toHaveBeenCalled();
  await once(socket.end(), "close");
  server.close();
  expect(Buffer.concat(received).equals(sent)).toBe(true);
  expect(emit.mock.calls.map(([event]) => event)).not.toContain("data");
});
